//! Completes the waits that are over, in the order in which they ended (H22 to H24, H34). Pure.

use throng_durable::__private::Timestamp;

use super::{Decision, Turns, survey::Survey};
use crate::{
    format::{Completion, NEVER, StepKind, StepRecord, signal_of},
    workflow::journal::Effects,
};

/// Its fields are in the order by which waits are completed.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct EndedWait {
    since: Timestamp,
    /// The number and the stored name of its value, unless it has timed out.
    value: Option<(u64, String)>,
    /// It sorts the wait `#9` before the wait `#10`.
    name_length: usize,
    name: String,
}

impl Turns {
    pub(super) fn end_of_wait(&self, name: &str, step: &StepRecord, now: Timestamp) -> Option<EndedWait> {
        let ended = |since, value| EndedWait { since, value, name_length: name.len(), name: name.to_owned() };
        let received = &self.journal.received;
        let found = match self.repeating_signal(step) {
            Some(signal) => received.next_value(signal),
            None => step.awaits.as_ref().zip(received.by(step)),
        };
        if let Some((value_name, value)) = found
            && step.deadline.is_none_or(|deadline| value.at <= deadline)
        {
            return Some(ended(value.at, Some((value.number, value_name.clone()))));
        }
        let known_until = match step.kind {
            StepKind::Sleep => now,
            StepKind::WaitFor => received.complete_until,
            _ => return None,
        };
        step.deadline.filter(|deadline| *deadline <= known_until).map(|deadline| ended(deadline, None))
    }

    pub(super) fn end_waits(&mut self, mut survey: Survey, now: Timestamp) -> Decision {
        // The next value of a backlog may be older than each wait that is over. So a wait is completed only
        // while the function awaits it, and when the waits that compete with it have begun.
        if !self.repeating.is_empty() {
            if survey.has_uncommitted {
                return Decision::Wait(NEVER);
            }
            survey
                .startable
                .retain(|name| matches!(self.open[name].kind, StepKind::Sleep | StepKind::WaitFor));
            if !survey.startable.is_empty() {
                return self.start(survey);
            }
            if !self.has_probed_since_turn {
                return self.probe();
            }
        }
        survey.ended.sort();
        for ended in survey.ended {
            let repeats = self.repeating_signal(&self.journal.steps[&ended.name]).is_some();
            self.complete_wait(ended, now);
            if repeats {
                break;
            }
        }
        Decision::Wait(NEVER)
    }

    /// The signal of a wait, if the deployed code lets it repeat.
    pub(super) fn repeating_signal<'a>(&self, step: &'a StepRecord) -> Option<&'a str> {
        let signal = signal_of(step.awaits.as_ref()?);
        (step.kind == StepKind::WaitFor && self.repeating.contains(signal)).then_some(signal)
    }

    fn complete_wait(&mut self, EndedWait { name, value, .. }: EndedWait, now: Timestamp) {
        let completion =
            Completion { has_received: value.is_some(), ..self.journal.next_completion(now, None) };
        let mut step = StepRecord { completion: Some(completion), ..self.journal.steps[&name].clone() };
        let mut effects = Effects::default();
        if step.kind == StepKind::WaitFor
            && let Some((_, value_name)) = value
        {
            effects.moved = self.journal.received.claim(&value_name).map(|value| (value_name.clone(), value));
            step.awaits = Some(value_name);
        }
        self.journal.save(&name, step, effects);
    }
}
