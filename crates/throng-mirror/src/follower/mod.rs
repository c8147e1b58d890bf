//! Keeps the file of a mirror equal to its store.
//!
//! It reads current values and writes them, one step after the other. So a later write always has a later
//! value, whether it comes from the journal or from a comparison.

mod backlog;
mod batch;
mod comparisons;

use std::{
    convert::Infallible,
    sync::{Arc, atomic::Ordering::SeqCst},
    time::Duration,
};

use parking_lot::Mutex;
use throng_durable::{__private::FollowedRange, StoreError};
use throng_runtime::{__private::warn_limited, readiness::ReadinessCheck};
use tokio::{
    task::yield_now,
    time::{Instant, sleep, timeout_at},
};

use self::backlog::Backlog;
use crate::{
    file::{ComparisonKind, FileError, Location, MirrorFile, Opening, Place, Progress},
    rows::Extent,
    state::{LAG_MAX, Shared},
};

const BATCH_BYTES_MAX: usize = 8 << 20;
/// The pause between two reads of the journal, with watches or after a change.
const BUSY_INTERVAL: Duration = Duration::from_millis(100);
const IDLE_INTERVAL: Duration = Duration::from_secs(1);
/// Positions are saved this often if no row changes.
const SAVE_INTERVAL: Duration = Duration::from_secs(5);
/// A scrub reads the file and rewrites its text indexes. So the pause after one grows with the file, and the
/// erasures of that time share the next.
const SCRUBBED_BYTES_PER_SECOND: u64 = 50_000;
const SCRUB_INTERVAL_MIN: Duration = Duration::from_secs(20);
const SCRUB_INTERVAL_MAX: Duration = Duration::from_hours(1);
const STORE_RETRY_PAUSE: Duration = Duration::from_millis(250);
const FILE_RETRY_PAUSE: Duration = Duration::from_secs(1);

struct Follower<'a> {
    shared: &'a Shared,
    place: Arc<Place>,
    file: Arc<Mutex<MirrorFile>>,
    progress: Progress,
    saved: (Progress, Instant),
    backlog: Backlog,
    /// The end of the last round that has caught up.
    fresh: Option<(u64, Instant)>,
    /// The time of the next step of the comparison, or of the next comparison.
    comparison_due: Instant,
    /// Since when queries wait for the running comparison.
    comparison_began: Instant,
    has_made_ready: bool,
    scrub_due: Instant,
    is_scrubbing: bool,
    /// Whether an erasure has come after the first step of the running scrub.
    needs_another_scrub: bool,
}

#[derive(Debug, thiserror::Error)]
#[error(transparent)]
enum Failure {
    Store(#[from] StoreError),
    File(#[from] FileError),
}

/// The node is ready when the mirror has caught up, or keeps failing. Otherwise a deploy would wait for a
/// leader that it has yet to upgrade (U85).
pub(crate) async fn run(shared: &Shared, location: Location, readiness: ReadinessCheck) {
    let new_place = || Arc::new(location.place(&shared.definition.name));
    let mut place = new_place();
    loop {
        let follow = async { Follower::open(shared, &location, &place).await?.follow(&readiness).await };
        let Err(error) = follow.await;
        // The rows of a file that only cannot be written still serve stale queries.
        if matches!(error, FileError::Damaged(_)) || place.is_memory() {
            shared.state.modify(|state| state.close_file());
            shared.is_damaged.store(true, SeqCst);
            place = new_place();
        }
        report(shared, format!("{:?}: {error}", place.path));
        readiness.set_ready(true);
        sleep(FILE_RETRY_PAUSE).await;
    }
}

impl<'a> Follower<'a> {
    async fn open(
        shared: &'a Shared,
        location: &Location,
        place: &Arc<Place>,
    ) -> Result<Follower<'a>, FileError> {
        let is_damaged = shared.is_damaged.swap(false, SeqCst);
        let definition = shared.definition.clone();
        let location = location.clone();
        let own_place = place.clone();
        // Queries may be reading the file, so only a later attempt may replace it.
        let opening = match (shared.state.borrow().is_built, is_damaged) {
            (true, true) => return Err(FileError::Damaged("a query has found that".to_owned())),
            (true, false) => Opening::Keep,
            (false, true) => Opening::Replace,
            (false, false) => Opening::KeepOrReplace,
        };
        let (file, progress) =
            place.run(move || MirrorFile::open(definition, location, own_place, opening)).await?;
        let mut follower = Follower {
            shared,
            place: place.clone(),
            file: Arc::new(Mutex::new(file)),
            backlog: Backlog::new(&shared.definition, progress.positions.clone()),
            saved: (progress.clone(), Instant::now()),
            progress,
            fresh: None,
            comparison_due: Instant::now(),
            comparison_began: Instant::now(),
            has_made_ready: false,
            scrub_due: Instant::now(),
            is_scrubbing: false,
            needs_another_scrub: false,
        };
        follower.compare_if_changed().await;
        let summary = follower.with_file(|file| file.summary()).await?;
        shared.state.modify(|state| {
            state.place = Some(place.clone());
            state.summary = Arc::new(summary);
            state.is_built = follower.progress.is_built;
            state.versions.advance([Extent::default()]);
            state.start_progress_at = state.start_progress_at.map(|_| Instant::now());
        });
        Ok(follower)
    }

    async fn follow(mut self, readiness: &ReadinessCheck) -> Result<Infallible, FileError> {
        let mut failing_since = None;
        loop {
            match self.step().await {
                Ok(has_changed) => {
                    failing_since = None;
                    self.report_readiness(readiness).await?;
                    self.publish();
                    self.pause(has_changed).await;
                }
                Err(Failure::File(error)) => return Err(error),
                Err(Failure::Store(error)) => {
                    report(self.shared, error.to_string());
                    // The store has its own check of readiness.
                    if self.shared.definition.store.outage().is_some() {
                        failing_since = None;
                    } else if failing_since.get_or_insert_with(Instant::now).elapsed() > LAG_MAX {
                        readiness.set_ready(true);
                    }
                    self.scrub().await?;
                    sleep(STORE_RETRY_PAUSE).await;
                }
            }
        }
    }

    /// Returns whether the journal had followed keys.
    async fn step(&mut self) -> Result<bool, Failure> {
        if self.shared.is_damaged.load(SeqCst) {
            return Err(FileError::Damaged("a query has found that".to_owned()).into());
        }
        if self.backlog.fill(self.shared).await? {
            self.progress.has_missed_erasures |= self.shared.state.borrow().summary.rows > 0;
            self.require_comparison("the store's journal lacks changes since the mirror's last read");
        }
        if self.shared.wants_comparison.swap(false, SeqCst) {
            self.begin_comparison(self.comparison_kind().unwrap_or(ComparisonKind::Routine));
        }
        if !self.can_wait_for_more_keys() {
            self.backlog.begin_round();
        }
        let ranges = batch::take(&mut self.backlog, self.shared).await?;
        if let Some(round) = self.backlog.finish_round() {
            self.progress.positions = round.positions;
            self.fresh = round.end.or(self.fresh);
            if round.has_erasure {
                self.note_erasure();
            }
        }
        let has_changed = !ranges.is_empty();
        let (saved, saved_at) = &self.saved;
        if has_changed || (saved_at.elapsed() > SAVE_INTERVAL && *saved != self.progress) {
            self.write(ranges).await?;
        }
        self.compare().await?;
        self.scrub().await?;
        Ok(has_changed)
    }

    /// Keys that no query needs gather for a moment, because the rows of one transaction share their pages.
    fn can_wait_for_more_keys(&self) -> bool {
        self.backlog.len() > 0
            && !self.backlog.has_work()
            && self.caught_up().is_some_and(|(_, time)| time.elapsed() < BUSY_INTERVAL)
            && !self.shared.awaits_source(|source| self.lacks_changes_of(source))
    }

    fn lacks_changes_of(&self, source: usize) -> bool {
        self.backlog.len() > 0 && self.backlog.has_changes_of(self.shared.definition.durable_of(source))
    }

    async fn write(&mut self, ranges: Vec<(usize, FollowedRange)>) -> Result<(), Failure> {
        let progress = self.progress.clone();
        self.saved = (progress.clone(), Instant::now());
        let written = self.with_file(move |file| file.write(ranges, &progress)).await?;
        if let Some(source) = written.differing_source {
            self.note_difference(source);
        }
        // The end of the step wakes the queries.
        self.shared.state.modify_if(|state| {
            state.summary = Arc::new(written.summary);
            state.versions.advance(written.changed);
            false
        });
        Ok(())
    }

    fn note_erasure(&mut self) {
        self.progress.has_erased = true;
        self.needs_another_scrub = self.is_scrubbing;
    }

    async fn scrub(&mut self) -> Result<(), FileError> {
        if !self.progress.has_erased || Instant::now() < self.scrub_due {
            return Ok(());
        }
        self.is_scrubbing = !self.with_file(MirrorFile::scrub).await?;
        let interval = scrub_interval(self.shared.state.borrow().summary.bytes);
        self.scrub_due = Instant::now() + if self.is_scrubbing { BUSY_INTERVAL } else { interval };
        if !self.is_scrubbing {
            self.progress.has_erased = std::mem::take(&mut self.needs_another_scrub);
        }
        Ok(())
    }

    /// The request and the time up to which the rows are complete.
    fn caught_up(&self) -> Option<(u64, Instant)> {
        if self.comparison_kind() == Some(ComparisonKind::Required) { None } else { self.fresh }
    }

    /// A program whose row function has a mistake must not replace the nodes that work (U85).
    async fn report_readiness(&mut self, readiness: &ReadinessCheck) -> Result<(), FileError> {
        if self.has_made_ready || self.caught_up().is_none() {
            return Ok(());
        }
        match self.with_file(MirrorFile::mistake).await? {
            Some(problem) => {
                let subject = &self.shared.definition.name;
                warn_limited(
                    subject,
                    "the node is not ready: a row function does not fit its table",
                    &problem,
                );
            }
            None => {
                readiness.set_ready(true);
                self.has_made_ready = true;
            }
        }
        Ok(())
    }

    fn publish(&self) {
        self.shared.state.modify(|state| {
            state.failure = None;
            state.waiting_keys = self.backlog.len();
            state.compared = self.progress.comparison.as_ref().map(|comparison| comparison.compared);
            state.is_complete = false;
            state.start_progress_at = state.start_progress_at.map(|_| Instant::now());
            if let Some((request, time)) = self.caught_up() {
                assert!(self.progress.is_built, "a new file has a gap, which requires a comparison");
                state.is_built = true;
                state.is_complete = true;
                for (source, answered) in state.answered.iter_mut().enumerate() {
                    let latest = if self.lacks_changes_of(source) { request } else { self.backlog.filled };
                    *answered = latest.max(*answered);
                }
                state.fresh_at = Some(time);
                state.start_progress_at = None;
            }
        });
    }

    async fn pause(&self, has_changed: bool) {
        if self.backlog.has_work() || self.comparison_due <= Instant::now() {
            return yield_now().await;
        }
        let has_changes = has_changed || self.backlog.len() > 0;
        let is_busy = has_changes || self.is_scrubbing || self.shared.has_watches.load(SeqCst);
        let end =
            self.comparison_due.min(Instant::now() + if is_busy { BUSY_INTERVAL } else { IDLE_INTERVAL });
        let until_requested = async {
            while self.fresh.is_some() && !self.shared.awaits_source(|_| true) {
                self.shared.wake.notified().await;
            }
        };
        // Both outcomes end the pause.
        let _ = timeout_at(end, until_requested).await;
    }

    async fn with_file<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut MirrorFile) -> T + Send + 'static,
    ) -> T {
        let file = self.file.clone();
        self.place.run(move || work(&mut file.lock())).await
    }
}

fn report(shared: &Shared, failure: String) {
    warn_limited(&shared.definition.name, "the mirror cannot follow its store; retrying", &failure);
    shared.state.modify(|state| state.failure = Some(failure));
}

fn scrub_interval(file_bytes: u64) -> Duration {
    Duration::from_secs(file_bytes / SCRUBBED_BYTES_PER_SECOND).clamp(SCRUB_INTERVAL_MIN, SCRUB_INTERVAL_MAX)
}

fn bytes_of(range: &FollowedRange) -> usize {
    range.values.iter().map(|value| value.key.len() + value.bytes().len()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn u90_scrubs_rewrite_at_most_180_megabytes_or_one_file_an_hour() {
        for bytes in [100_000, 1 << 20, 54 << 20, 179_000_000, 5 << 30] {
            let interval = scrub_interval(bytes).as_secs();
            assert!(interval <= 3_600 && bytes * 3_600 / interval <= bytes.max(190_000_000), "{bytes}");
        }
    }
}
