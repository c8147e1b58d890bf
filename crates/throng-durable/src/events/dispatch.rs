//! A command that has not been sent.

use std::{fmt, marker::PhantomData, sync::Arc, time::Duration};

use throng_runtime::{CallError, PendingReply};

use super::{
    aggregate::{Aggregate, Command, Decide},
    server::{AggregateServer, Envelope},
};
use crate::calls::{DurableAddress, DurableCall, DurableVia};

/// A command for an aggregate, from [`Aggregates::dispatch`](super::Aggregates::dispatch). Await it to send
/// it.
///
/// The result is the version of the aggregate once the events are saved, or the rejection.
///
/// # Errors
///
/// Those of a [`DurableCall`]. A command that [`Aggregate::commands`] does not list is `NotAccepted`. The
/// events of one command have at most 512 KiB. A command for an erased aggregate is `Exited`, with
/// [`Erased`](crate::DurableError::Erased).
///
/// # Cancel safety
///
/// Dropping the future stops waiting: the command is still decided within its timeout.
#[must_use = "a command does nothing until it is awaited"]
pub struct Dispatch<A: Aggregate, C>(DurableCall<AggregateServer<A>, Envelope<A, C>>);

impl<A: Decide<C>, C: Command> Dispatch<A, C> {
    pub(super) fn new(to: &DurableVia<AggregateServer<A>>, command: C) -> Self {
        Dispatch(to.call(Envelope { command, causation: None, correlation: None, aggregate: PhantomData }))
    }

    /// Sets the timeout, which includes all retries. Default: 5 s.
    pub fn timeout(self, timeout: Duration) -> Self {
        Dispatch(self.0.timeout(timeout))
    }

    /// As [`DurableCall::idempotency_key`]. A repeat needs the same command, causation id and correlation id.
    pub fn idempotency_key(self, key: impl Into<String>) -> Self {
        Dispatch(self.0.idempotency_key(key))
    }

    /// Records in each event what has directly caused the command, such as a message or another event.
    pub fn causation_id(mut self, id: impl Into<Arc<str>>) -> Self {
        self.0.message.causation = Some(id.into());
        self
    }

    /// Records in each event the operation to which the command belongs, such as a transfer.
    pub fn correlation_id(mut self, id: impl Into<Arc<str>>) -> Self {
        self.0.message.correlation = Some(id.into());
        self
    }
}

impl<A: Decide<C>, C: Command> IntoFuture for Dispatch<A, C> {
    type Output = Result<Result<u64, A::Rejection>, CallError>;
    type IntoFuture = PendingReply<Result<u64, A::Rejection>>;

    fn into_future(self) -> Self::IntoFuture {
        self.0.send()
    }
}

impl<A: Aggregate, C> fmt::Debug for Dispatch<A, C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Dispatch").field(&self.0).finish()
    }
}
