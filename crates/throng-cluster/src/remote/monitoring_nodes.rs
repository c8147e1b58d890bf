//! The nodes that monitor processes of this node.

use std::{collections::HashMap, sync::Arc};

use parking_lot::Mutex;
use throng_runtime::{Exit, Node, OnExit, ProcessId};

use super::signal::{GlobalProcessId, Reason, Signal};
use crate::link::{frame::SIGNAL, outbox::Outbox};

/// Reports the end of each process to the nodes that monitor it.
#[derive(Debug)]
pub(crate) struct MonitoringNodes {
    creation: u64,
    nodes: Mutex<HashMap<ProcessId, Vec<MonitoringNode>>>,
}

#[derive(Debug)]
struct MonitoringNode {
    node: Arc<str>,
    outbox: Arc<Outbox>,
}

impl MonitoringNodes {
    pub(crate) fn new(creation: u64) -> MonitoringNodes {
        MonitoringNodes { creation, nodes: Mutex::default() }
    }

    /// Reports the end of a process to a node from now on. False if it has ended.
    pub(super) fn add(
        self: &Arc<Self>,
        runtime: &Node,
        process: ProcessId,
        node: &Arc<str>,
        outbox: &Arc<Outbox>,
    ) -> bool {
        let mut nodes = self.nodes.lock();
        let monitoring_nodes = nodes.entry(process).or_default();
        let is_known = |other: &MonitoringNode| other.node == *node && Arc::ptr_eq(&other.outbox, outbox);
        if monitoring_nodes.iter().any(is_known) {
            // Its end is still to be reported, even if the process is ending already and takes no more hooks.
            return true;
        }
        // The outbox differs if the node was away.
        monitoring_nodes.retain(|other| other.node != *node);
        monitoring_nodes.push(MonitoringNode { node: node.clone(), outbox: outbox.clone() });
        drop(nodes);
        // Adding it again has no effect. If the process ends now, either the hook reports it or this does.
        runtime.on_exit(process, self.clone()).is_ok() || !self.remove(process, node)
    }

    /// Returns whether the node observed the process.
    pub(super) fn remove(&self, process: ProcessId, node: &str) -> bool {
        let mut nodes = self.nodes.lock();
        let Some(monitoring_nodes) = nodes.get_mut(&process) else { return false };
        let before = monitoring_nodes.len();
        monitoring_nodes.retain(|other| &*other.node != node);
        let is_removed = monitoring_nodes.len() < before;
        if monitoring_nodes.is_empty() {
            nodes.remove(&process);
        }
        is_removed
    }

    /// Removes the monitors of a node that is down.
    pub(crate) fn node_down(&self, node: &str) {
        self.nodes.lock().retain(|_, monitoring_nodes| {
            monitoring_nodes.retain(|other| &*other.node != node);
            !monitoring_nodes.is_empty()
        });
    }

    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.nodes.lock().len()
    }
}

impl OnExit for MonitoringNodes {
    fn process_exited(&self, id: ProcessId, reason: &Exit) {
        let monitoring_nodes = self.nodes.lock().remove(&id);
        for other in monitoring_nodes.into_iter().flatten() {
            let process = GlobalProcessId { creation: self.creation, id: id.to_bits() };
            let ended = Signal::Ended { process, reason: Reason::from(reason) }.encode();
            #[cfg(all(test, feature = "simulation"))]
            if super::tests::large_messages::ARE_ENDS_UNORDERED.get() {
                other.outbox.send_unlimited(process.stream(), SIGNAL, &ended.into());
                continue;
            }
            other.outbox.send_final(SIGNAL, ended);
        }
    }

    /// After registries, so that the other node finds the name free.
    fn is_last(&self) -> bool {
        true
    }
}
