//! Ends a run, and passes its signals to the next run (H35).

use std::future::pending;

use throng_runtime::__private::warn_limited;

use super::JobCtx;
use crate::{
    attempt::Attempt,
    client::submission::Submission,
    error::JobResult,
    format::{Handover, IdRule, Outcome, signal_of},
    job::Job,
    signal::SIGNAL_NOT_RECEIVED,
};

/// The next run's uid is derived from this name, which no step can have.
const NEXT_RUN: &str = "\0next run";

impl JobCtx {
    /// Ends this run, and starts the job again with these arguments, its id, and no steps. It never returns.
    ///
    /// The next run gets the signals that this run has not received, and new idempotency keys. A parent and
    /// [`result`](crate::JobHandle::result) wait for the last run. As after a success, unfinished children
    /// are cancelled, and compensations are forgotten.
    ///
    /// ```
    /// # use {std::time::Duration, throng_jobs::*};
    /// async fn end_month(job: &JobCtx, next_month: impl Job) -> JobResult<()> {
    ///     job.sleep("month", Duration::from_secs(30 * 86_400)).await;
    ///     job.continue_as_new(next_month).await
    /// }
    /// ```
    ///
    /// # Errors
    ///
    /// None. The return type lets it be the last expression of `run`.
    ///
    /// # Cancel safety
    ///
    /// The run ends as soon as the future is polled.
    pub async fn continue_as_new<J: Job, T>(&self, next: J) -> JobResult<T> {
        let Attempt { job, record, findings, .. } = &*self.attempt;
        let is_nested = self.notes.lock().step_attempt.is_some();
        if is_nested {
            return self.block("`continue_as_new` is inside a step; move it out".to_owned()).await;
        }
        let prepared = Submission::prepare(&next, record.spec.uid.derive(NEXT_RUN));
        let mut next = self.or_block("continue_as_new", prepared).await;
        // The jobs of ticks and compensations do not have the ids of their options.
        if next.spec.id_rule == IdRule::Generated || record.spec.tick.is_some() || record.is_compensation() {
            next = next.with_id(job.id.clone());
        }
        if next.job != *job {
            return self
                .block(format!(
                    "it cannot continue as {}, which has another type or id; use `enqueue`",
                    next.job
                ))
                .await;
        }
        next.spec.tick = record.spec.tick;
        let spec = next.enqueued_at(self.attempt.now()).spec;
        findings.lock().continuation.get_or_insert(Box::new(spec));
        if self.turns.lock().awaited_children() > 0 {
            warn_limited(&job.name, "continuing as new cancels unfinished children; await them first", job);
        }
        self.turns.lock().continues = true;
        pending().await
    }

    /// Reports the signals that a run has received if it has a next run, and otherwise warns of the others.
    pub(super) fn settle_signals(&self, outcome: &Outcome) {
        let Attempt { job, record, findings, .. } = &*self.attempt;
        let mut turns = self.turns.lock();
        turns.close_all();
        let inbound = &turns.journal.received;
        let mut findings = findings.lock();
        let may_be_replaced = record.spec.is_replacing && turns.is_loaded;
        if findings.has_next_run || record.next_run.is_some() || may_be_replaced {
            findings.handover =
                Some(Box::new(Handover { received: inbound.claimed(), position: String::new() }));
        } else if let (Outcome::Succeeded(_), Some(name)) = (outcome, inbound.unclaimed.first()) {
            let detail = format!("{job}: the job has ended, and no wait has returned {:?}", signal_of(name));
            warn_limited(&job.name, SIGNAL_NOT_RECEIVED, &detail);
        }
    }
}
