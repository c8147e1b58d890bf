//! Restarts permanent processes whose node is down.

use std::sync::Arc;

use super::{
    key::Key,
    namespace::Namespace,
    placement::coordinator,
    protocol::{Failure, StartKind},
};

impl Namespace {
    /// Restarts the orphans whose coordinator this node is.
    pub(super) fn relocate_as_coordinator(self: &Arc<Self>, orphans: Vec<Key>) {
        if orphans.is_empty() {
            return;
        }
        let candidates = self.candidates();
        let is_own = |key: &Key| {
            coordinator(key, &candidates).is_some_and(|coordinator| coordinator.node == *self.node())
        };
        orphans.into_iter().filter(is_own).for_each(|key| self.relocate(key));
    }

    /// Restarts all orphans. Their coordinators may have failed as well, or may not have known them.
    pub(super) fn relocate_all(self: &Arc<Self>) {
        if self.relocations.has_backlog() {
            return;
        }
        let orphans = self.state.read().table.orphans().clone();
        orphans.into_iter().for_each(|key| self.relocate(key));
    }

    fn relocate(self: &Arc<Self>, key: Key) {
        let namespace = self.clone();
        self.relocations.spawn(self.runtime(), key, async move |key| {
            let is_orphan =
                || namespace.registry().is_some() && namespace.state.read().table.orphans().contains(&key);
            match namespace.place_permanent(&key, StartKind::Relocated, is_orphan).await {
                // It was stopped, or its `init` chose not to start.
                Err(Failure::NoProcess) => namespace.state.write().table.remove_orphan(&key),
                Err(failure) => namespace.warn(
                    &key,
                    &failure,
                    "a permanent process could not be relocated, and is tried again",
                ),
                // The entry of the new process ends the orphan, when it has arrived.
                Ok(()) => {}
            }
        });
    }
}
