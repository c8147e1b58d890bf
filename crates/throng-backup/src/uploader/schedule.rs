//! What the uploading node does in each interval (U76, U77).
//!
//! A base or an audit runs as a task beside the increments. They take turns, because an audit deletes
//! incomplete bases.

use std::{future::pending, time::Duration};

use throng_durable::{__private::Timestamp, StoreError};
use throng_runtime::{__private::warn_limited, Backoff};
use tokio::{task::JoinSet, time::Instant};

use super::{Backups, record::State, upload::Upload};
use crate::{
    BackupsError,
    archive::Archive,
    error::invalid,
    name::{Point, PointId},
};

/// An idle store uploads an empty increment, so that the bucket is tested and shows that the store lives.
const IDLE_INTERVAL: Duration = Duration::from_hours(1);
const AUDIT_INTERVAL: Duration = Duration::from_hours(1);
const AUDIT_TIMEOUT: Duration = Duration::from_mins(15);
const FAILURES_MAX: u32 = 5;

pub(super) struct Schedule {
    backups: Backups,
    state: State,
    /// It has at most one task, which ends when it is dropped.
    task: JoinSet<Finished>,
    steps: u32,
    is_probed: bool,
    step: Attempts,
    base: Attempts,
    audit: Attempts,
}

enum Finished {
    Base(Point, Result<u64, BackupsError>),
    Audit(Result<(), BackupsError>),
}

/// The failures in a row of one kind of task.
struct Attempts {
    not_before: Instant,
    failures: u32,
    problem: Option<String>,
}

impl Schedule {
    pub(super) fn new(backups: Backups, state: State) -> Schedule {
        let step = Attempts { problem: state.problem.clone(), ..Attempts::after(Duration::ZERO) };
        Schedule {
            backups,
            state,
            task: JoinSet::new(),
            steps: 0,
            is_probed: false,
            step,
            base: Attempts::after(Duration::ZERO),
            audit: Attempts::after(Duration::ZERO),
        }
    }

    pub(super) async fn step(&mut self) {
        // It comes first, because a full bucket takes no upload until old objects are deleted.
        self.begin_audit_if_due();
        if !self.step.is_due() {
            return;
        }
        let Err(error) = self.try_step().await else {
            self.step = Attempts::after(Duration::ZERO);
            return;
        };
        // After a failure the bucket is tested first, so that the store is not read in vain.
        self.is_probed &= !matches!(error, BackupsError::Bucket { .. });
        let problem = self.warn("the store is not being backed up", &error);
        self.step.fail(problem, self.backups.options.interval / 2);
    }

    /// Whether another node should try, which may reach the bucket.
    pub(super) fn keeps_failing(&self) -> bool {
        self.step.failures >= FAILURES_MAX
    }

    pub(super) async fn last_step(&mut self) {
        if !self.task.is_empty() && self.state.chain.as_ref().is_none_or(|chain| chain.is_provisional) {
            self.finish_task().await;
        }
        if let Err(error) = self.upload_increment().await {
            self.warn("the last changes before the stop are not backed up", &error);
        }
    }

    /// Waits for the end of the task, or for ever. A dropped future loses nothing.
    pub(super) async fn finish_task(&mut self) {
        let interval = self.backups.options.interval;
        match self.task.join_next().await {
            None => pending().await,
            Some(Ok(Finished::Base(base, Ok(bytes)))) => {
                tracing::info!(point = %base.id, bytes, "a backup of the whole store is complete");
                self.state.finish_base(&base, bytes);
                self.base.problem = None;
                self.audit = Attempts::after(Duration::ZERO);
            }
            Some(Ok(Finished::Base(_, Err(error)))) => self.fail_base(&error),
            Some(Err(panic)) => self.fail_base(&StoreError::invalid(panic).into()),
            Some(Ok(Finished::Audit(Ok(())))) => {
                self.audit = Attempts::after(AUDIT_INTERVAL);
                // Otherwise a bucket that loses each base would get the next at once.
                if self.base.problem.is_none() {
                    self.base.failures = 0;
                }
            }
            Some(Ok(Finished::Audit(Err(error @ BackupsError::Object { .. })))) => {
                self.state = State::default();
                let problem =
                    self.warn("the backups are incomplete, so the whole store is uploaded again", &error);
                self.base.fail(problem, interval);
            }
            Some(Ok(Finished::Audit(Err(error)))) => {
                let problem = self.warn("the hourly check or cleanup of the backups failed", &error);
                self.audit.fail(problem, interval);
            }
        }
    }

    pub(super) fn state(&self) -> State {
        let problem =
            self.step.problem.as_ref().or(self.base.problem.as_ref()).or(self.audit.problem.as_ref());
        let mut state = self.state.clone();
        state.problem = problem.cloned();
        state
    }

    fn begin_audit_if_due(&mut self) {
        if self.task.is_empty() && self.audit.is_due() {
            let backups = self.backups.clone();
            let newest = self.state.newest.map(|(id, _)| id);
            self.task.spawn(async move {
                Finished::Audit(backups.bucket.within(AUDIT_TIMEOUT, audit(&backups, newest)).await)
            });
        }
    }

    async fn try_step(&mut self) -> Result<(), BackupsError> {
        if !self.is_probed {
            self.backups.bucket.probe(self.backups.store.id()).await?;
            self.is_probed = true;
        }
        if self.steps.is_multiple_of(self.state.intervals_per_point()) {
            self.upload_increment().await?;
        }
        self.steps = self.steps.wrapping_add(1);
        let needs_base = self.state.needs_base(self.backups.now(), self.backups.options.base_interval);
        if self.task.is_empty() && needs_base && self.base.is_due() {
            self.begin_base().await?;
        }
        Ok(())
    }

    async fn upload_increment(&mut self) -> Result<(), BackupsError> {
        let Some(chain) = &self.state.chain else { return Ok(()) };
        let upload = Upload::begin(&self.backups, Some(chain), chain.until).await?;
        let Some((positions, mut upload)) = upload.and_then(|upload| Some((upload.positions()?, upload)))
        else {
            tracing::warn!(
                "the store no longer knows its changes since the last restore point; there is no further point \
                 until the whole store is uploaded again"
            );
            self.state.chain = None;
            return Ok(());
        };
        let point = upload.point;
        let is_needed =
            upload.read_all().await? || point.time.distance(self.state.uploaded_at) >= IDLE_INTERVAL;
        let bytes = if is_needed { Some(upload.finish().await?) } else { None };
        self.state.advance(&point, positions, bytes);
        Ok(())
    }

    async fn begin_base(&mut self) -> Result<(), BackupsError> {
        let changed_after = self.state.newest.map(|(_, until)| until).unwrap_or_default();
        let upload = Upload::begin(&self.backups, None, changed_after).await?;
        let upload =
            upload.ok_or_else(|| StoreError::invalid("the store's back end has refused a snapshot"))?;
        self.state.begin_base(&upload.point, upload.positions());
        self.task.spawn(async move { Finished::Base(upload.point, upload.finish().await) });
        Ok(())
    }

    fn fail_base(&mut self, error: &BackupsError) {
        self.state.abandon_base();
        self.is_probed = false;
        let problem = self.warn("a backup of the whole store failed", error);
        self.base.fail(problem, self.backups.options.interval);
        self.audit.not_before = Instant::now();
    }

    /// Returns the text for the status.
    fn warn(&self, problem: &'static str, error: &BackupsError) -> String {
        warn_limited(&self.backups.bucket.location, problem, error);
        format!("{problem}: {error}")
    }
}

impl Attempts {
    fn after(pause: Duration) -> Attempts {
        Attempts { not_before: Instant::now() + pause, failures: 0, problem: None }
    }

    fn fail(&mut self, problem: String, first_pause: Duration) {
        self.failures += 1;
        self.not_before = Instant::now() + Backoff::new(first_pause, AUDIT_INTERVAL).delay(self.failures);
        self.problem = Some(problem);
    }

    fn is_due(&self) -> bool {
        self.not_before <= Instant::now()
    }
}

/// Checks that the newest point has its objects, and deletes those that have expired.
async fn audit(backups: &Backups, newest: Option<PointId>) -> Result<(), BackupsError> {
    let Backups { store, options, bucket, .. } = backups;
    let catalog = Archive::open(bucket, store.id()).await?.catalog;
    if let Some(newest) = newest {
        catalog.lineage(newest)?;
    }
    // A restore of the oldest point has time to end, and one clock that is ahead deletes nothing.
    let kept = Timestamp(0).plus(options.retention).plus(options.base_interval);
    let cutoff = Timestamp(backups.now().min(catalog.written_at).0.saturating_sub(kept.0));
    bucket.delete(store.id(), catalog.expired(cutoff, newest)).await?;
    // A new base would not help against a foreign object.
    catalog.check_known(Timestamp(u64::MAX)).map_err(invalid)
}
