//! Restarts permanent processes whose node is down, or cannot start them.
//!
//! Every node remembers the permanent processes of a failed node. The coordinator of a key restarts its
//! process at once. The other nodes try after a tick, because the coordinator may fail too, or may have
//! joined after the failure.

use std::sync::Arc;

use super::{
    failing_nodes::proven_node,
    handoff::MOVE_TIMEOUT,
    key::Key,
    namespace::Namespace,
    placement::coordinator,
    protocol::{Failure, Handoff, Request, StartKind},
    reporting::ProcessChange,
    restart::Restart,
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
        for key in orphans {
            self.relocate(key);
        }
    }

    /// Asks another node to run a permanent process whose `init` keeps failing on this one.
    pub(super) async fn restart_elsewhere(self: &Arc<Self>, key: &Key) {
        let is_persistent = self.state.read().restarts.get(key).is_some_and(Restart::is_persistent);
        let other = || proven_node(&self.placement(), key, self.candidates(), self.node());
        let Some(other) = is_persistent.then(other).flatten() else { return };
        let handoff = Handoff { key: key.clone(), state: None, is_permanent: true, is_move: true };
        if self.ask(&other, Request::Handoff(handoff), MOVE_TIMEOUT).await.is_err() {
            return;
        }
        if self.state.read().table.was_stopped(key) {
            // The stop may have reached that node before the handoff. It fails only if the node is gone.
            let _ = self.ask(&other, Request::Stop { key: key.clone() }, MOVE_TIMEOUT).await;
        }
        // The own entry loses against the new process, and is removed as a duplicate.
        self.report(key, ProcessChange::Relocated);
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
                    "failed to restart a permanent distributed process after its node went down; retrying",
                ),
                // The entry of the new process ends the orphan, when it has arrived.
                Ok(()) => {}
            }
        });
    }
}
