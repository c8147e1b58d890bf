//! A job: a step that waits for the writer, and its caller.

use std::{panic::resume_unwind, sync::Arc, time::Duration};

use tokio::sync::oneshot;

use super::{
    SharedTableError,
    copy::AnyTable,
    handle::STOPPED,
    step::{Attempt, Step},
    views::Views,
    writer::Request,
};
use crate::{
    elapsed_clock::ElapsedClock,
    store::{Revision, Store, Transaction},
};

/// A commit that has waited this long for the writer is not sent any more.
const COMMIT_WAIT_MAX: Duration = Duration::from_secs(15);

/// The commit of a durable process or a projector, which takes effect with the writes of a job.
pub(crate) struct ProcessCommit {
    pub(super) transaction: Transaction,
    clock: Arc<ElapsedClock>,
    /// It is not sent after this elapsed time, which includes suspends (U55).
    deadline: Duration,
}

impl ProcessCommit {
    pub(crate) fn new(store: &Store, transaction: Transaction) -> ProcessCommit {
        let clock = store.clock().clone();
        ProcessCommit { transaction, deadline: clock.now() + COMMIT_WAIT_MAX, clock }
    }
}

pub(super) struct Job {
    pub(super) tables: Vec<Arc<dyn AnyTable>>,
    pub(super) process: Option<ProcessCommit>,
    pub(super) work: Box<dyn Work>,
}

/// How a job has ended.
pub(super) enum Verdict {
    /// Its last run counts. These are the revisions of its process's writes, if they were committed.
    Done(Option<Vec<Revision>>),
    Failed(SharedTableError),
}

/// The typed part of a job.
pub(super) trait Work: Send {
    /// Returns whether the writes count, and with them the commit of the process.
    fn run(&mut self, views: &mut Views) -> bool;

    fn answer(self: Box<Self>, verdict: Verdict);
}

/// The result of a step's last run, and the revisions of its process's writes.
pub(crate) type Answer<O> = (O, Option<Vec<Revision>>);

struct TypedWork<O> {
    step: Step<O>,
    is_kept: fn(&O) -> bool,
    attempt: Option<Attempt<O>>,
    reply: oneshot::Sender<Attempt<Answer<O>>>,
}

impl Job {
    /// Why it must not run now.
    pub(super) fn obstacle(&self) -> Option<SharedTableError> {
        let is_late = self.process.as_ref().is_some_and(|process| process.deadline < process.clock.now());
        let late = || {
            SharedTableError::Unavailable(
                "the commit of a durable process timed out in the write queue".to_owned(),
            )
        };
        self.tables.iter().find_map(|table| table.info().failure()).or_else(|| is_late.then(late))
    }
}

impl<O: Send + 'static> Step<O> {
    /// Runs the step on the latest entries, and commits its writes if `is_kept` says so. A panic reaches the
    /// caller.
    pub(crate) async fn submit(self, is_kept: fn(&O) -> bool) -> Result<O, SharedTableError> {
        Ok(self.submit_with(is_kept, None).await.unwrap_or_else(|panic| resume_unwind(panic))?.0)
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
                answer.await.unwrap_or_else(|_| Ok(Err(SharedTableError::Unconfirmed(STOPPED.to_owned()))))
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
