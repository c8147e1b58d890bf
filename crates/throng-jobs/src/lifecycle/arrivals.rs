//! What a signal or the reply of a child does to a job (H23, H24).

use std::time::Duration;

use throng_runtime::__private::planted;

use super::{Effect, Transition};
use crate::format::{Ending, Expiry, Footprint, Received, Record, Section, Status};

/// How long a signal waits for its job.
const EARLY_SIGNAL_TIME: Duration = Duration::from_secs(86_400);

impl Transition<'_> {
    /// Stores a signal for a job that does not exist yet, and schedules the signal's expiry.
    pub(super) fn keep_signal(&mut self, generation: u64, name: String, value: Received) {
        let expiry = Expiry::Signal { job: self.job.clone(), generation, name: name.clone(), at: value.at };
        self.effects.push(Effect::Expire(self.now.plus(EARLY_SIGNAL_TIME), expiry));
        self.effects.push(Effect::Receive {
            generation,
            section: Section::Signals,
            name,
            value,
            is_noted: false,
        });
    }

    pub(super) fn receive(
        &mut self,
        record: &mut Record,
        section: Section,
        name: String,
        mut value: Received,
    ) {
        value.number = self.next_number();
        match &mut record.status {
            Status::Finished(Ending::Succeeded(_)) => return,
            Status::Running(_) if planted!(self.fault, WakesOnlySuspended) => {}
            Status::Running(grant) => grant.notice = Some(value.number),
            Status::Suspended(_) if section == Section::Signals => self.resume_by(record, self.now),
            Status::Suspended(_) => self.resume_by(record, self.end_of_gathering(record)),
            Status::Closing(..) => self.effects.push(Effect::Revisit),
            Status::Scheduled | Status::Ready | Status::Blocked | Status::Finished(_) => {}
        }
        record.footprint = record.footprint.max(Footprint::Data);
        let is_noted = *record.noted_after.get_or_insert(value.number) < value.number;
        self.effects.push(Effect::Receive { generation: record.generation, section, name, value, is_noted });
    }
}
