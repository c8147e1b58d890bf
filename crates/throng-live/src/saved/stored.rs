//! Saved states in a store, format version 1.
//!
//! | space | key | value |
//! |---|---|---|
//! | `throng-live.states` | `view 0 expiry` | the version as one byte, and the view's record |
//! | `throng-live.expiry` | `expiry view` | empty |
//!
//! `expiry` is microseconds since 1970, in eight big-endian bytes. Because it is part of a state's key, a
//! save needs no read, and an eviction or a sweep cannot remove a later state of the same view. If two nodes
//! have saved a view, the later commit counts, whatever their clocks say.
//!
//! The spaces have no feed, so they are not taken for shared tables, and they stay in the home of a sharded
//! store.

use std::{
    sync::{Arc, LazyLock, Weak},
    time::Duration,
};

use parking_lot::Mutex;
use throng_durable::{Entry, KeyRange, Space, Store, StoreError, Transaction};
use tokio::time::sleep;
use xxhash_rust::xxh3::xxh3_64;

use super::{Budget, SaveError, Saved, Time, Visitor, now, report_evictions};

pub(super) static STATES: LazyLock<Space> = LazyLock::new(|| Space::new("throng-live.states"));
pub(super) static EXPIRY: LazyLock<Space> = LazyLock::new(|| Space::new("throng-live.expiry"));

const VERSION: u8 = 1;
const SCAN_ENTRIES_MAX: usize = 500;
/// Each grows by up to half. Together they stay below the timeout of a save.
const RETRY_DELAYS_MS: [u64; 3] = [200, 600, 1_400];
const SWEEP_INTERVAL_MIN: Duration = Duration::from_secs(1);
const SWEEP_INTERVAL_MAX: Duration = Duration::from_secs(600);

#[derive(Debug)]
pub(super) struct StoredStates {
    store: Store,
    budget: Mutex<Budget<()>>,
}

impl StoredStates {
    /// Also starts the sweeps, which end after the value is dropped.
    pub(super) fn start(store: &Store, max_age: Duration, bytes_max: usize) -> Arc<StoredStates> {
        let budget = Mutex::new(Budget::new(bytes_max));
        let states = Arc::new(StoredStates { store: store.clone(), budget });
        let interval = max_age.clamp(SWEEP_INTERVAL_MIN, SWEEP_INTERVAL_MAX);
        // Nodes that start together sweep at different times, so that they do not remove the same entries.
        let phase = xxh3_64(store.node().name().as_bytes()) % 1_000;
        let first_delay = interval * phase as u32 / 1_000;
        tokio::spawn(sweep_periodically(Arc::downgrade(&states), first_delay, interval));
        states
    }

    pub(super) async fn put(
        &self,
        view: &str,
        visitor: Visitor,
        expires: Time,
        bytes: &[u8],
    ) -> Result<(), SaveError> {
        let displaced = self.budget.lock().add(Saved::new(view, visitor, expires, bytes.len(), ()));
        let mut transaction = Transaction::new()
            .put(&STATES, state_key(view.as_bytes(), expires), [&[VERSION], bytes].concat())
            .put(&EXPIRY, expiry_key(view.as_bytes(), expires), []);
        for state in displaced.iter().filter(|state| (&*state.view, state.expires) != (view, expires)) {
            transaction = with_removal(transaction, state.view.as_bytes(), state.expires);
        }
        if let Err(error) = self.commit_with_retries(view, transaction).await {
            let mut budget = self.budget.lock();
            budget.remove(view);
            for state in displaced {
                budget.add(state);
            }
            return Err(error.into());
        }
        report_evictions(&displaced, view);
        Ok(())
    }

    pub(super) async fn get(&self, view: &str, now: Time) -> Result<Option<Vec<u8>>, SaveError> {
        self.budget.lock().touch(view);
        let latest = self.entries_of(view).await?.into_iter().max_by_key(|entry| entry.revision);
        let Some(entry) = latest.filter(|entry| expiry_of(entry) > now) else { return Ok(None) };
        match entry.value.split_first() {
            Some((&VERSION, record)) => Ok(Some(record.to_vec())),
            _ => Err(SaveError::UnknownFormat),
        }
    }

    pub(super) async fn remove(&self, view: &str) -> Result<(), SaveError> {
        let mut transaction = Transaction::new();
        for entry in self.entries_of(view).await? {
            transaction = with_removal(transaction, view.as_bytes(), expiry_of(&entry));
        }
        if !transaction.writes.is_empty() {
            self.store.commit(transaction).await?;
            self.budget.lock().remove(view);
        }
        Ok(())
    }

    /// All views of a stopping node save together, and no client repeats a save that is refused.
    async fn commit_with_retries(&self, view: &str, transaction: Transaction) -> Result<(), StoreError> {
        for delay_ms in RETRY_DELAYS_MS {
            match self.store.commit(transaction.clone()).await {
                Err(StoreError::Overloaded) => {}
                result => return result.map(drop),
            }
            let jitter_ms = xxh3_64(view.as_bytes()) % (delay_ms / 2);
            sleep(Duration::from_millis(delay_ms + jitter_ms)).await;
        }
        self.store.commit(transaction).await.map(drop)
    }

    async fn entries_of(&self, view: &str) -> Result<Vec<Entry>, StoreError> {
        let range = KeyRange::prefix([view.as_bytes(), &[0]].concat());
        self.store.scan_reverse(&STATES, range, SCAN_ENTRIES_MAX).await
    }

    /// Removes the expired states of all nodes. If there are none, it costs one read.
    async fn sweep(&self) -> Result<(), StoreError> {
        let now = now(&self.store.node().clock());
        let range = KeyRange::prefix([]).before(now.saturating_add(1).to_be_bytes());
        loop {
            let mut transaction = Transaction::new();
            for entry in self.store.scan(&EXPIRY, range.clone(), SCAN_ENTRIES_MAX).await? {
                if let Some((expires, view)) = entry.key.split_first_chunk() {
                    transaction = with_removal(transaction, view, Time::from_be_bytes(*expires));
                }
            }
            if transaction.writes.is_empty() {
                self.budget.lock().expire(now);
                return Ok(());
            }
            self.store.commit(transaction).await?;
        }
    }
}

async fn sweep_periodically(states: Weak<StoredStates>, first_delay: Duration, interval: Duration) {
    sleep(first_delay).await;
    while let Some(states) = states.upgrade() {
        // The store reports its own failures, and the next sweep finds the same entries.
        if let Err(error) = states.sweep().await {
            tracing::debug!(%error, "expired states of live views were not removed");
        }
        drop(states);
        sleep(interval).await;
    }
}

fn with_removal(transaction: Transaction, view: &[u8], expires: Time) -> Transaction {
    transaction.remove(&STATES, state_key(view, expires)).remove(&EXPIRY, expiry_key(view, expires))
}

fn state_key(view: &[u8], expires: Time) -> Vec<u8> {
    [view, &[0], &expires.to_be_bytes()].concat()
}

fn expiry_key(view: &[u8], expires: Time) -> Vec<u8> {
    [&expires.to_be_bytes(), view].concat()
}

fn expiry_of(state: &Entry) -> Time {
    state.key.last_chunk().copied().map_or(0, Time::from_be_bytes)
}
