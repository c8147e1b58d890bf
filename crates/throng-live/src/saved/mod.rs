//! Keeps the saved states of views until their next mount (LV8).
//!
//! Any visitor can cause a saved state, so the states of each node have a budget. Beyond it the node removes
//! its oldest states, and does not refuse new states: a page that reconnects needs its state within seconds.
//! A visitor who exceeds a share of the budget loses own states first.
//! A view is named `page:id`. Each page has only a few states, so that its joins do not evict other pages.

mod budget;
#[cfg(feature = "durable")]
mod stored;
#[cfg(test)]
mod tests;

use std::time::{Duration, UNIX_EPOCH};

use parking_lot::Mutex;
use throng_runtime::{__private::warn_limited, Node, NodeClock};

use self::budget::{Budget, Saved, page_of};
use crate::visitor::Visitor;

/// A state of 256 KiB, and room for the other fields of its record.
const RECORD_BYTES_MAX: usize = 257 << 10;
const NODE_BYTES_MAX: usize = 64 << 20;

/// Microseconds since 1970.
type Time = u64;

#[derive(Debug)]
pub(crate) struct SavedStates {
    clock: NodeClock,
    max_age: Duration,
    storage: Storage,
}

#[derive(Debug)]
enum Storage {
    /// Each save and each read removes the expired states.
    Memory(Mutex<Budget<Vec<u8>>>),
    #[cfg(feature = "durable")]
    Store(std::sync::Arc<stored::StoredStates>),
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum SaveError {
    #[error("the state has {0} bytes, and the limit is 256 KiB; keep less of the view")]
    TooLarge(usize),
    #[cfg(feature = "durable")]
    #[error("the saved state has an unknown format; a later version of Throng may have written it")]
    UnknownFormat,
    #[cfg(feature = "durable")]
    #[error(transparent)]
    Store(#[from] throng_durable::StoreError),
}

impl SavedStates {
    pub(crate) fn in_memory(node: &Node, max_age: Duration) -> SavedStates {
        let storage = Storage::Memory(Mutex::new(Budget::new(NODE_BYTES_MAX)));
        SavedStates { clock: node.clock(), max_age, storage }
    }

    #[cfg(feature = "durable")]
    pub(crate) fn in_store(node: &Node, store: &throng_durable::Store, max_age: Duration) -> SavedStates {
        let storage = Storage::Store(stored::StoredStates::start(store, max_age, NODE_BYTES_MAX));
        SavedStates { clock: node.clock(), max_age, storage }
    }

    /// Saves the state of a view. After its first poll, dropping the future cancels only the retries.
    pub(crate) async fn put(
        &self,
        view: &str,
        visitor: Visitor,
        mut bytes: Vec<u8>,
    ) -> Result<(), SaveError> {
        if bytes.len() > RECORD_BYTES_MAX {
            return Err(SaveError::TooLarge(bytes.len()));
        }
        let now = now(&self.clock);
        let expires = now.saturating_add(microseconds(self.max_age));
        match &self.storage {
            Storage::Memory(budget) => {
                bytes.shrink_to_fit();
                let mut budget = budget.lock();
                budget.expire(now);
                let displaced = budget.add(Saved::new(view, visitor, expires, bytes.len(), bytes));
                drop(budget);
                report_evictions(&displaced, view);
                Ok(())
            }
            #[cfg(feature = "durable")]
            Storage::Store(states) => states.put(view, visitor, expires, &bytes).await,
        }
    }

    pub(crate) async fn get(&self, view: &str) -> Result<Option<Vec<u8>>, SaveError> {
        let now = now(&self.clock);
        match &self.storage {
            Storage::Memory(budget) => {
                let mut budget = budget.lock();
                budget.expire(now);
                budget.touch(view);
                Ok(budget.get(view).cloned())
            }
            #[cfg(feature = "durable")]
            Storage::Store(states) => states.get(view, now).await,
        }
    }

    pub(crate) async fn remove(&self, view: &str) -> Result<(), SaveError> {
        match &self.storage {
            Storage::Memory(budget) => {
                budget.lock().remove(view);
                Ok(())
            }
            #[cfg(feature = "durable")]
            Storage::Store(states) => states.remove(view).await,
        }
    }
}

fn report_evictions<V>(displaced: &[Saved<V>], saved_view: &str) {
    if displaced.iter().any(|state| page_of(&state.view) != page_of(saved_view)) {
        let detail =
            "the node's 64 MiB or a visitor's share is full; keep less, or lower `saved_state_max_age`";
        warn_limited("live views", "the oldest saved states were removed", &detail);
    }
}

fn now(clock: &NodeClock) -> Time {
    microseconds(clock.system_time().duration_since(UNIX_EPOCH).unwrap_or_default())
}

fn microseconds(duration: Duration) -> u64 {
    duration.as_micros().try_into().unwrap_or(u64::MAX)
}
