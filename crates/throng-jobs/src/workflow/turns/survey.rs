//! Sorts the open steps of a workflow by what they need. Pure.

use throng_durable::__private::Timestamp;

use super::{Moment, OpenStep, StepState, Turns, ended::EndedWait};
use crate::format::{StepKind, StepRecord};

/// The open steps by what they need.
#[derive(Default)]
pub(super) struct Survey {
    pub(super) startable: Vec<String>,
    pub(super) waiting: Vec<String>,
    /// The waits that are over.
    pub(super) ended: Vec<EndedWait>,
    pub(super) deadlines: Vec<Timestamp>,
    pub(super) working: usize,
    pub(super) has_uncommitted: bool,
    pub(super) needs_signals: bool,
    /// Whether a step that has failed in this attempt is due again.
    pub(super) needs_replay: bool,
}

impl Turns {
    pub(super) fn survey(&self, moment: Moment) -> Survey {
        let mut survey = Survey::default();
        for (name, open) in &self.open {
            match (open.state, self.journal.steps.get(name)) {
                (StepState::Working(until), _) => survey.working += usize::from(moment.instant < until),
                (StepState::Awaited, None) => survey.startable.push(name.clone()),
                (StepState::Awaited, Some(step)) => self.classify(name, open, step, moment, &mut survey),
                (StepState::NotPolled | StepState::Offered(_), _) => {}
            }
        }
        survey
    }

    fn classify(&self, name: &str, open: &OpenStep, step: &StepRecord, moment: Moment, survey: &mut Survey) {
        let is_due = step.deadline.is_none_or(|deadline| deadline <= moment.now);
        let needs_start = match step.kind {
            StepKind::Step => is_due,
            StepKind::Call => step.awaits.is_none(),
            _ => false,
        };
        if step.completion.is_some() {
            survey.has_uncommitted = true;
        } else if needs_start && !open.has_started {
            survey.startable.push(name.to_owned());
        } else if self.repeating_signal(step).is_some_and(|signal| self.journal.received.is_unread(signal)) {
            survey.needs_signals = true;
        } else if let Some(ended) = self.end_of_wait(name, step, moment.now) {
            survey.ended.push(ended);
        } else {
            let is_unread = step.deadline > Some(moment.signals_read_at);
            survey.needs_signals |= step.kind == StepKind::WaitFor && is_due && is_unread;
            survey.needs_replay |= needs_start;
            survey.deadlines.extend(step.deadline);
            survey.waiting.push(name.to_owned());
        }
    }
}
