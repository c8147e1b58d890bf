//! How far the sources of a window's input have come in event time, and which are silent (V4, pure).

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    time::Duration,
};

use super::{Timestamped, WindowSpec};
use crate::{element::Heartbeat, tag::SourceId};

/// Clocks of different machines may differ by this many nanoseconds without a warning.
const SKEW_MAX: i64 = 60_000_000_000;
/// Several items in a row can move the watermark this far beyond the clock.
const AHEAD_MAX: i64 = 24 * 60 * SKEW_MAX;

/// The stages of a section share it.
pub(crate) struct SourceTimes {
    spec: WindowSpec,
    times: BTreeMap<SourceId, SourceTime>,
    quiet: BTreeMap<SourceId, Quiet>,
    merged: Option<MergedSources>,
}

/// Sources whose order was lost. They count as one.
struct MergedSources {
    id: SourceId,
    count: usize,
    silent: BTreeSet<SourceId>,
}

struct SourceTime {
    reached: i64,
    /// The time of its previous item.
    previous: i64,
    /// Whether it has had an item that was not from the future.
    knows_clock: bool,
    /// The `complete_until` of its last marker; `None` before the first marker, and after silence.
    announced: Option<i64>,
}

#[derive(Default)]
struct Quiet {
    /// By the source's own clock.
    since: Duration,
    /// Whether it has had items, or has failed, since its last heartbeat.
    was_active: bool,
}

/// What a batch has changed.
#[derive(Default)]
pub(super) struct Stamped {
    /// The times for `Reached` markers.
    pub(super) reached: BTreeMap<SourceId, i64>,
    /// The times of the items that are well ahead of the clock.
    pub(super) future: Vec<i64>,
}

impl SourceTimes {
    pub(crate) fn new(spec: WindowSpec) -> Self {
        Self { spec, times: BTreeMap::new(), quiet: BTreeMap::new(), merged: None }
    }

    /// Lets `count` sources count as one, with this id.
    pub(crate) fn merge(&mut self, id: SourceId, count: usize) {
        self.merged = Some(MergedSources { id, count, silent: BTreeSet::new() });
    }

    pub(crate) fn is_merged(&self) -> bool {
        self.merged.is_some()
    }

    pub(super) fn stamp<'a, T: 'a>(
        &mut self,
        events: impl Iterator<Item = (&'a mut Timestamped<T>, SourceId)>,
        clock: i64,
    ) -> Stamped {
        let mut stamped = Stamped::default();
        for (event, source) in events {
            (event.source, event.is_reordered) = (self.note_active(source), self.merged.is_some());
            if !self.spec.is_by_time() {
                continue;
            }
            let time = self.times.entry(event.source).or_insert(SourceTime::START);
            if time.reach(event.time, clock) || time.announced.is_none() {
                let complete_until = Some(self.spec.complete_until(time.reached));
                if mem::replace(&mut time.announced, complete_until) != complete_until {
                    stamped.reached.insert(event.source, time.reached);
                }
            }
            event.reached = time.reached;
            stamped.future.extend(Some(event.time).filter(|time| *time > clock.saturating_add(SKEW_MAX)));
        }
        stamped
    }

    /// Returns the source that the stages have to wait for again.
    pub(super) fn note_active(&mut self, source: SourceId) -> SourceId {
        self.quiet.entry(source).or_default().was_active = true;
        let Some(merged) = &mut self.merged else { return source };
        // The source of a result is unknown. Silent sources repeat their marker.
        if !merged.silent.remove(&source) && source == SourceId::MAX {
            merged.silent.clear();
        }
        merged.id
    }

    /// As [`silence`](Self::silence), once for each timeout in which no item of the source has arrived.
    pub(super) fn note_heartbeat(&mut self, beat: Heartbeat) -> Option<SourceId> {
        let quiet = self.quiet.entry(beat.source).or_default();
        if mem::take(&mut quiet.was_active) {
            quiet.since = beat.active_at;
        }
        if beat.now.saturating_sub(quiet.since) < self.spec.silence_timeout {
            return None;
        }
        quiet.since = beat.now;
        self.silence(beat.source)
    }

    /// Returns the source that the stages should take for silent.
    pub(super) fn silence(&mut self, mut source: SourceId) -> Option<SourceId> {
        if let Some(merged) = &mut self.merged {
            merged.silent.insert(source);
            source = (merged.silent.len() >= merged.count).then_some(merged.id)?;
        }
        self.times.entry(source).and_modify(|time| time.announced = None);
        Some(source)
    }
}

impl SourceTime {
    const START: Self = Self { reached: i64::MIN, previous: i64::MIN, knows_clock: false, announced: None };

    /// Notes the time of an item. True if the source has advanced by that.
    ///
    /// An item from the future counts only as far as its predecessor confirms it.
    fn reach(&mut self, time: i64, clock: i64) -> bool {
        let previous = mem::replace(&mut self.previous, time);
        let is_near = time <= clock.saturating_add(SKEW_MAX);
        self.knows_clock |= is_near;
        let confirmed = time.min(if is_near { previous.max(clock) } else { previous });
        let is_plausible = confirmed <= clock.saturating_add(AHEAD_MAX) || !self.knows_clock;
        let advances = is_plausible && confirmed > self.reached;
        if advances {
            self.reached = confirmed;
        }
        advances
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn v12_items_from_the_future_move_the_watermark_only_if_they_are_confirmed_and_plausible() {
        let (hour, year) = (60 * SKEW_MAX, 365 * AHEAD_MAX);
        // The times of items while the clock shows 100, and what the source has reached by them.
        let cases: [(&[i64], i64); 6] = [
            (&[5, 101], 100),
            (&[5, hour, 6], 6),
            (&[5, hour, 2 * hour], hour),
            (&[5, year, year, year, 6], 6),
            (&[year, 5], 5),
            (&[year, 2 * year], year),
        ];
        for (times, expected) in cases {
            let mut source = SourceTime::START;
            for time in times.iter() {
                _ = source.reach(*time, 100)
            }
            assert_eq!(source.reached, expected, "{times:?}");
        }
    }
}
