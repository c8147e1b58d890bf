//! The callers of one measurement.

use std::{
    ops::Bound::{Excluded, Included},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, UNIX_EPOCH},
};

use serde::{Deserialize, Serialize};
use throng_durable::{Durable, KeyRange, Space, Store};
use tokio::time::{Instant, sleep, sleep_until};

use super::{
    BUSY,
    fill::FIRST_KEY,
    queries::orders::{Client, NAME, Operation, Order},
};
use crate::durable::{
    CALLERS, Failure,
    callers::{self, Caller},
};

/// A host sweeps at its start and then once a minute, so a reply stays until the next measurement.
pub(super) const REPLY_TIME: Duration = Duration::from_secs(1);
/// The first sweep of a host has begun less than this time before its callers.
const SWEEP_MARGIN: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Load {
    pub(super) operation: Operation,
    pub(super) keys: u64,
    /// They are spread evenly over all keys. If there is one for each caller, each caller keeps its key.
    pub(super) busy_keys: u64,
    pub(super) time: Duration,
    /// Without a rate, each caller calls again at once.
    pub(super) per_second: Option<f64>,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Tally {
    pub(super) calls: u64,
    pub(super) per_second: f64,
    /// The seconds of the longest call.
    pub(super) longest: f64,
    /// It is known after the stop.
    pub(super) bytes_per_call: f64,
}

#[derive(Clone)]
struct LoadCaller {
    load: Load,
    index: u64,
    orders: Durable<Order<true>>,
    began: Instant,
    longest_micros: Arc<AtomicU64>,
}

impl Load {
    /// The time includes the wait for the sweeper, if that ends after the calls.
    pub(super) async fn run(self, store: &Store, orders: &Durable<Order<true>>) -> Result<Tally, Failure> {
        let expired = expired_before(UNIX_EPOCH.elapsed()? - SWEEP_MARGIN);
        let began = Instant::now();
        let first = LoadCaller {
            load: self,
            index: 0,
            orders: orders.clone(),
            began,
            longest_micros: Arc::default(),
        };
        let all = Vec::from_iter((0..BUSY).map(|index| LoadCaller { index, ..first.clone() }));
        let mut calls = [0; CALLERS];
        callers::run_for(store.node(), &all, &mut calls, self.time).await?;
        while !store.scan_reverse(&Space::new("throng.expiry"), expired.clone(), 1).await?.is_empty() {
            sleep(Duration::from_millis(100)).await;
        }
        let calls = calls.iter().sum();
        Ok(Tally {
            calls,
            per_second: calls as f64 / began.elapsed().as_secs_f64(),
            longest: first.longest_micros.load(Relaxed) as f64 / 1e6,
            bytes_per_call: 0.0,
        })
    }

    pub(super) fn key_step(self) -> u64 {
        self.keys / self.busy_keys
    }
}

/// An entry at the time 0 always stays.
fn expired_before(time: Duration) -> KeyRange {
    let key = |micros: u64| [NAME.as_bytes(), &[0], &micros.to_be_bytes()].concat();
    KeyRange { start: Included(key(1)), end: Excluded(key(time.as_micros() as u64)) }
}

impl Caller for LoadCaller {
    async fn call(&self, number: u64) -> Result<(), Failure> {
        let Load { operation, busy_keys, per_second, .. } = self.load;
        if let Some(rate) = per_second {
            let due = (number * BUSY + self.index) as f64 / rate;
            sleep_until(self.began + Duration::from_secs_f64(due)).await;
        }
        let choice = if busy_keys == BUSY { self.index } else { rand::random_range(0..busy_keys) };
        let key = FIRST_KEY + choice * self.load.key_step();
        let sent = Instant::now();
        Client { orders: self.orders.clone(), key, operation }.call(number).await?;
        self.longest_micros.fetch_max(sent.elapsed().as_micros() as u64, Relaxed);
        Ok(())
    }
}
