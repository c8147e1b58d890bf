//! Notifies tasks of the next change of a key.

use std::{collections::BTreeMap, time::Duration};

use parking_lot::Mutex;
use tokio::{sync::watch, time::timeout};

use super::key::Key;

/// The tasks that wait for changes of keys.
#[derive(Default)]
pub(super) struct Watchers(Mutex<BTreeMap<Key, watch::Sender<()>>>);

/// The next change of a key.
pub(super) struct NextChange(watch::Receiver<()>);

impl Watchers {
    /// Call it before looking at the key, so that no change is missed.
    pub(super) fn watch(&self, key: &Key) -> NextChange {
        NextChange(self.0.lock().entry(key.clone()).or_default().subscribe())
    }

    pub(super) fn wake(&self, key: &Key) {
        let sender = self.0.lock().remove(key);
        drop(sender);
    }

    pub(super) fn remove_unused(&self) {
        self.0.lock().retain(|_, sender| !sender.is_closed());
    }
}

impl NextChange {
    /// Returns whether it came in time.
    pub(super) async fn within(mut self, limit: Duration) -> bool {
        timeout(limit, self.0.changed()).await.is_ok()
    }
}
