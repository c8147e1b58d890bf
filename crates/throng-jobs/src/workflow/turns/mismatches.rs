//! Notices that a replay has given a step the record of another step (H27). Pure.
//!
//! Other arguments or another limit alone prove nothing, because a deploy may change them.

use std::{collections::BTreeMap, time::Duration};

use super::Turns;
use crate::format::{StepRecord, signal_of};

#[derive(Default)]
pub(super) struct Mismatches {
    /// The steps that were replayed with other arguments, by the hash of their recorded arguments.
    displaced: BTreeMap<u64, String>,
    /// A recorded wait that has the limit with which an earlier wait was replayed.
    shifted_wait: Option<String>,
}

impl Turns {
    /// Returns a problem if a new job has the recorded arguments of a step that now has others.
    pub(in crate::workflow) fn check_arguments(&mut self, name: &str, hash: u64) -> Option<String> {
        if let Some(step) = self.journal.steps.get(name) {
            let recorded = step.arguments_hash.filter(|recorded| *recorded != hash)?;
            self.mismatches.displaced.insert(recorded, name.to_owned());
            return None;
        }
        let earlier = self.mismatches.displaced.get(&hash)?;
        Some(format!(
            "the step {name:?} would repeat the job of the step {earlier:?}, because their order has changed, \
             as in a `HashMap`; name each step after its item"
        ))
    }

    /// Compares a wait that has timed out with its record.
    pub(in crate::workflow) fn note_timeout(&mut self, name: &str, signal: &str, limit: Duration) {
        let has_limit = |step: &StepRecord| step.deadline == Some(step.started_at.plus(limit));
        if has_limit(&self.journal.steps[name]) {
            return;
        }
        let mut unreached = self.journal.steps.iter().filter(|(name, _)| !self.names.contains(*name));
        let shifted = unreached
            .find(|(_, step)| step.awaits.as_deref().map(signal_of) == Some(signal) && has_limit(step));
        self.mismatches.shifted_wait = shifted.map(|(name, _)| name.clone());
    }

    /// Why no new step may start: the function acts on the timeout of a wait that a deploy has removed.
    pub(super) fn shifted_wait_problem(&self) -> Option<String> {
        let name = self.mismatches.shifted_wait.as_ref().filter(|name| !self.names.contains(*name))?;
        Some(format!(
            "a wait before the step {name:?} was removed, but the waits for one signal are found by their \
             order; keep it for running jobs, with a branch on `job.version()`"
        ))
    }
}
