//! One attempt of a job (H4, H5, H27).

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use throng_durable::{
    __private::{Rank, encode},
    Revision, StoreError, Transaction,
};
use throng_runtime::{
    __private::warn_limited,
    telemetry::{TraceContext, events::JOB_ATTEMPTED},
};
use tokio::{
    sync::{Notify, OwnedMutexGuard, watch},
    time::sleep,
};

use crate::{
    error::{ErrorKind, JobError},
    format::{
        ASSIGNMENTS, DATA, Footprint, Grant, Handover, JobRef, Key, Note, Outcome, Record, Report, Spec,
        Timestamp, Uid,
    },
    limits::cut_error,
    options::RetryPolicy,
    reading::now,
    session::Session,
    spans::AttemptSpan,
    state::JobProgress,
};

/// How often a job tries to continue as new while a worker of release 0.1.3 prevents that.
const UPGRADE_POLL_INTERVAL: Duration = Duration::from_secs(10);

/// The delay of a commit of progress. It also hides the earlier values that a replay reports.
const PROGRESS_DELAY: Duration = Duration::from_millis(500);

tokio::task_local! {
    /// The attempt whose code runs.
    static CURRENT: Arc<Attempt>;
}

/// What the process of an attempt shares with its runner, which reports it even if it is killed.
pub(crate) struct Attempt {
    pub(crate) session: Arc<Session>,
    pub(crate) job: JobRef,
    pub(crate) record: Record,
    pub(crate) grant: Grant,
    /// The revision of its assignment.
    pub(crate) revision: Revision,
    /// Whether its queue had so many free slots that it may keep its own for a short wait.
    pub(crate) may_linger: bool,
    /// Says that the job has received a signal or a reply.
    pub(crate) notice: Notify,
    /// The context of its span, which is the parent of its steps.
    pub(crate) trace: OnceLock<TraceContext>,
    pub(crate) findings: Mutex<Findings>,
    /// Each call of [`JobCtx::blocking`](crate::JobCtx::blocking) holds a receiver until its code has
    /// returned.
    pub(crate) blocking_calls: watch::Sender<()>,
    /// The lock of an isolated attempt, for which the node's other suspects wait.
    pub(crate) isolation: Mutex<Option<OwnedMutexGuard<()>>>,
    pub(crate) progress: watch::Sender<Option<JobProgress>>,
}

/// What the attempt has done so far, for its report.
#[derive(Default)]
pub(crate) struct Findings {
    policy: RetryPolicy,
    started_at: Timestamp,
    pub(crate) footprint: Footprint,
    pub(crate) has_completed_step: bool,
    pub(crate) unreadable_signal: Option<String>,
    pub(crate) awaited_children: u32,
    outcome: Option<Outcome>,
    pub(crate) is_cached: bool,
    /// Whether it has enqueued its next run, or continues as new.
    pub(crate) has_next_run: bool,
    pub(crate) continuation: Option<Box<Spec>>,
    pub(crate) handover: Option<Box<Handover>>,
    pub(crate) has_compensated: bool,
    pub(crate) has_steps: bool,
}

impl Attempt {
    pub(crate) fn new(session: &Arc<Session>, job: JobRef, record: Record, revision: Revision) -> Attempt {
        let grant = record.grant().expect("an assigned job is running").clone();
        let policy = RetryPolicy { attempts: record.spec.attempts, ..RetryPolicy::default() };
        let findings = Mutex::new(Findings { policy, started_at: grant.at, ..Findings::default() });
        Attempt {
            session: session.clone(),
            job,
            record,
            grant,
            revision,
            may_linger: false,
            notice: Notify::new(),
            trace: OnceLock::new(),
            findings,
            blocking_calls: watch::Sender::new(()),
            isolation: Mutex::default(),
            progress: watch::Sender::new(None),
        }
    }

    /// The body of its process.
    pub(crate) async fn perform(self: Arc<Self>, run: BoxFuture<'static, Outcome>) {
        let mut span = AttemptSpan::start(&self.job, &self.record, &self.trace);
        let outcome = CURRENT.scope(self.clone(), Rank::Background.scope(self.run_with_progress(run))).await;
        span.conclude(&outcome);
        self.findings.lock().outcome = Some(outcome);
    }

    async fn run_with_progress(&self, run: BoxFuture<'static, Outcome>) -> Outcome {
        let mut changes = self.progress.subscribe();
        let keep_saving = async {
            while changes.changed().await.is_ok() {
                sleep(PROGRESS_DELAY).await;
                changes.mark_unchanged();
                self.save_progress().await;
            }
        };
        let outcome = tokio::select! {
            biased;
            outcome = run => outcome,
            () = keep_saving => unreachable!("the attempt owns the sender"),
        };
        self.save_progress().await;
        outcome
    }

    async fn save_progress(&self) {
        let Some(progress) = *self.progress.borrow() else { return };
        self.note_data();
        Box::pin(self.save_note(Note::Progress, encode(&progress))).await;
    }

    /// If the caller is the code of this job, notes that it has a next run, and returns the job's uid.
    pub(crate) fn note_own_enqueue(job: &JobRef) -> Option<Uid> {
        let attempt = CURRENT.try_with(Arc::clone).ok().filter(|attempt| attempt.job == *job)?;
        attempt.findings.lock().has_next_run = true;
        Some(attempt.record.spec.uid)
    }

    /// Notes that the job's code begins, with the policy of its options.
    pub(crate) fn begin(&self, policy: RetryPolicy) {
        *self.findings.lock() = Findings { policy, started_at: self.now(), ..Findings::default() };
    }

    /// The current time, but not before the grant. Otherwise a worker whose clock is behind the dispatcher's
    /// would suspend a workflow again that was resumed because it is due.
    pub(crate) fn now(&self) -> Timestamp {
        now(&self.session.store).max(self.grant.at)
    }

    /// Turns an error into an outcome. `last_failed_step` counts as the cause if the error names no step.
    pub(crate) fn failure(&self, error: &JobError, last_failed_step: Option<String>) -> Outcome {
        let step = match &error.kind {
            ErrorKind::Snooze(delay) => return Outcome::Snoozed(self.now().plus(*delay)),
            ErrorKind::OfStep(step) => Some(step.clone()),
            ErrorKind::Transient | ErrorKind::Permanent => last_failed_step,
        };
        let findings = self.findings.lock();
        // A dispatcher of release 0.1.3 allows a retry after `compensate`, which must not repeat the step.
        let step = if findings.has_compensated { None } else { step };
        let failures = if findings.has_completed_step { 1 } else { self.record.failures + 1 };
        let delay = findings.policy.delay(error, failures, self.grant.number);
        let retry_at = delay.map(|delay| self.now().plus(delay));
        Outcome::Failed { error: cut_error(error.to_string()), retry_at, step, code: error.code.clone() }
    }

    /// Commits a note of the job. Returns `false` if the attempt has lost its assignment.
    pub(crate) async fn save_note(&self, note: Note<'_>, value: Vec<u8>) -> bool {
        let assignment = Key::assignments(&self.job.queue, self.grant.worker).number(self.grant.number);
        let assigned = Transaction::new().require(&ASSIGNMENTS, assignment, Some(self.revision));
        let transaction = assigned.put(&DATA, self.job.note(self.record.generation, note), value);
        let commit = || async {
            match self.session.store.commit_from_reserve(transaction.clone()).await {
                Err(StoreError::Conflict) => Ok(false),
                other => other.map(|_| true),
            }
        };
        self.session.retry(commit).await
    }

    /// Notes that the job has entries in `data`, which have to be removed with it.
    pub(crate) fn note_data(&self) {
        let mut findings = self.findings.lock();
        findings.footprint = findings.footprint.max(Footprint::Data);
    }

    pub(crate) fn take_outcome(&self) -> Option<Outcome> {
        self.findings.lock().outcome.take()
    }

    pub(crate) fn report(&self, outcome: Outcome) -> Report {
        let findings = self.findings.lock();
        let continuation = findings.continuation.clone().filter(|_| matches!(outcome, Outcome::Succeeded(_)));
        let outcome = if continuation.is_some() {
            Outcome::Snoozed(self.now().plus(UPGRADE_POLL_INTERVAL))
        } else {
            outcome
        };
        Report {
            job: self.job.clone(),
            worker: self.grant.worker,
            number: self.grant.number,
            started_at: findings.started_at,
            footprint: findings.footprint,
            has_progress: findings.has_completed_step,
            unreadable_signal: findings.unreadable_signal.clone(),
            awaited_children: findings.awaited_children,
            has_steps: findings.has_steps,

            has_compensated: findings.has_compensated,

            handover: findings.handover.clone(),

            continuation,

            is_cached: findings.is_cached,

            outcome,
        }
    }

    pub(crate) fn log(&self, outcome: &Outcome) {
        let JobRef { queue, name, id } = &self.job;
        let started_at = self.findings.lock().started_at;
        let times = [self.now().since(started_at), started_at.since(self.record.time)];
        JOB_ATTEMPTED.emit(times.map(|time| time.as_secs_f64()), [queue, name, id, &outcome.name()]);
        if let Outcome::Failed { error, retry_at, .. } = outcome {
            let problem =
                if retry_at.is_some() { "an attempt of a job failed; retrying" } else { "a job failed" };
            warn_limited(name, problem, &format_args!("{}: {error}", self.job));
        }
        if let Outcome::Blocked(problem) = outcome {
            warn_limited(
                name,
                "this worker cannot go on with a job",
                &format_args!("{}: {problem}", self.job),
            );
        }
    }
}
