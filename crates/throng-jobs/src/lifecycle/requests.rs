//! What requests do to a job (H3, H6, H7, H23 to H25).

use std::time::Duration;

use throng_runtime::__private::planted;

use super::{Effect, Transition};
use crate::{
    JobState,
    format::{Ending, Expiry, Footprint, IdRule, Phase, Received, Record, Request, Section, Spec, Status},
};

/// How long a signal waits for its job.
const EARLY_SIGNAL_TIME: Duration = Duration::from_secs(86_400);

impl Transition<'_> {
    pub(crate) fn request(&mut self, record: &mut Option<Record>, request: Request) {
        match (record.as_mut(), request) {
            (None, Request::Enqueue(spec)) => *record = Some(self.create(spec, 0)),
            (None, Request::Signal { name, value }) => self.keep_signal(0, name, value),
            (None, _) => {}
            (Some(record), request) => self.apply(record, request),
        }
    }

    fn apply(&mut self, record: &mut Record, request: Request) {
        let own = record.spec.uid;
        match request {
            Request::Enqueue(spec) if spec.uid == own => self.enqueue_again(record, spec),
            Request::Enqueue(spec) if spec.follows == Some(own) && spec.parent.is_none() => {
                self.enqueue_next_run(record, spec);
            }
            Request::Enqueue(spec) => self.enqueue_other(record, spec),
            Request::Cancel(uid) if uid == own || record.spec.follows == Some(uid) => self.cancel(record),
            Request::Cancel(uid) => drop(record.successor.take_if(|successor| successor.uid == uid)),
            Request::Retry(uid) if uid == own => self.retry(record),
            Request::Signal { name, value } if record.is_being_replaced() => {
                self.keep_signal(record.generation + 1, name, value);
            }
            Request::Signal { name, value }
                if record.status == Status::Blocked && record.unreadable_signal.as_ref() == Some(&name) =>
            {
                self.effects.push(Effect::CorrectSignal { generation: record.generation, name, value });
                record.unreadable_signal = None;
                self.retry(record);
            }
            Request::Signal { name, value } => self.receive(record, Section::Signals, name, value),
            Request::Reply { parent, name, value } if parent == own => {
                self.receive(record, Section::Replies, name, value);
            }
            Request::Compensated(compensation) => {
                if let Status::Closing(_, phase) = &mut record.status
                    && *phase == Phase::Compensating(compensation)
                {
                    *phase = Phase::NextCompensation;
                    self.effects.push(Effect::Revisit);
                }
            }
            Request::Retry(_) | Request::Reply { .. } => {}
        }
    }

    /// Ignores a repeated enqueue, unless a retried parent calls its child again under a new reply name.
    fn enqueue_again(&mut self, record: &mut Record, spec: Spec) {
        if spec.parent != record.spec.parent {
            record.spec.parent = spec.parent;
            self.retry(record);
            self.tell_parent(record);
        }
    }

    /// Keeps the first such job, because each attempt may repeat the enqueue.
    fn enqueue_next_run(&mut self, record: &mut Record, mut spec: Spec) {
        if record.next_run.is_some() {
            return;
        }
        self.store_large_arguments(&mut spec, record.generation + 1);
        record.next_run = Some(Box::new(spec));
        // The dispatcher reads the report of an attempt before its enqueues.
        self.start_next_run(record);
    }

    fn enqueue_other(&mut self, record: &mut Record, spec: Spec) {
        let may_replace = spec.id_rule == IdRule::UntilFinished;
        if may_replace && record.state().is_finished() && !record.is_halted() {
            self.replace(record, spec);
        } else if let Some(parent) = &spec.parent {
            self.reply(parent, Err(format!("the id of the job {} is taken", self.job)));
        } else if may_replace && (is_cancelling(record) || record.state() == JobState::Compensating) {
            record.successor.get_or_insert(Box::new(spec));
        }
    }

    fn cancel(&mut self, record: &mut Record) {
        let is_halted = record.is_halted();
        match &mut record.status {
            Status::Running(grant) if !planted!(self.fault, CancelFreesSlot) => {
                grant.is_cancelled = true;
                grant.is_retried = false;
                grant.notice = Some(self.next_number());
            }
            Status::Finished(_) if is_halted => self.finish(record, Ending::Cancelled),
            Status::Closing(Ending::Failed, _) => record.next_run = None,
            Status::Closing(Ending::Cancelled, _) | Status::Finished(_) => {}
            _ => self.end(record, Ending::Cancelled),
        }
    }

    pub(super) fn retry(&mut self, record: &mut Record) {
        if let Status::Running(grant) = &mut record.status {
            grant.is_retried = grant.is_cancelled && record.successor.is_none();
        }
        if retry_refusal(record).is_some() || matches!(record.status, Status::Ready | Status::Running(_)) {
            return;
        }
        if record.state().is_finished() {
            record.retries.restarts += 1;
            record.failures = 0;
            record.losses = 0;
        }
        record.retries.all += 1;
        record.needs.after_worker = 0;
        record.problem = None;
        self.run_at(record, self.now);
    }

    /// Stores a signal for a job that does not exist yet, and schedules the signal's expiry.
    fn keep_signal(&mut self, generation: u64, name: String, value: Received) {
        let expiry = Expiry::Signal { job: self.job.clone(), generation, name: name.clone(), at: value.at };
        self.effects.push(Effect::Expire(self.now.plus(EARLY_SIGNAL_TIME), expiry));
        self.effects.push(Effect::Receive { generation, section: Section::Signals, name, value });
    }

    fn receive(&mut self, record: &mut Record, section: Section, name: String, value: Received) {
        match &mut record.status {
            Status::Finished(Ending::Succeeded(_)) => return,
            Status::Running(_) if planted!(self.fault, WakesOnlySuspended) => {}
            Status::Running(grant) => grant.notice = Some(self.next_number()),
            Status::Suspended(_) if section == Section::Signals => self.resume_by(record, self.now),
            Status::Suspended(_) => self.resume_by(record, self.end_of_gathering(record)),
            Status::Closing(..) => self.effects.push(Effect::Revisit),
            Status::Scheduled | Status::Ready | Status::Blocked | Status::Finished(_) => {}
        }
        record.footprint = record.footprint.max(Footprint::Data);
        self.effects.push(Effect::Receive { generation: record.generation, section, name, value });
    }
}

/// Why a job cannot be retried.
pub(crate) fn retry_refusal(record: &Record) -> Option<&'static str> {
    match &record.status {
        Status::Finished(Ending::Succeeded(_)) | Status::Closing(Ending::Succeeded(_), _) => {
            Some("it has succeeded")
        }
        _ if record.has_compensated => Some("a compensation has started; enqueue a new job"),
        _ if record.is_expired => Some("its retention time is over"),
        _ if is_cancelling(record) => Some("it is being cancelled; try again when it has ended"),
        Status::Closing(..) => Some("it waits for the end of its children; try again when it has failed"),
        _ => None,
    }
}

fn is_cancelling(record: &Record) -> bool {
    match &record.status {
        Status::Running(grant) => grant.is_cancelled && !grant.is_retried,
        status => matches!(status, Status::Closing(Ending::Cancelled, _)),
    }
}
