//! What the start and the end of an attempt do to a job (H5, H13, H22, H27).

use std::time::Duration;

use throng_durable::__private::Blob;

use super::Transition;
use crate::{
    error::CODE_INTERRUPTED,
    format::{
        Ending, Footprint, Grant, LOSSES_UNTIL_ISOLATION, LOSSES_UNTIL_QUARANTINE, NEVER, Needs, Outcome,
        Record, Report, Spec, Status, WorkerId,
    },
    options::RetryPolicy,
};

impl Transition<'_> {
    /// Assigns a ready job to a worker that has this version of its type.
    pub(crate) fn grant(&mut self, record: &mut Record, worker: WorkerId, node: &str, version: u32) {
        assert_eq!(record.status, Status::Ready, "only a ready job is granted");
        assert!(version >= record.needs.version, "a job never runs on a lower version");
        let number = self.next_number();
        let grant =
            Grant { worker, node: node.to_owned(), number, at: self.now, version, ..Grant::default() };
        record.status = Status::Running(grant);
        record.needs.is_quarantined = false;

        if record.is_at_last_attempt() {
            // The worker stores a `Note::Begun` before a job's last attempt.
            record.footprint = record.footprint.max(Footprint::Data);
        }
    }

    /// Isolates the attempt that was just granted, if earlier attempts were lost.
    pub(crate) fn isolate_suspect(&self, record: &mut Record) {
        if record.losses >= LOSSES_UNTIL_ISOLATION
            && let Status::Running(grant) = &mut record.status
        {
            grant.is_isolated = true;
        }
    }

    /// Ends the running attempt with the reported outcome. Ignores a report of an earlier grant.
    pub(crate) fn report(&mut self, record: &mut Record, report: Report) {
        let Some(grant) = record.grant().filter(|grant| report.is_of(grant)) else { return };
        let is_cancelled = grant.is_cancelled;
        // Stored data raises the needed version, even if the attempt is blocked or returned.
        if report.footprint > Footprint::Nothing {
            record.needs.version = grant.version;
        }
        record.has_steps |= record.spec.is_replacing && report.has_steps;
        record.footprint = record.footprint.max(report.footprint);
        if report.outcome != Outcome::Returned {
            record.losses = 0;
        }
        record.awaited_children = report.awaited_children;
        record.unreadable_signal = report.unreadable_signal;
        record.cached = report.is_cached.then_some((report.worker, report.number));

        if report.has_progress {
            record.failures = 0;
        }
        let outcome = match report.continuation {
            Some(spec) if !is_cancelled => self.continue_as(record, *spec).unwrap_or(report.outcome),
            _ => report.outcome,
        };
        record.has_compensated |= report.has_compensated && outcome.is_final();
        record.handover = if !is_cancelled && outcome.is_final() { report.handover } else { None };
        self.conclude(record, outcome);
        self.skip_to_replacement(record);
    }

    /// Returns the outcome of a run that continues as new, or `None` if that has to wait (H35).
    fn continue_as(&mut self, record: &mut Record, spec: Spec) -> Option<Outcome> {
        if self.has_older_release {
            self.warn("a job waits to continue as new", "upgrade all workers of release 0.1.3");
            return None;
        }
        self.enqueue_next_run(record, spec);
        record.continues = true;
        Some(Outcome::Succeeded(Blob::default()))
    }

    /// Fails the attempt of a worker whose lease is revoked. Repeated losses get a backoff, because the job
    /// itself may be crashing its nodes.
    pub(crate) fn lose(&mut self, record: &mut Record, stored_steps: usize) {
        // A workflow that has got further counts anew (H21).
        if stored_steps > record.steps_at_loss {
            record.steps_at_loss = stored_steps;
            record.failures = 0;
            record.losses = 0;
        }
        let Some(grant) = record.grant().cloned() else { return };
        let error = format!("the worker on the node {:?} died, or lost its lease", grant.node);
        let delay = match record.losses {
            0 => Duration::ZERO,
            losses => RetryPolicy::default().backoff.seeded_delay(losses, grant.number),
        };
        // Without a delay it keeps its place in the queue.
        let due = if delay.is_zero() { record.time.min(self.now) } else { self.now.plus(delay) };
        let retry_at = (!record.is_at_last_attempt()).then_some(due);
        record.losses += 1;
        record.lost_with = grant.worker;

        record.cached = None;
        record.has_steps |= record.spec.is_replacing && stored_steps > 0;

        // No report says what the attempt has stored, so it may have children and compensations.
        record.footprint = Footprint::Dependents;
        self.conclude(
            record,
            Outcome::Failed { error, retry_at, step: None, code: Some(CODE_INTERRUPTED.to_owned()) },
        );
        if grant.is_isolated && record.losses >= LOSSES_UNTIL_QUARANTINE && record.status == Status::Scheduled
        {
            self.quarantine(record, grant.worker);
        }
        self.skip_to_replacement(record);
    }

    /// The dispatcher blocks the job, because no worker meets its needs.
    fn quarantine(&self, record: &mut Record, worker: WorkerId) {
        record.problem = Some(format!(
            "its node has died during {} attempts in a row; check whether the job aborts the program or runs \
             out of memory, and then retry it",
            record.losses
        ));
        record.needs.after_worker = worker;
        record.needs.is_quarantined = true;
        self.run_at(record, self.now);
    }

    /// Ends the running attempt.
    pub(crate) fn conclude(&mut self, record: &mut Record, outcome: Outcome) {
        let Some(grant) = record.grant().cloned() else { return };
        // Only an attempt that has run raises the needed version, so a faulty deploy can be rolled back.
        let has_run = !matches!(outcome, Outcome::Blocked(_) | Outcome::Returned);
        if has_run {
            record.needs = Needs::of_version(grant.version);
            record.problem = None;
        }
        match outcome {
            _ if grant.is_retried => {
                // It was cancelled and then retried during this attempt. `retry` restarts only a finished
                // job.
                record.status = Status::Finished(Ending::Cancelled);
                self.retry(record);
            }
            _ if grant.is_cancelled => self.end(record, Ending::Cancelled),
            Outcome::Succeeded(output) => self.end(record, Ending::Succeeded(output)),
            Outcome::Failed { error, retry_at, step, code } => {
                record.failures += 1;
                record.errors.add(self.now, error);
                if let Some(due) = retry_at {
                    return self.run_at(record, due);
                }
                record.failed_step = step;
                record.code = code;
                self.end(record, Ending::Failed);
            }
            Outcome::Snoozed(due) => self.run_at(record, due),
            Outcome::Suspended { until, waits } => {
                record.status = Status::Suspended(waits);
                record.time = until.max(self.now);
                // A notice means that a signal or a child's reply came during the attempt, which may have
                // missed it. Resume now, or with many children after a short wait for more replies.
                let latest = if grant.notice.is_some() { self.end_of_gathering(record) } else { NEVER };
                self.resume_by(record, latest);
            }
            Outcome::Blocked(problem) => {
                record.problem = Some(problem);
                record.needs.after_worker = grant.worker;
                record.status = Status::Ready;
            }
            Outcome::Returned => record.status = Status::Ready,
        }
    }
}

impl Report {
    pub(crate) fn is_of(&self, grant: &Grant) -> bool {
        self.worker == grant.worker && self.number == grant.number
    }
}
