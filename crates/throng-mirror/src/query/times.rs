//! How long each query has taken.

use std::{cmp::Reverse, collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;

const TIMED_QUERIES_MAX: usize = 256;

#[derive(Default)]
pub(crate) struct QueryTimes(Mutex<BTreeMap<Arc<str>, Times>>);

#[derive(Clone, Copy, Default)]
pub(crate) struct Times {
    pub(crate) runs: u64,
    pub(crate) total: Duration,
    pub(crate) longest: Duration,
    pub(crate) scanned: u64,
}

impl QueryTimes {
    pub(super) fn record(&self, sql: &Arc<str>, time: Duration, scanned: u64) {
        let mut all = self.0.lock();
        let times = all.entry(sql.clone()).or_default();
        *times = Times {
            runs: times.runs + 1,
            total: times.total + time,
            longest: times.longest.max(time),
            scanned,
        };
        if all.len() > TIMED_QUERIES_MAX
            && let Some(fastest) =
                all.iter().min_by_key(|(_, times)| times.longest).map(|(sql, _)| sql.clone())
        {
            all.remove(&fastest);
        }
    }

    pub(crate) fn slowest_first(&self) -> Vec<(Arc<str>, Times)> {
        let mut all = Vec::from_iter(self.0.lock().clone());
        all.sort_by_key(|(_, times)| Reverse(times.longest));
        all
    }
}
