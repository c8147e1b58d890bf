//! When a mirror is compared with its store, and the reads of a comparison (U84).

use std::time::Duration;

use throng_durable::{__private::FollowedRange, StoreError};
use throng_runtime::__private::warn_limited;
use tokio::time::Instant;

use super::{BATCH_BYTES_MAX, Failure, Follower, bytes_of};
use crate::{
    builder::Definition,
    file::{Comparison, ComparisonKind},
};

const INTERVAL: Duration = Duration::from_hours(24);
/// Any start may have changed a row function. This many states and items take a second or two.
const AWAITED_AFTER_START: u64 = 100_000;
/// An awaited comparison writes this many pages at once, because each commit rewrites much of each index.
const PAGES_PER_COMMIT: usize = 20;
/// Other comparisons pause for this multiple of the time of their last step.
const PAUSE_PER_STEP_TIME: u32 = 4;

impl Comparison {
    /// Whether fresh queries wait for it.
    pub(super) fn is_awaited(&self) -> bool {
        match self.kind {
            ComparisonKind::Required => true,
            ComparisonKind::AfterStart => self.compared < AWAITED_AFTER_START,
            ComparisonKind::Routine => false,
        }
    }
}

impl Follower<'_> {
    pub(super) fn begin_comparison(&mut self, kind: ComparisonKind) {
        let cursors = vec![Some(Vec::new()); self.shared.definition.sources.len()];
        self.progress.comparison = Some(Comparison { kind, cursors, compared: 0 });
        self.comparison_due = Instant::now();
        self.has_resumed = false;
    }

    pub(super) fn require_comparison(&mut self, reason: &str) {
        let mirror = &*self.shared.definition.name;
        if self.progress.is_built {
            tracing::info!(mirror, reason, "comparing the mirror with the store; queries wait for that");
        } else {
            tracing::info!(mirror, "building the mirror; queries wait for that");
        }
        self.progress.has_missed_erasures |= self.shared.state.borrow().summary.rows > 0;
        self.begin_comparison(ComparisonKind::Required);
        self.shared.state.modify(|state| state.is_complete = false);
    }

    pub(super) fn comparison_kind(&self) -> Option<ComparisonKind> {
        self.progress.comparison.as_ref().map(|comparison| comparison.kind)
    }

    /// Compares the next pages, if that is due.
    pub(super) async fn compare(&mut self) -> Result<(), Failure> {
        let began = Instant::now();
        if began < self.comparison_due {
            return Ok(());
        }
        let Some(mut comparison) = self.progress.comparison.clone() else {
            self.begin_comparison(ComparisonKind::Routine);
            return Ok(());
        };
        let ranges = read_pages(&self.shared.definition, &mut comparison).await?;
        let is_awaited = comparison.is_awaited();
        let has_ended = comparison.cursors.iter().all(Option::is_none);
        let compared = comparison.compared;
        self.progress.comparison = Some(comparison);
        self.write(ranges).await?;
        if has_ended {
            tracing::info!(mirror = &*self.shared.definition.name, compared, "the mirror equals the store");
            self.end_comparison();
            return self.write(Vec::new()).await;
        }
        if !is_awaited {
            self.comparison_due = Instant::now() + PAUSE_PER_STEP_TIME * began.elapsed();
        }
        Ok(())
    }

    /// A row function has given other rows for an unchanged value.
    pub(super) fn note_difference(&mut self, source: usize) {
        let Definition { name, sources, .. } = &*self.shared.definition;
        let source = &sources[source].followed;
        match self.progress.comparison.as_mut().map(|comparison| &mut comparison.kind) {
            Some(ComparisonKind::Required) => {}
            Some(kind @ ComparisonKind::AfterStart) => {
                tracing::info!(mirror = &**name, %source, "a row function has changed; queries wait for its rows");
                *kind = ComparisonKind::Required;
            }
            _ => warn_limited(
                name,
                "a row function of the mirror is not pure; it must not use a clock, or the order of a \
                 `HashSet`",
                source,
            ),
        }
    }

    fn end_comparison(&mut self) {
        if std::mem::take(&mut self.progress.has_missed_erasures) {
            self.note_erasure();
        }
        self.progress.comparison = None;
        self.progress.is_built = true;
        self.comparison_due = Instant::now() + INTERVAL;
        // Another program may have written the first part.
        if self.has_resumed {
            self.begin_comparison(ComparisonKind::AfterStart);
        }
    }
}

/// Reads from all sources in turn, so the first step tries each row function.
async fn read_pages(
    definition: &Definition,
    comparison: &mut Comparison,
) -> Result<Vec<(usize, FollowedRange)>, StoreError> {
    let mut ranges = Vec::new();
    let mut bytes = 0;
    loop {
        for (index, cursor) in comparison.cursors.iter_mut().enumerate() {
            let Some(after) = cursor else { continue };
            let (range, next) = definition.sources[index].followed.scan(after).await?;
            *cursor = next;
            comparison.compared += range.values.len() as u64;
            bytes += bytes_of(&range);
            ranges.push((index, range));
        }
        let has_room = comparison.is_awaited() && ranges.len() < PAGES_PER_COMMIT && bytes < BATCH_BYTES_MAX;
        if !has_room || comparison.cursors.iter().all(Option::is_none) {
            return Ok(ranges);
        }
    }
}
