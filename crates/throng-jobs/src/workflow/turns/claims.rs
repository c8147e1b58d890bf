//! Finds out which signals the function of a workflow has received (H34, H35). Pure.

use super::Turns;
use crate::format::{StepKind, StepRecord};

impl Turns {
    /// Releases the claims of the waits that have not returned, when the function will not go on.
    pub(in crate::workflow) fn close_all(&mut self) {
        while let Some(name) = self.open.keys().next().cloned() {
            self.close(&name);
        }
    }

    /// The repeating signals of which no value is in memory.
    pub(in crate::workflow) fn empty_backlogs(&self) -> Vec<String> {
        self.repeating
            .iter()
            .filter(|signal| self.journal.received.first_in_backlog(signal).is_none())
            .cloned()
            .collect()
    }

    /// Each recorded wait has its claim, until the replay drops that wait again.
    pub(super) fn count_claims(&mut self) {
        self.journal.received.release_all();
        for (name, step) in &self.journal.steps {
            if let Some(value) = claimed_by(step)
                && !self.dropped.contains(name)
            {
                self.journal.received.claim(value);
            }
        }
    }

    pub(super) fn release_claim(&mut self, wait: &str) {
        if let Some(value) = self.journal.steps.get(wait).and_then(claimed_by) {
            self.journal.received.release(value);
        }
    }

    /// Why the run cannot continue as new here: a deploy has moved that before a wait that has its value.
    pub(super) fn skipped_value(&self) -> Option<String> {
        let mut received = self.journal.steps.iter().filter(|(_, step)| claimed_by(step).is_some());
        let (name, _) = received.find(|(name, step)| {
            (step.repeats || self.repeating_signal(step).is_some()) && !self.names.contains(*name)
        })?;
        Some(format!(
            "it would continue as new before its recorded step {name:?}, and lose that value; branch on \
             `job.version()`, so that only new runs continue earlier"
        ))
    }
}

fn claimed_by(step: &StepRecord) -> Option<&String> {
    let has_value = step.kind == StepKind::WaitFor && step.completion.as_ref()?.has_received;
    step.awaits.as_ref().filter(|_| has_value)
}
