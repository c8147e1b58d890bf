//! Counts the commits of a store, for its status table and its events.

use std::time::Duration;

use parking_lot::Mutex;
use throng_runtime::{
    __private::warn_limited,
    status::{Column, Row, StatusTable},
    telemetry::events::{STORE_COMMITTED, STORE_FAILED},
};

use super::{Outcome, Shared, StoreError};

pub(super) static STORES: StatusTable<Shared, 1, 7> = StatusTable::new(
    "store",
    "Stores",
    ["store"],
    [
        Column::counter("commits", "Transactions that were written."),
        Column::counter("syncs", "Batches of transactions, each with one sync."),
        Column::counter("checks", "Transactions without writes whose conditions held."),
        Column::counter("conflicts", "Transactions whose conditions did not hold."),
        Column::counter(
            "failures",
            "Transactions that failed in the back end, or were refused as overloaded.",
        ),
        Column::gauge("waiting", "Transactions that wait for the next batch."),
        Column::seconds("delay", "How long the last batch with writes took."),
    ],
    rows,
);

pub(super) struct Statistics {
    pub(super) location: String,
    counts: Mutex<Counts>,
}

#[derive(Clone, Default)]
struct Counts {
    commits: usize,
    syncs: usize,
    checks: usize,
    conflicts: usize,
    failures: usize,
    delay: Duration,
    /// The last failure, until a batch with writes succeeds.
    failure: Option<StoreError>,
}

impl Statistics {
    pub(super) fn new(location: String) -> Statistics {
        Statistics { location, counts: Mutex::default() }
    }

    pub(super) fn record(
        &self,
        are_checks: bool,
        transactions: usize,
        delay: Duration,
        outcomes: &Result<Vec<Outcome>, StoreError>,
    ) {
        let conflicts = match outcomes {
            Ok(outcomes) => outcomes.iter().filter(|outcome| **outcome == Outcome::Conflict).count(),
            Err(error) => return self.record_failure(transactions, error),
        };
        tracing::debug!(
            target: "throng_durable::store",
            store = self.location,
            are_checks,
            transactions,
            conflicts,
            ?delay,
            "a batch is committed",
        );
        let mut counts = self.counts.lock();
        counts.conflicts += conflicts;
        if are_checks {
            counts.checks += transactions - conflicts;
            return;
        }
        counts.commits += transactions - conflicts;
        counts.syncs += 1;
        counts.delay = delay;
        counts.failure = None;
        drop(counts);
        STORE_COMMITTED.emit([delay.as_secs_f64(), transactions as f64, conflicts as f64], [&self.location]);
    }

    /// Counts a check that was in no batch.
    pub(super) fn record_check(&self, has_held: bool) {
        let mut counts = self.counts.lock();
        if has_held {
            counts.checks += 1;
        } else {
            counts.conflicts += 1;
        }
    }

    pub(super) fn record_failure(&self, transactions: usize, error: &StoreError) {
        let mut counts = self.counts.lock();
        counts.failures += transactions;
        counts.failure = Some(error.clone());
        drop(counts);
        warn_limited(&self.location, "the store failed to commit", error);
        STORE_FAILED.emit([transactions as f64], [&self.location, error]);
    }
}

fn rows(store: &Shared) -> Vec<Row<1, 7>> {
    let Counts { commits, syncs, checks, conflicts, failures, delay, failure } =
        store.statistics.counts.lock().clone();
    let waiting = store.writes.len() + store.checks.len();
    let [commits, syncs, checks, conflicts, failures, waiting] =
        [commits, syncs, checks, conflicts, failures, waiting].map(|count| count as f64);
    let values = [commits, syncs, checks, conflicts, failures, waiting, delay.as_secs_f64()];
    let row = Row::new([&store.statistics.location], values);
    vec![match failure {
        Some(failure) => row.warn(failure),
        None => row,
    }]
}
