//! The cause of a turn: its stored message, or its call with an idempotency key (H29).

use super::{Session, turn::Work};
use crate::{format::MessageId, process::cause::Cause};

impl Session {
    /// Notes the cause that the turn's message has got from its sender.
    pub(crate) fn inherit_cause(&mut self, cause: Option<MessageId>) {
        if let Some(turn) = &mut self.turn {
            turn.cause = cause.map(|id| Box::new(Cause::new(id)));
        }
    }

    /// As [`Cause::effect_id`], if the cause of the turn has an identity.
    pub(crate) fn effect_id(&mut self, description: &[&[u8]]) -> Option<MessageId> {
        let turn = self.turn.as_mut()?;
        if turn.cause.is_none() {
            turn.cause = Some(Box::new(match &turn.work {
                Work::Delivery(delivery) => Cause::new(delivery.message.id),
                Work::Call(number) => {
                    let request = self.open_calls.get(number)?.call.idempotency.as_ref()?;
                    let owner = &self.owner;
                    Cause::named(&[
                        owner.name.as_bytes(),
                        owner.key.as_bytes(),
                        request.key.as_bytes(),
                        &request.fingerprint.to_be_bytes(),
                    ])
                }
                Work::Unacknowledged | Work::Cast(_) => return None,
            }));
        }
        Some(turn.cause.as_mut()?.effect_id(description))
    }
}
