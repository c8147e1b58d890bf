//! Sends a step to the writer as a job, and returns its typed result.

use std::panic::resume_unwind;

use throng_runtime::__private::{has_new_defaults, warn_limited};
use tokio::sync::oneshot;

use super::{
    SharedTableError,
    handle::STOPPED,
    job::{Job, ProcessCommit, Verdict, Work},
    step::{Attempt, Step},
    views::Views,
    writer::Request,
};
use crate::store::{Rank, Revision};

/// The result of a step's last run, and the revisions of its process's writes.
pub(crate) type Answer<O> = (O, Option<Vec<Revision>>);

struct TypedWork<O> {
    step: Step<O>,
    is_kept: fn(&O) -> bool,
    attempt: Option<Attempt<O>>,
    reply: oneshot::Sender<Attempt<Answer<O>>>,
}

impl<O: Send + 'static> Step<O> {
    /// Runs the step on the latest entries, and commits its writes if `is_kept` says so. A panic reaches the
    /// caller.
    pub(crate) async fn submit(self, is_kept: fn(&O) -> bool) -> Result<O, SharedTableError> {
        Ok(self.submit_with(is_kept, None).await.unwrap_or_else(|panic| resume_unwind(panic))?.0)
    }

    /// As [`submit`](Self::submit), for a write of the application. In a durable handler, that is a mistake.
    pub(super) async fn write(self, is_kept: fn(&O) -> bool) -> Result<O, SharedTableError> {
        if Rank::current() == Rank::Nested
            && self.writer.store().is_some_and(|store| has_new_defaults(store.node()))
            && let Some(table) = self.tables.first()
        {
            let advice = "the write stays if the handler fails, and repeats if it runs again; use `ctx.put`, \
                          `ctx.remove` or `ctx.transaction`";
            warn_limited(
                &table.info().name,
                "a durable handler wrote to a table outside of its commit",
                &advice,
            );
        }
        self.submit(is_kept).await
    }

    /// As [`submit`](Self::submit), in one commit with that of a process.
    pub(crate) async fn submit_with(
        self,
        is_kept: fn(&O) -> bool,
        process: Option<ProcessCommit>,
    ) -> Attempt<Answer<O>> {
        let (reply, answer) = oneshot::channel();
        let tables = self.tables.clone();
        let writer = self.writer.clone();
        let work = Box::new(TypedWork { step: self, is_kept, attempt: None, reply });
        let job = Job { tables: tables.clone(), process, work };
        let answer = match job.obstacle().map_or_else(|| writer.send(Request::Job(job)), Err) {
            Ok(()) => {
                let answer = writer.answer(answer).await;
                answer.unwrap_or_else(|| Ok(Err(SharedTableError::Unconfirmed(STOPPED.to_owned()))))
            }
            Err(error) => Ok(Err(error)),
        };
        if matches!(answer, Ok(Err(_))) {
            for table in tables.iter() {
                table.info().status.lock().failed += 1;
            }
        }
        answer
    }
}

impl<O: Send + 'static> Work for TypedWork<O> {
    fn run(&mut self, views: &mut Views) -> bool {
        matches!(self.attempt.insert(self.step.run(views)), Ok(Ok(result)) if (self.is_kept)(result))
    }

    fn answer(self: Box<Self>, verdict: Verdict) {
        let answer = match verdict {
            Verdict::Failed(error) => Ok(Err(error)),
            Verdict::Done(revisions) => {
                let attempt = self.attempt.expect("a job is done only after it has run");
                attempt.map(|result| result.map(|result| (result, revisions)))
            }
        };
        // An error means that the caller has stopped waiting.
        let _ = self.reply.send(answer);
    }
}
