//! Notices that a replay has left the path of its records, as after a deploy that renames a step (H37). Pure.
//!
//! Steps return in the order of their records. So when no awaited step has a result left to return, a replay
//! of the same code has reached each record.

use std::{collections::BTreeSet, task::Waker};

use super::Turns;
use crate::{format::StepKind, workflow::step_changes::StepChanges};

/// The place of the records without a completion.
const UNFINISHED: u64 = u64::MAX;

#[derive(Default)]
pub(in crate::workflow) struct Unreached {
    pub(in crate::workflow) changes: StepChanges,
    /// Whether a replay waits for its records, as under the new defaults.
    pub(in crate::workflow) is_enforced: bool,
    /// The job's restarts. A retry takes another path than the attempt that has failed.
    pub(in crate::workflow) restarts: u32,
    /// The records that this attempt has not opened, by the numbers of their completions.
    records: BTreeSet<(u64, String)>,
    /// Whether a replay under earlier defaults has gone on without them.
    was_passed: bool,
    /// Whether steps return although earlier ones were not reached, because waiting for those was in vain.
    pub(in crate::workflow) may_run_ahead: bool,
}

impl Turns {
    /// The problem that the new defaults would have blocked the job with.
    pub(in crate::workflow) fn ignored_record(&self) -> Option<String> {
        if !self.unreached.was_passed {
            return None;
        }
        let (_, name) = self.unreached.records.first()?;
        Some(problem(name))
    }

    /// The number of open steps that hold a clone of this waker.
    pub(in crate::workflow) fn clones_of(&self, waker: &Waker) -> usize {
        self.open.values().filter(|step| step.waker.data() == waker.data()).count()
    }

    pub(super) fn list_unreached(&mut self) {
        let Unreached { changes, restarts, records, .. } = &mut self.unreached;
        for (name, step) in &self.journal.steps {
            if !self.names.contains(name) && step.retries.restarts == *restarts && !changes.is_removed(name) {
                records.insert((self.journal.number_of(name).unwrap_or(UNFINISHED), name.clone()));
            }
        }
    }

    pub(super) fn reach(&mut self, name: &str) {
        if !self.unreached.records.is_empty() {
            let number = self.journal.number_of(name).unwrap_or(UNFINISHED);
            self.unreached.records.remove(&(number, name.to_owned()));
        }
    }

    /// Whether the next recorded step should wait. It may win a race, and the loser would be dropped before
    /// it has reached its records.
    pub(super) fn is_ahead(&self) -> bool {
        let Unreached { records, is_enforced: true, may_run_ahead: false, .. } = &self.unreached else {
            return false;
        };
        let Some((&next, name)) = self.recorded.first_key_value() else { return false };
        let ended_at = self.journal.steps[name].completion.as_ref().map(|completion| completion.at);
        let mut unfinished = records.range((UNFINISHED, String::new())..);
        records.first().is_some_and(|(number, _)| *number < next)
            || unfinished.any(|(_, name)| Some(self.journal.steps[name].started_at) < ended_at)
    }

    /// Why the next recorded step may not return. Waits are found by their order, so a wait that is reached
    /// too early may have the record of another wait.
    pub(super) fn skipped_by_next_wait(&mut self) -> Option<String> {
        let (&number, name) = self.recorded.first_key_value()?;
        (self.open[name].kind == StepKind::WaitFor).then(|| self.skipped_before(number))?
    }

    /// Why the workflow may not do anything new.
    pub(in crate::workflow) fn skipped_record(&mut self) -> Option<String> {
        self.skipped_before(UNFINISHED)
    }

    fn skipped_before(&mut self, end: u64) -> Option<String> {
        let (_, name) = self.unreached.records.first().filter(|(number, _)| *number <= end)?;
        self.unreached.was_passed = !self.unreached.is_enforced;
        self.unreached.is_enforced.then(|| problem(name))
    }
}

fn problem(step: &str) -> String {
    format!(
        "the replay goes on without its recorded step {step:?}; declare that in `Job::RENAMED_STEPS` or \
         `REMOVED_STEPS`, put an added step behind a branch on `job.version()`, and decide only by the results \
         of steps"
    )
}
