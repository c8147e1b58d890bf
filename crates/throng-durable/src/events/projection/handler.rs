//! An event handler, whose commands are durable messages in the commit of its record (O31).

use std::{fmt, future::ready, marker::PhantomData, sync::Arc};

use parking_lot::Mutex;
use throng_runtime::{__private::contain, Handler, Message};

use super::{
    error::ProjectionResult,
    read_model::{Batch, Failure, ModelFuture, ModelInput, ReadModel},
};
use crate::{
    calls::{DurableAddress, DurableVia},
    context::CommitPart,
    event_log::projectors,
    events::{
        Aggregates,
        aggregate::{Aggregate, Command, Decide},
        server::Envelope,
    },
    messages::post,
    process::{Cause, Changes, DurableError, Effect},
    server::DurableMessage,
    store::{Store, TRANSACTION_BYTES_MAX, Transaction},
    time::Timestamp,
};

type Handle<E> = Box<dyn Fn(&ModelInput<E>, &mut Outbox) -> ProjectionResult + Send + Sync>;

pub(super) struct EventHandler<A: Aggregate> {
    pub(super) name: String,
    pub(super) handle: Handle<A::Event>,
}

/// Takes the commands and messages of an [event handler](super::Projector::handler), which are stored with
/// its position.
///
/// They take effect once, in no promised order. One that cannot be stored fails its event. Those of one event
/// have at most 4 MiB, and each at most 2 MiB.
pub struct Outbox {
    store: Store,
    causation: Arc<str>,
    correlation: Arc<str>,
    transaction: Transaction,
    /// The size of the messages.
    bytes: usize,
    /// The lock only keeps the type `Sync`.
    effects: Mutex<Vec<Effect>>,
    failure: Option<DurableError>,
    cause: Cause,
}

impl Outbox {
    /// Sends a command to an aggregate of the same store.
    ///
    /// Its causation id names the event, as in `account[alice]#7`. Its correlation id is that of the event,
    /// or else the causation id. Nobody awaits its result, so a rejection is only logged and counted.
    pub fn dispatch<A: Decide<C>, C: Command>(&mut self, aggregates: &Aggregates<A>, id: &str, command: C) {
        let causation = Some(self.causation.clone());
        let correlation = Some(self.correlation.clone());
        let envelope = Envelope::<A, C> { command, causation, correlation, aggregate: PhantomData };
        self.add(&aggregates.0.via(id.to_owned()), &envelope);
    }

    /// Sends a message to a durable process of the same store, as
    /// [`DurableCtx::post`](crate::DurableCtx::post) does.
    ///
    /// Use it for effects outside of the store, such as mail: the receiver's handler is retried until it
    /// succeeds.
    pub fn post<S, M>(&mut self, to: &impl DurableAddress<S>, message: M)
    where
        S: Handler<M>,
        M: DurableMessage + Message<Reply = ()>,
    {
        self.add(to.durable_via(), &message);
    }

    /// Makes an empty part for this handler's store, to fill and to [join](Outbox::join_commit).
    pub fn commit_part(&self) -> CommitPart {
        CommitPart::new(&self.store)
    }

    /// Adds a library's own writes to the commit of this event.
    pub fn join_commit(&mut self, part: CommitPart) {
        self.join(part.into_changes(&self.store));
    }

    fn add<S, M: DurableMessage>(&mut self, to: &DurableVia<S>, message: &M) {
        let posted = post(&self.store, &to.namespace, to, message, |what| Some(self.cause.effect_id(what)));
        self.join(posted);
    }

    fn join(&mut self, changes: Result<Changes, DurableError>) {
        if self.failure.is_none() {
            self.failure = changes.and_then(|changes| self.try_join(changes)).err();
        }
    }

    fn try_join(
        &mut self,
        Changes { writes, bytes, computed, derived, effects, fallback }: Changes,
    ) -> Result<(), DurableError> {
        let is_plain = computed.is_none() && derived.is_none() && fallback.is_none();
        assert!(is_plain, "an event handler has only plain writes");
        self.bytes += bytes;
        DurableError::check_limit("the size of the commands in bytes", self.bytes, TRANSACTION_BYTES_MAX)?;
        self.transaction.writes.extend(writes.into_iter().map(|pending| pending.write));
        self.effects.get_mut().extend(effects);
        Ok(())
    }
}

/// An id for an effect of the current event, which is the same if a restore repeats its handler.
pub fn outbox_effect_id(outbox: &mut Outbox, description: &[&[u8]]) -> (u64, u64) {
    let id = outbox.cause.effect_id(description);
    (id.0, id.1)
}

impl fmt::Debug for Outbox {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Outbox").field("event", &self.causation).finish_non_exhaustive()
    }
}

impl<A: Aggregate> ReadModel for EventHandler<A> {
    fn project<'a>(&'a self, store: &'a Store, batch: Batch) -> ModelFuture<'a, ()> {
        Box::pin(async move {
            let events = batch.decode::<A>()?;
            let mut outbox = Outbox {
                store: store.clone(),
                causation: Arc::default(),
                correlation: Arc::default(),
                transaction: batch.record,
                bytes: 0,
                effects: Mutex::default(),
                failure: None,
                cause: Cause::named(&[]),
            };
            for event in events {
                let (causation, correlation, time) = match &event {
                    ModelInput::Event(event) => (
                        format!("{}[{}]#{}", A::KIND, event.id, event.version),
                        event.correlation_id.as_ref(),
                        event.time,
                    ),
                    ModelInput::Erased(erased) => {
                        (format!("{}[{}]#erased", A::KIND, erased.id), None, erased.time)
                    }
                };
                // After a restore, another event can get the same version.
                let time = Timestamp::not_before(time).0.to_be_bytes();
                outbox.cause = Cause::named(&[self.name.as_bytes(), causation.as_bytes(), &time]);
                outbox.causation = causation.into();
                outbox.correlation = correlation.unwrap_or(&outbox.causation).clone();
                (self.handle)(&event, &mut outbox).map_err(|error| Failure::Failed(error.to_string()))?;
                outbox.failure.take().map_or(Ok(()), |error| Err(Failure::Failed(error.to_string())))?;
            }
            projectors::commit(store, outbox.transaction).await?;
            for effect in outbox.effects.into_inner() {
                contain("an `after_commit` callback", effect);
            }
            Ok(())
        })
    }

    /// The record was that of a projection when its rebuild was requested.
    fn clear<'a>(&'a self, _: &'a Store, _: Transaction, _: Transaction) -> ModelFuture<'a, ()> {
        let refusal = "an event handler cannot be rebuilt; give it a name that no projection has used before";
        Box::pin(ready(Err(Failure::Failed(refusal.to_owned()))))
    }

    fn is_handler(&self) -> bool {
        true
    }
}
