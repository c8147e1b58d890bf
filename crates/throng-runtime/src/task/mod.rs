//! Tasks: futures that run in their own process and can be awaited.
//!
//! ```text
//!   Ctx::task, Node::task ──────┐
//!   async_stream, element ──────┼──► Job ──► process
//!   TaskSupervisor (its server) ┘
//! ```

mod client;
mod failure;
mod in_flight;
mod job;
mod schedule;
mod start;
mod stream;
mod stream_starter;
mod stream_task;
mod supervisor;
mod yield_many;

use std::{
    fmt,
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

use self::job::Job;
pub use self::{
    client::TaskSupervisorClient,
    failure::StreamFailure,
    stream::{OnStreamTimeout, TaskStream},
    supervisor::{TaskSupervisor, TaskSupervisorFlags},
    yield_many::{OnTimeout, YieldMany},
};
use crate::{
    address::{
        CallFailure,
        call::{ReplyCell, Waiting},
    },
    exit::Exit,
    node::Node,
    pid::ProcessId,
    process::{self, attachments},
    scheduler,
    supervisor::Shutdown,
    timer,
};

/// A future that runs in its own process.
///
/// Awaiting it returns the result, or the exit reason if there is none. A linked task
/// ([`Ctx::task`](crate::Ctx::task)) and its owner end together if either crashes. The crash of an unlinked
/// one ([`Ctx::task_nolink`](crate::Ctx::task_nolink), [`Node::task`](crate::Node::task)) only reaches the
/// code that awaits it.
///
/// In OTP only the process that started a task may await it. Here any owner of the handle may, so the handle
/// can be sent to another process. The link stays with the original owner.
///
/// ```
/// # use throng_runtime::Node;
/// # #[tokio::main(flavor = "current_thread")] async fn main() {
/// let node = Node::new("example");
/// let sum = node.task(async { (1..=4).sum::<u32>() });
/// assert_eq!(sum.await.unwrap(), 10);
/// # }
/// ```
///
/// # Cancel safety
///
/// Dropping the handle does not end the task, but loses its result. Awaiting `&mut task` can be cancelled and
/// repeated.
#[must_use = "a task runs without being awaited, but its result is lost"]
pub struct Task<T> {
    id: ProcessId,
    /// The process that it is linked to.
    owner: Option<ProcessId>,
    waiting: Waiting<T>,
}

impl<T: Send + 'static> Task<T> {
    pub(crate) fn start<F>(node: &Node, owner: Option<ProcessId>, work: F) -> Self
    where
        F: Future<Output = T> + Send + 'static,
    {
        let (job, waiting) = Job::with_result(owner, work);
        Self { id: job.start(node), owner, waiting }
    }

    /// Makes a task that is already completed, without a process. Its [`id`](Task::id) belongs to no process.
    ///
    /// For code that must return a task but already has the result.
    ///
    /// ```
    /// # use throng_runtime::{Node, Task};
    /// # #[tokio::main(flavor = "current_thread")] async fn main() {
    /// let known = Task::completed(42);
    /// assert_eq!(known.await.unwrap(), 42);
    /// # }
    /// ```
    pub fn completed(value: T) -> Self {
        let (cell, waiting) = ReplyCell::with_waiter();
        // Cannot fail: this is the only handle.
        drop(cell.settle(Ok(value)));
        Self { id: process::ended_process(), owner: None, waiting }
    }

    /// The process that runs it.
    pub fn id(&self) -> ProcessId {
        self.id
    }

    /// Waits up to `time` for the result.
    ///
    /// After a timeout the task runs on and its result is lost. A linked task ends if its owner does, for
    /// example by passing the error on with `?`.
    ///
    /// # Errors
    ///
    /// The exit reason of a task that ended without a result; [`Exit::Timeout`] after a timeout.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future lets the task run on, without its handle.
    pub async fn await_for(mut self, time: Duration) -> Result<T, Exit> {
        let outcome = timer::timeout(time, &mut self).await;
        outcome.or_else(|| self.give_up()).unwrap_or(Err(Exit::Timeout))
    }

    /// Waits up to `time` for the result. After `None` the task runs on and can be awaited again.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future loses nothing.
    pub async fn yield_for(&mut self, time: Duration) -> Option<Result<T, Exit>> {
        timer::timeout(time, &mut *self).await
    }

    /// Stops the task and waits until it has ended.
    ///
    /// Returns the result if it came first, `None` if this call ended the task, and the exit reason if it
    /// ended otherwise: `Killed` if it did not stop in time.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future leaves a task that was asked to stop, but is not killed after its timeout.
    pub async fn shutdown(mut self, how: Shutdown) -> Option<Result<T, Exit>> {
        self.stop(how).await
    }

    /// Unlinks the task and discards its result; the task runs on.
    ///
    /// Returns the result or exit reason if it was already there, `None` if the task still runs.
    pub fn ignore(mut self) -> Option<Result<T, Exit>> {
        self.forget()
    }

    fn forget(&mut self) -> Option<Result<T, Exit>> {
        self.unlink();
        self.give_up()
    }

    fn unlink(&self) {
        if let Some(owner) = self.owner {
            attachments::unlink_flush(owner, self.id);
        }
    }

    /// Stops waiting. Returns the outcome if it arrived at the last moment.
    fn give_up(&mut self) -> Option<Result<T, Exit>> {
        self.waiting.give_up().map(|outcome| outcome.map_err(exit_of))
    }

    /// Kills the task without waiting for its end.
    fn kill(&self) {
        self.unlink();
        process::request_exit(scheduler::current::id(), self.id, Exit::Kill);
    }

    async fn stop(&mut self, how: Shutdown) -> Option<Result<T, Exit>> {
        self.unlink();
        let outcome = self.end(how).await;
        // The result arrives slightly before the process ends.
        process::wait(self.id).await;
        outcome
    }

    async fn end(&mut self, how: Shutdown) -> Option<Result<T, Exit>> {
        let (grace, asked) = match how {
            Shutdown::Kill => (None, Exit::Kill),
            Shutdown::After(grace) => (Some(grace), Exit::Shutdown),
            Shutdown::Infinity => (None, Exit::Shutdown),
        };
        let killed_by_us = matches!(asked, Exit::Kill);
        process::request_exit(scheduler::current::id(), self.id, asked);
        let outcome = match grace {
            None => (&mut *self).await,
            Some(grace) => match self.yield_for(grace).await {
                Some(outcome) => outcome,
                None => {
                    process::request_exit(scheduler::current::id(), self.id, Exit::Kill);
                    // It may have stopped as asked meanwhile, which counts as ended by this call.
                    (&mut *self).await
                }
            },
        };
        match outcome {
            Err(Exit::Killed) if killed_by_us => None,
            Err(Exit::Shutdown) if !killed_by_us => None,
            other => Some(other),
        }
    }
}

impl<T> Future for Task<T> {
    type Output = Result<T, Exit>;

    /// # Cancel safety
    ///
    /// Dropping a task's handle lets the task run on.
    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.waiting).poll(cx).map_err(exit_of)
    }
}

fn exit_of(failure: CallFailure) -> Exit {
    match failure {
        CallFailure::Exited(reason) => reason,
        // The result has already been taken.
        _ => Exit::NoProcess,
    }
}

impl<T> Unpin for Task<T> {}

impl<T> fmt::Debug for Task<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Task").field("id", &self.id).field("owner", &self.owner).finish_non_exhaustive()
    }
}
