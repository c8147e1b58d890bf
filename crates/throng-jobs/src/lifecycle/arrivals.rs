//! What a signal or the reply of a child does to a job (H23, H24).
//!
//! Replies, and signals that are set once, are stored with the current run. The values of repeating signals
//! go to the *backlog*, which all runs share, and which is stored under a reserved generation.

use std::time::Duration;

use throng_runtime::__private::planted;

use super::{Effect, Transition};
use crate::{
    format::{
        Expiry, Footprint, Received, Record, Section, Status, backlog_name, backlog_of, is_repeating_value,
        signal_of,
    },
    signal::SIGNAL_NOT_RECEIVED,
    state::JobState,
};

/// How long a signal waits for its job.
const EARLY_SIGNAL_TIME: Duration = Duration::from_secs(86_400);

impl Transition<'_> {
    pub(super) fn signal(&mut self, record: Option<&mut Record>, name: String, value: Received) {
        let value = Received { number: self.next_number(), ..value };
        let Some(record) = record else { return self.keep_signal(0, name, value) };
        let uses_backlog = self.uses_backlog(&name, record.first_generation);
        // A next run reads the same backlog as this run, and a successor does not.
        let reaches_next_run = uses_backlog && record.successor.is_none();
        if record.is_being_replaced() && !reaches_next_run {
            return self.keep_signal(record.generation + 1, name, value);
        }
        if let Some(name) = record.unreadable_value(&name).cloned() {
            self.effects.push(Effect::CorrectSignal { generation: record.generation, name, value });
            record.unreadable_signal = None;
            return self.retry(record);
        }
        // A failed or cancelled job still stores the signal, for a retry.
        if matches!(record.status, Status::Closing(..) | Status::Finished(_)) && !record.is_being_replaced() {
            self.warn(SIGNAL_NOT_RECEIVED, format!("{:?} arrived after the job's end", signal_of(&name)));
        }
        if uses_backlog {
            self.append_to_backlog(record, name, value);
        } else {
            self.store_for_run(record, Section::Signals, name, value);
        }
    }

    pub(super) fn store_for_run(
        &mut self,
        record: &mut Record,
        section: Section,
        name: String,
        value: Received,
    ) {
        if record.state() == JobState::Succeeded {
            return;
        }
        // A run's first arrival gets no `Note::Arrival`. `wake` turns the notes on for the later arrivals.
        let is_noted = record.noted_after.is_some();
        self.wake(record, section, value.number);
        record.footprint = record.footprint.max(Footprint::Data);
        self.effects.push(Effect::Receive { generation: record.generation, section, name, value, is_noted });
    }

    fn append_to_backlog(&mut self, record: &mut Record, name: String, value: Received) {
        if record.state() == JobState::Succeeded {
            return;
        }
        self.wake(record, Section::Signals, value.number);
        record.footprint = Footprint::Dependents;
        self.effects.push(Effect::Append { backlog: record.backlog_generation(), name, value });
    }

    /// Stores a signal for a job that does not exist yet, and schedules the signal's expiry.
    fn keep_signal(&mut self, generation: u64, name: String, value: Received) {
        let at = value.at;
        // A dispatcher of release 0.1.3 would let the value expire in a backlog, although its job exists by
        // then.
        let goes_to_backlog = is_repeating_value(&name) && !self.has_older_release;
        let (generation, stored_name, effect) = if goes_to_backlog {
            let backlog = backlog_of(generation);
            (backlog, backlog_name(signal_of(&name), value.number), Effect::Append { backlog, name, value })
        } else {
            let section = Section::Signals;
            (generation, name.clone(), Effect::Receive { generation, section, name, value, is_noted: false })
        };
        let expiry = Expiry::Signal { job: self.job.clone(), generation, name: stored_name, at };
        self.effects.push(Effect::Expire(self.now.plus(EARLY_SIGNAL_TIME), expiry));
        self.effects.push(effect);
    }

    /// A dispatcher of release 0.1.3 resets `first_generation` to 0, and the job would no longer find its
    /// backlog. While that can happen, values are stored with the run.
    fn uses_backlog(&self, name: &str, first_generation: u64) -> bool {
        is_repeating_value(name) && (first_generation == 0 || !self.has_older_release)
    }

    /// Tells a job of the arrival with this number, and has later arrivals noted.
    fn wake(&mut self, record: &mut Record, section: Section, number: u64) {
        record.noted_after.get_or_insert(number);
        match &mut record.status {
            Status::Running(_) if planted!(self.fault, WakesOnlySuspended) => {}
            Status::Running(grant) => grant.notice = Some(number),
            Status::Suspended(_) if section == Section::Signals => self.resume_by(record, self.now),
            // A reply waits briefly for those of other children, because each resumption replays all steps.
            Status::Suspended(_) => self.resume_by(record, self.end_of_gathering(record)),
            Status::Closing(..) => self.effects.push(Effect::Revisit),
            Status::Scheduled | Status::Ready | Status::Blocked | Status::Finished(_) => {}
        }
    }
}
