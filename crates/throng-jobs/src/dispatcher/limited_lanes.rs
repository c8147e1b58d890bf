//! Remembers runs of neighbouring lanes whose keys have used up their rates. Pure.
//!
//! Very many keys can wait for their rates. A round passes a whole run in one step, and none of its lanes has
//! to stay in memory.

use std::{
    collections::BTreeMap,
    ops::Bound::{Included, Unbounded},
};

use crate::format::Timestamp;

/// The most lanes in a run. When any lane of a run may go on, all its lanes are examined again.
const RUN_LANES_MAX: usize = 256;

/// By the first positions of the runs, which do not overlap.
#[derive(Default)]
pub(super) struct LimitedLanes(BTreeMap<Vec<u8>, Run>);

pub(super) struct Run {
    /// The first position after it.
    pub(super) end: Vec<u8>,
    /// The earliest time at which one of its lanes may go on.
    pub(super) until: Timestamp,
    /// When the run's latest lane was examined. The run is discarded if the clock goes back before this time.
    since: Timestamp,
    lanes: usize,
}

impl LimitedLanes {
    /// Removes the run that has this position, and returns it if it still holds.
    pub(super) fn take(&mut self, position: &[u8], now: Timestamp) -> Option<Run> {
        let (start, run) = self.0.range::<[u8], _>((Unbounded, Included(position))).next_back()?;
        let start = (position < &run.end[..]).then(|| start.clone())?;
        self.0.remove(&start).filter(|run| (run.since..run.until).contains(&now))
    }

    /// Notes that the run has all lanes from `start` to its end.
    pub(super) fn add(&mut self, start: Vec<u8>, run: Run) {
        self.0.extract_if(start.clone()..run.end.clone(), |_, _| true).for_each(drop);
        if let Some((_, before)) = self.0.range_mut(..start.clone()).next_back()
            && before.end >= start
        {
            if before.lanes + run.lanes <= RUN_LANES_MAX {
                before.end = run.end;
                before.until = before.until.min(run.until);
                before.since = before.since.max(run.since);
                before.lanes += run.lanes;
                return;
            }
            before.end.clone_from(&start);
        }
        self.0.insert(start, run);
    }
}

impl Run {
    pub(super) fn of_lane(end: Vec<u8>, since: Timestamp, until: Timestamp) -> Run {
        Run { end, until, since, lanes: 1 }
    }
}
