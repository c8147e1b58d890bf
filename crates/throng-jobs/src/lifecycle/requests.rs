//! What requests do to a job (H3, H6, H7, H23 to H25).

use throng_runtime::__private::planted;

use super::{Effect, Transition, callers::final_ending};
use crate::format::{Ending, Needs, Phase, Received, Record, Request, Section, Status};

impl Transition<'_> {
    pub(crate) fn request(&mut self, record: &mut Option<Record>, request: Request) {
        match (record.as_mut(), request) {
            (None, Request::Enqueue(spec)) => *record = Some(self.create(spec, 0)),
            (record, Request::Signal { name, value }) => self.signal(record, name, value),
            (None, _) => {}
            (Some(record), request) => self.apply(record, request),
        }
    }

    fn apply(&mut self, record: &mut Record, request: Request) {
        let own = record.spec.uid;
        match request {
            Request::Enqueue(spec) if record.spec.is_run_of(spec.uid) => self.enqueue_again(record, spec),
            Request::Enqueue(spec) if spec.follows == Some(own) && spec.parent.is_none() => {
                self.enqueue_next_run(record, spec);
            }
            Request::Enqueue(spec) => self.enqueue_other(record, spec),
            Request::Cancel(uid) if record.has_run(uid) => self.cancel(record),
            Request::Cancel(uid) => {
                record.successor.take_if(|successor| successor.uid == uid);
                self.remove_caller(record, uid);
            }
            Request::Retry(uid) if uid == own => self.retry(record),
            Request::Reply { parent, name, value } if parent == own => {
                let value = Received { number: self.next_number(), ..value };
                self.store_for_run(record, Section::Replies, name, value);
            }
            Request::Compensated(compensation) => {
                if let Status::Closing(_, phase) = &mut record.status
                    && *phase == Phase::Compensating(compensation)
                {
                    *phase = Phase::NextCompensation;
                    self.effects.push(Effect::Revisit);
                }
            }
            Request::Retry(_) | Request::Reply { .. } | Request::Signal { .. } => {}
        }
    }

    fn cancel(&mut self, record: &mut Record) {
        // A parent that ends sends the same request as a handle. So a handle sends it twice for a shared job.
        if record.is_shared && record.spec.parent.is_some() {
            return self.detach_parent(record);
        }
        record.is_called_again = false;
        let is_final = final_ending(record).is_some();
        let is_halted = record.is_halted();
        match &mut record.status {
            Status::Running(grant) if !planted!(self.fault, CancelFreesSlot) => {
                grant.is_cancelled = true;
                grant.is_retried = false;
                grant.notice = Some(self.next_number());
            }
            Status::Finished(_) if is_halted => self.finish(record, Ending::Cancelled),
            Status::Closing(ending, _) if is_final || *ending == Ending::Failed => record.next_run = None,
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
        // The steps have to be loaded again, which ends their backoffs.
        record.cached = None;
        record.needs = Needs::of_version(record.needs.version);
        record.problem = None;
        self.run_at(record, self.now);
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

pub(super) fn is_cancelling(record: &Record) -> bool {
    match &record.status {
        Status::Running(grant) => grant.is_cancelled && !grant.is_retried,
        status => matches!(status, Status::Closing(Ending::Cancelled, _)),
    }
}
