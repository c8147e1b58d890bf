//! Waits for the `init` of a server. This code is the same for all types of servers.

use std::{
    future::poll_fn,
    pin::pin,
    task::{Poll, ready},
    time::Duration,
};

use crate::{
    address::{CallFailure, call::Waiting},
    error::StartError,
    exit::Exit,
    pid::ProcessId,
    process::{
        attachments,
        stop::{request_exit, wait},
    },
    supervisor::{Shutdown, stop::stop},
    timer,
};

type InitOutcome = Result<Result<(), StartError>, CallFailure>;

/// A server whose `init` has not finished. Dropping this kills it.
pub(crate) struct Starting {
    id: ProcessId,
    parent: Option<ProcessId>,
    limit: Option<Duration>,
    outcome: Waiting<Result<(), StartError>>,
    over: bool,
}

impl Starting {
    #[inline]
    pub(super) fn new(
        id: ProcessId,
        parent: Option<ProcessId>,
        limit: Option<Duration>,
        outcome: Waiting<Result<(), StartError>>,
    ) -> Self {
        Self { id, parent, limit, outcome, over: false }
    }

    pub(crate) async fn finish(mut self) -> Result<ProcessId, StartError> {
        let outcome = match self.limit {
            None => Some((&mut self.outcome).await),
            Some(_) => Box::pin(self.outcome()).await,
        };
        if let Some(Ok(Ok(()))) = outcome {
            self.over = true;
            return Ok(self.id);
        }
        Box::pin(self.into_result(outcome)).await
    }

    /// As [`finish`](Self::finish), unless `asked_to_stop` resolves first. Then `init` is dropped at its next
    /// await point; the `init` of a supervisor first stops the children that it has started.
    pub(crate) async fn finish_unless(
        mut self,
        asked_to_stop: impl Future<Output = ()>,
        shutdown: Shutdown,
    ) -> Result<ProcessId, StartError> {
        let outcome = {
            let (mut outcome, mut asked_to_stop) = (pin!(self.outcome()), pin!(asked_to_stop));
            poll_fn(|cx| {
                if let Poll::Ready(outcome) = outcome.as_mut().poll(cx) {
                    return Poll::Ready(Some(outcome));
                }
                ready!(asked_to_stop.as_mut().poll(cx));
                Poll::Ready(None)
            })
            .await
        };
        match outcome {
            Some(outcome) => self.into_result(outcome).await,
            None => {
                stop(self.parent, self.id, shutdown).await;
                Err(StartError::Exited(Exit::Shutdown))
            }
        }
    }

    /// The outcome of `init`; `None` on a timeout.
    async fn outcome(&mut self) -> Option<InitOutcome> {
        match self.limit {
            None => Some((&mut self.outcome).await),
            Some(limit) => timer::timeout(limit, &mut self.outcome).await,
        }
    }

    async fn into_result(mut self, outcome: Option<InitOutcome>) -> Result<ProcessId, StartError> {
        let id = self.id;
        let limit = self.limit;
        self.over = outcome.is_some();
        drop(self);
        match (outcome, limit) {
            (Some(Ok(outcome)), _) => outcome.map(|()| id),
            (Some(Err(CallFailure::Exited(reason))), _) => Err(StartError::Exited(reason)),
            (Some(Err(_)), _) => Err(StartError::Exited(Exit::Killed)),
            (None, limit) => {
                wait(id).await;
                Err(StartError::Timeout(limit.unwrap_or_default()))
            }
        }
    }
}

impl Drop for Starting {
    fn drop(&mut self) {
        if self.over {
            return;
        }
        // If `init` has ended at this moment, the parent must not get an exit signal as well (G4).
        if let Some(parent) = self.parent {
            attachments::unlink(parent, self.id);
        }
        request_exit(None, self.id, Exit::Kill);
    }
}
