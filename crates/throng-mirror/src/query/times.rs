//! How long each query has taken.

use std::{cmp::Reverse, collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;

const TIMED_QUERIES_MAX: usize = 256;
const QUICK_RUN_MAX: Duration = Duration::from_micros(500);
/// A query that often waits for the disk does not reach this number.
const QUICK_RUNS_MIN: u64 = 16;

#[derive(Default)]
pub(crate) struct QueryTimes(Mutex<BTreeMap<Arc<str>, Times>>);

#[derive(Clone, Copy, Default)]
pub(crate) struct Times {
    pub(crate) runs: u64,
    pub(crate) total: Duration,
    pub(crate) longest: Duration,
    pub(crate) scanned: u64,
    /// The runs since the last slow run.
    quick_runs: u64,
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
            quick_runs: if time <= QUICK_RUN_MAX { times.quick_runs + 1 } else { 0 },
        };
        if all.len() > TIMED_QUERIES_MAX
            && let Some(fastest) =
                all.iter().min_by_key(|(_, times)| times.longest).map(|(sql, _)| sql.clone())
        {
            all.remove(&fastest);
        }
    }

    /// Whether all recent runs of this query were quick.
    pub(super) fn is_quick(&self, sql: &str) -> bool {
        self.0.lock().get(sql).is_some_and(|times| times.quick_runs >= QUICK_RUNS_MIN)
    }

    pub(crate) fn slowest_first(&self) -> Vec<(Arc<str>, Times)> {
        let mut all = Vec::from_iter(self.0.lock().clone());
        all.sort_by_key(|(_, times)| Reverse(times.longest));
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn u87_one_slow_run_sends_the_next_runs_of_a_query_to_threads() {
        let times = QueryTimes::default();
        let sql = Arc::from("SELECT 1");
        for _ in 0..2 {
            for _ in 0..QUICK_RUNS_MIN {
                assert!(!times.is_quick(&sql));
                times.record(&sql, QUICK_RUN_MAX, 0);
            }
            assert!(times.is_quick(&sql) && !times.is_quick("SELECT 2"));
            times.record(&sql, 2 * QUICK_RUN_MAX, 0);
        }
    }
}
