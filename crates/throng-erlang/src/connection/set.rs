//! The open connections, one for each node.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::RwLock;
use tokio::sync::Notify;

use super::{Closed, Connection};

#[derive(Default)]
pub(crate) struct Connections {
    /// `None` while the node's process is not running.
    open: RwLock<Option<BTreeMap<String, Arc<Connection>>>>,
    added: Notify,
}

impl Connections {
    /// Accepts connections from now on. Returns false if it does so already.
    pub(crate) fn start(&self) -> bool {
        let mut open = self.open.write();
        open.is_none() && open.replace(BTreeMap::new()).is_none()
    }

    pub(crate) fn stop(&self) {
        let open = self.open.write().take();
        open.iter()
            .flat_map(BTreeMap::values)
            .for_each(|connection| connection.outbox.close(Closed::Stopped));
    }

    /// Adds a connection, and closes an earlier connection to its node. Returns false after a stop.
    pub(super) fn add(&self, connection: &Arc<Connection>) -> bool {
        let Some(open) = &mut *self.open.write() else { return false };
        if let Some(earlier) = open.insert(connection.node.to_string(), connection.clone()) {
            earlier.outbox.close(Closed::Replaced);
        }
        self.added.notify_waiters();
        true
    }

    pub(super) fn remove(&self, connection: &Arc<Connection>) {
        if let Some(open) = &mut *self.open.write() {
            open.retain(|_, other| !Arc::ptr_eq(other, connection));
        }
    }

    pub(crate) fn is_running(&self) -> bool {
        self.open.read().is_some()
    }

    pub(crate) fn to(&self, node: &str) -> Option<Arc<Connection>> {
        self.open.read().as_ref()?.get(node).cloned()
    }

    pub(crate) fn all(&self) -> Vec<Arc<Connection>> {
        self.open.read().iter().flat_map(BTreeMap::values).cloned().collect()
    }

    /// Returns the connections to other nodes.
    pub(crate) fn of_peers(&self) -> Vec<Arc<Connection>> {
        self.all().into_iter().filter(|connection| !connection.is_loopback).collect()
    }

    pub(crate) async fn wait_for(&self, node: &str) {
        loop {
            let added = self.added.notified();
            if self.to(node).is_some() {
                return;
            }
            added.await;
        }
    }
}
