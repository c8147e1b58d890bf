//! When a mirror is compared with its store, and the reads of a comparison (U84).

use std::{iter, mem, ops::Bound, time::Duration};

use throng_durable::{
    __private::{FollowedRange, JournalSpace},
    KeyRange, StoreError,
};
use throng_runtime::__private::warn_limited;
use tokio::time::Instant;

use super::{BATCH_BYTES_MAX, Failure, Follower, backlog::Backlog, bytes_of};
use crate::{
    definition::Definition,
    file::{Comparison, ComparisonKind, MirrorFile},
};

const INTERVAL: Duration = Duration::from_hours(24);
/// A node that is restarted each day gets a comparison too.
const FIRST_DELAY: Duration = Duration::from_hours(1);
/// A required comparison writes this many pages at once, because each commit rewrites much of each index.
const PAGES_PER_COMMIT: usize = 20;
/// Other comparisons pause for this multiple of the time of their last step.
const PAUSE_PER_STEP_TIME: u32 = 4;

impl Follower<'_> {
    /// Another program may give other rows for any value.
    pub(super) async fn compare_if_changed(&mut self) {
        let definition = &self.shared.definition;
        let versions = mem::replace(&mut self.progress.versions, definition.versions());
        let program = self.progress.program.replace(definition.program);
        // The journal of a new file has a gap.
        if versions.is_empty() {
            return;
        }
        if program != self.progress.program || versions != self.progress.versions {
            self.with_file(MirrorFile::forget_forms).await;
            let is_version = program == self.progress.program;
            self.require_comparison(if is_version {
                "a version has changed"
            } else {
                "the program has changed"
            });
        } else if self.progress.comparison.is_none() {
            self.comparison_due = Instant::now() + FIRST_DELAY;
        }
    }

    pub(super) fn begin_comparison(&mut self, kind: ComparisonKind) {
        let cursors = vec![Some(Vec::new()); self.shared.definition.sources.len()];
        self.progress.comparison = Some(Comparison { kind, cursors, compared: 0 });
        self.comparison_due = Instant::now();
        self.comparison_began = Instant::now();
    }

    pub(super) fn require_comparison(&mut self, reason: &str) {
        let mirror = &*self.shared.definition.name;
        if self.saved.0.versions.is_empty() {
            tracing::info!(mirror, "building the mirror; queries wait for that");
        } else {
            tracing::info!(mirror, reason, "comparing the mirror with the store; queries wait for that");
        }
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
        let pages = read_pages(&self.shared.definition, &mut comparison).await?;
        let ranges = self.leave_changes_to_backlog(pages).await?;
        let is_routine = comparison.kind == ComparisonKind::Routine;
        let has_ended = comparison.cursors.iter().all(Option::is_none);
        self.progress.comparison = Some(comparison);
        self.write(ranges).await?;
        if has_ended {
            self.end_comparison();
            return self.write(Vec::new()).await;
        }
        if is_routine {
            self.comparison_due = Instant::now() + PAUSE_PER_STEP_TIME * began.elapsed();
        }
        Ok(())
    }

    /// A row function has given other rows for an unchanged value.
    pub(super) fn note_difference(&self, source: usize) {
        let Definition { name, sources, .. } = &*self.shared.definition;
        if self.comparison_kind() != Some(ComparisonKind::Required) {
            let problem = "a row function of the mirror is not pure; it must not use a clock, a static \
                variable, or the order of a `HashSet`";
            warn_limited(name, problem, &sources[source].followed);
        }
    }

    /// A page may have one value of a commit whose other values the file lacks yet (U115).
    async fn leave_changes_to_backlog(
        &mut self,
        pages: Vec<(usize, FollowedRange)>,
    ) -> Result<Vec<(usize, FollowedRange)>, StoreError> {
        let definition = &self.shared.definition;
        let is_wide = |source: usize| self.progress.is_built && definition.has_wide_commits(source);
        if pages.iter().any(|(source, _)| is_wide(*source)) {
            self.backlog.read_to_end(self.shared).await?;
        }
        let mut ranges = Vec::new();
        for (source, page) in pages {
            let changed =
                if is_wide(source) { changed_keys(&self.backlog, source, &page) } else { Vec::new() };
            ranges.extend(without(page, &changed).into_iter().map(|range| (source, range)));
        }
        Ok(ranges)
    }

    fn end_comparison(&mut self) {
        let Comparison { kind, compared, .. } =
            self.progress.comparison.take().expect("a comparison has run");
        let took = format!("{:.1?}", self.comparison_began.elapsed());
        tracing::info!(mirror = &*self.shared.definition.name, compared, took, "the mirror equals the store");
        if mem::take(&mut self.progress.has_missed_erasures) {
            self.note_erasure();
        }
        // The keys that it has left to the backlog may still have wrong rows.
        if kind == ComparisonKind::Required {
            self.fresh = None;
            self.backlog.forget_ends();
        }
        self.progress.is_built = true;
        self.comparison_due = Instant::now() + INTERVAL;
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
        let has_room = ranges.len() < PAGES_PER_COMMIT && bytes < BATCH_BYTES_MAX;
        let is_required = comparison.kind == ComparisonKind::Required;
        if !is_required || !has_room || comparison.cursors.iter().all(Option::is_none) {
            return Ok(ranges);
        }
    }
}

/// The waiting keys of a source, and its generations that the page lacks because a commit has hidden them.
fn changed_keys(backlog: &Backlog, source: usize, page: &FollowedRange) -> Vec<KeyRange> {
    let (start, end) = page.half_open();
    let mut changed = Vec::new();
    for (space, key) in
        backlog.all_changes().filter(|change| change.source == source).map(|change| &change.key)
    {
        if *space != JournalSpace::Cleanup {
            if (&start..&end).contains(&key) {
                changed.push(KeyRange {
                    start: Bound::Included(key.clone()),
                    end: Bound::Included(key.clone()),
                });
            }
        } else if !page.values.iter().any(|value| value.key.starts_with(key)) {
            changed.push(KeyRange::prefix(key.clone()));
        }
    }
    changed
}

/// The parts of a page that lie outside some ranges.
fn without(page: FollowedRange, left_out: &[KeyRange]) -> Vec<FollowedRange> {
    if left_out.is_empty() {
        return vec![page];
    }
    let half_open = |keys: &KeyRange| FollowedRange { keys: keys.clone(), values: Vec::new() }.half_open();
    let mut left_out = Vec::from_iter(left_out.iter().map(half_open));
    left_out.sort();
    let (mut start, end) = page.half_open();
    left_out.push((end.clone(), end.clone()));
    let mut values = page.values.into_iter().peekable();
    let mut parts = Vec::new();
    for (hole_start, hole_end) in left_out {
        let part_end = hole_start.min(end.clone());
        if start < part_end {
            while values.next_if(|value| value.key < start).is_some() {}
            let values = Vec::from_iter(iter::from_fn(|| values.next_if(|value| value.key < part_end)));
            let keys = KeyRange { start: Bound::Included(start.clone()), end: Bound::Excluded(part_end) };
            parts.push(FollowedRange { keys, values });
        }
        start = start.max(hole_end);
    }
    parts
}
