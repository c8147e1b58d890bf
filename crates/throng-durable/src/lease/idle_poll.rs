//! Skips most polls of rarely written data while all leases are idle. Hints are known to arrive then.

use std::time::Duration;

use futures_util::FutureExt;
use tokio::time::Instant;

use super::are_leases_idle;
use crate::store::{Hints, Space, Store};

/// The longest delay after a lost hint.
const PAUSE: Duration = Duration::from_secs(10);

/// The polls of one reader for one `Durable`'s entries in a space.
pub(crate) struct IdlePoll {
    hint: String,
    /// The hints since the last poll, and its time. They are missing unless the leases were idle then.
    last: Option<(Hints, Instant)>,
}

impl IdlePoll {
    pub(crate) fn new(space: &Space, name: &str) -> IdlePoll {
        IdlePoll { hint: hint_of(space, name), last: None }
    }

    /// Makes the next poll of each reader due. Call it after a commit.
    pub(crate) fn announce(store: &Store, space: &Space, name: &str) {
        if store.backend().heartbeat_interval().is_some() {
            store.hint(&hint_of(space, name));
        }
    }

    /// Returns whether to read now.
    pub(crate) fn begin(&mut self, store: &Store) -> bool {
        let is_idle = are_leases_idle(store);
        if is_idle
            && let Some((hints, polled_at)) = &mut self.last
            && polled_at.elapsed() < PAUSE
            && hints.next().now_or_never().is_none()
        {
            return false;
        }
        self.last = is_idle.then(|| (store.hints(&self.hint), Instant::now()));
        true
    }

    /// Makes the next poll due.
    pub(crate) fn reset(&mut self) {
        self.last = None;
    }
}

fn hint_of(space: &Space, name: &str) -> String {
    format!("{}.{name}", space.name())
}
