//! A job: a step that waits for the writer, and its caller.

use std::{sync::Arc, time::Duration};

use super::{SharedTableError, copy::AnyTable, views::Views};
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
