//! Calls for which a missing or an existing record is no error.

use throng_runtime::{CallError, Handler};

use super::{record::Record, server::RecordServer};
use crate::{calls::DurableCall, process::DurableError, server::DurableMessage};

impl<T: Record, M: DurableMessage> DurableCall<RecordServer<T>, M>
where
    RecordServer<T>: Handler<M>,
{
    /// Sends the call, and returns `None` if the record does not exist.
    ///
    /// # Errors
    ///
    /// All other errors of a [`DurableCall`].
    ///
    /// # Cancel safety
    ///
    /// Dropping the future stops waiting: the message is still handled within its timeout.
    pub async fn optional(self) -> Result<Option<M::Reply>, CallError> {
        none_for(&DurableError::NotFound, self.await)
    }

    /// Sends a call that creates the record, and returns `None` if that exists already.
    ///
    /// # Errors
    ///
    /// All other errors of a [`DurableCall`].
    ///
    /// # Cancel safety
    ///
    /// Dropping the future stops waiting: the message is still handled within its timeout.
    pub async fn unless_exists(self) -> Result<Option<M::Reply>, CallError> {
        none_for(&DurableError::AlreadyExists, self.await)
    }
}

fn none_for<R>(expected: &DurableError, result: Result<R, CallError>) -> Result<Option<R>, CallError> {
    match result {
        Err(error) if DurableError::of_call(&error) == Some(expected) => Ok(None),
        result => result.map(Some),
    }
}
