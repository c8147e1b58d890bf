//! A batch: what finished handlers have written, and what waits for its commit.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use throng_runtime::{__private::HeldReply, Exit};
use tokio::time::Instant;

use super::derived::Rejectable;
use crate::{
    process::{
        changes::{ComputedWrites, DerivedWrites, Effect, Fallback, PendingWrite},
        request::{Call, CallOutcome, Delivery, DeliveryResult, Payload},
    },
    store::{Condition, Space, Write, limits::TRANSACTION_BYTES_MAX},
};

/// Something that must not happen before a commit.
pub(crate) enum Output {
    /// The reply to a call by key.
    Reply(Call, CallOutcome),
    /// The reply to a call that was sent to the process's id.
    DirectReply(HeldReply),
    /// A function of `after_commit`.
    Effect(Effect),
    Delivered(Delivery, DeliveryResult),
    /// It is part of the commit. It is among the outputs, because its destructor is user code.
    Computed(Arc<dyn ComputedWrites>),
    Fallback(Box<Fallback>),
}

/// The last write of a key in a batch.
pub(super) struct BatchValue {
    /// `None` removes the key.
    pub(super) value: Option<Vec<u8>>,
    is_new: bool,
}

#[derive(Default)]
pub(super) struct Batch {
    /// Whether it has to be written. Otherwise a check is enough.
    pub(super) is_changed: bool,
    /// Whether its transaction writes a record, and does not remove it.
    pub(super) has_record: bool,
    /// The writes besides the record.
    pub(super) writes: BTreeMap<(Space, Vec<u8>), BatchValue>,
    pub(super) conditions: Vec<Condition>,
    pub(super) outputs: Vec<Output>,
    /// Whether computed or derived writes can make it fail. No further handler joins it then.
    pub(super) is_closed: bool,
    /// The size of its writes and replies.
    pub(super) bytes: usize,
    /// The handlers with changes that nobody repeats if the commit fails.
    pub(super) unacknowledged: usize,
    /// The earliest deadline and [`Call::safe_until`] of the calls of routes whose changes it has.
    pub(super) deadline: Option<(Instant, Duration)>,
    /// The cast whose computed writes have closed the batch. It is handled again after a conflict.
    pub(super) repeatable_cast: Option<Box<Payload>>,
    /// The derived writes after its last handler. They are set when no further handler can join.
    pub(super) derived: Option<Arc<dyn DerivedWrites>>,
    pub(super) rejectable: Option<Box<Rejectable>>,
}

/// What a turn that has failed leaves behind.
#[derive(Default)]
pub(crate) struct FailedTurn {
    /// The call that fails with it.
    pub(crate) call: Option<Call>,
    pub(in crate::process) outputs: Vec<Output>,
}

impl Output {
    /// Whether it ends a call or a delivery.
    pub(in crate::process) fn finishes_request(&self) -> bool {
        matches!(self, Output::Reply(..) | Output::Delivered(..))
    }

    /// Runs user code, so no lock may be held.
    pub(crate) fn release(self) {
        match self {
            Output::Reply(call, outcome) => call.answer(outcome),
            Output::DirectReply(reply) => reply(Ok(())),
            Output::Effect(effect) => effect(),
            Output::Fallback(fallback) if fallback.is_used => {
                for effect in fallback.effects {
                    effect();
                }
            }
            Output::Computed(_) | Output::Fallback(_) => {}
            Output::Delivered(delivery, result) => delivery.finish(result),
        }
    }

    /// Reports that its commit will not happen. Runs destructors of user code, so no lock may be held.
    pub(in crate::process) fn abandon(self, reason: &Exit) {
        match self {
            Output::Reply(call, _) => call.fail(reason),
            Output::DirectReply(reply) => reply(Err(reason.clone())),
            Output::Effect(_) | Output::Computed(_) | Output::Fallback(_) => {}
            Output::Delivered(delivery, DeliveryResult::Failed(reason)) => {
                delivery.finish(DeliveryResult::Failed(reason));
            }
            Output::Delivered(delivery, _) => delivery.finish(DeliveryResult::StoreFailed),
        }
    }
}

/// The computed writes among outputs, in their order.
pub(super) fn computed_writes(outputs: &[Output]) -> impl Iterator<Item = &Arc<dyn ComputedWrites>> {
    outputs.iter().filter_map(|output| match output {
        Output::Computed(writes) => Some(writes),
        _ => None,
    })
}

impl Batch {
    pub(super) fn write(&mut self, PendingWrite { write, mut is_new }: PendingWrite) {
        self.is_changed = true;
        let bytes = write.bytes();
        let Write { space, key, value } = write;
        let key = (space, key);
        if let Some(((space, key), earlier)) = self.writes.remove_entry(&key) {
            self.bytes -= Write { space, key, value: earlier.value }.bytes();
            is_new = earlier.is_new;
        }
        // An entry that this batch adds and removes, such as a replaced timer, is not written at all.
        if value.is_some() || !is_new {
            self.bytes += bytes;
            self.writes.insert(key, BatchValue { value, is_new });
        }
    }

    /// Deferred replies can arrive while the process waits, so its limit of held bytes does not bound them.
    pub(super) fn has_room_for_a_reply(&self) -> bool {
        self.bytes < TRANSACTION_BYTES_MAX / 3
    }

    pub(super) fn is_empty(&self) -> bool {
        !self.is_changed && self.outputs.is_empty()
    }

    pub(super) fn fallbacks(&mut self) -> impl Iterator<Item = &mut Fallback> {
        self.outputs.iter_mut().filter_map(|output| match output {
            Output::Fallback(fallback) => Some(&mut **fallback),
            _ => None,
        })
    }

    /// The numbers of the calls whose replies it holds.
    pub(super) fn call_numbers(&self) -> impl Iterator<Item = u64> {
        self.outputs.iter().filter_map(|output| match output {
            Output::Reply(call, _) => Some(call.number),
            _ => None,
        })
    }
}
