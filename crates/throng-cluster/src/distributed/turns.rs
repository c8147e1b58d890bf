//! `Turns`: the order of the transfers to each node.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;

/// For each node, the order in which transfers get room in its queue.
#[derive(Default)]
pub(super) struct Turns(Mutex<BTreeMap<Arc<str>, Arc<tokio::sync::Mutex<()>>>>);

impl Turns {
    pub(super) async fn take(&self, node: &Arc<str>) -> OwnedMutexGuard<()> {
        let turn = self.0.lock().entry(node.clone()).or_default().clone();
        turn.lock_owned().await
    }

    pub(super) fn remove_unused(&self) {
        self.0.lock().retain(|_, turn| Arc::strong_count(turn) > 1);
    }
}
