//! `Shared`: the nodes, outboxes and pending calls that the processes of a cluster share.

use std::{
    collections::{BTreeMap, HashMap},
    fmt,
    net::SocketAddr,
    sync::{Arc, Weak, atomic::AtomicUsize},
    time::{SystemTime, UNIX_EPOCH},
};

use parking_lot::{Mutex, RwLock};
use throng_pubsub::Receiver;
use throng_runtime::{GenServer, Node, Pid, ProcessId};

use crate::{
    certificates::Identity,
    cluster_process::ClusterProcess,
    discovery::Discovery,
    link::{frame::SIGNAL, network::Network, outbox::Outbox},
    nodes::{ClusterNode, Nodes, Up},
    options::ClusterOptions,
    remote::{GlobalProcessId, MonitoringNodes, PendingCalls, Proxies, Servers, Signal},
    warning_limit::WarningLimit,
};

/// What the processes of a cluster share.
pub(crate) struct Shared {
    pub(crate) node: Arc<str>,
    /// When this node was created, in microseconds. Unlike the incarnation, it stays the same when the node joins again.
    pub(crate) creation: u64,
    pub(crate) options: ClusterOptions,
    pub(crate) network: Network,
    pub(crate) discovery: Discovery,
    pub(crate) nodes: Nodes,
    pub(crate) calls: Arc<PendingCalls>,
    pub(crate) servers: Servers,
    pub(crate) proxies: Proxies,
    pub(crate) monitoring_nodes: Arc<MonitoringNodes>,
    pub(crate) runtime: Node,
    pub(crate) warnings: WarningLimit,
    /// Where the node accepts connections, once it does.
    pub(crate) address: Mutex<Option<SocketAddr>>,
    /// Messages of other nodes that wait for the cluster's process.
    pub(crate) waiting: AtomicUsize,
    /// Bytes of sends from other nodes that wait for room, by receiver.
    pub(crate) waiting_send_bytes: Mutex<HashMap<ProcessId, usize>>,
    pub(crate) process: Mutex<Option<Pid<ClusterProcess>>>,
    pub(crate) identity: RwLock<Identity>,
    pub(crate) outboxes: RwLock<BTreeMap<String, Arc<Outbox>>>,
    pub(crate) receiver: RwLock<Option<Weak<dyn Receiver>>>,
}

/// A number that grows with each start of a node.
pub(crate) fn now_in_microseconds() -> u64 {
    #[cfg(all(test, feature = "simulation"))]
    if crate::remote::tests::restart::ARE_STARTS_EQUAL.get() {
        return 1;
    }
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(now.as_micros()).unwrap_or(u64::MAX)
}

impl Shared {
    pub(crate) fn new(
        node: &Node,
        identity: Identity,
        network: Network,
        discovery: Discovery,
        options: ClusterOptions,
    ) -> Shared {
        let creation = now_in_microseconds();
        Shared {
            node: node.name().into(),
            creation,
            options,
            network,
            discovery,
            nodes: Nodes::default(),
            calls: Arc::new(PendingCalls::new(creation)),
            servers: Servers::default(),
            proxies: Proxies::default(),
            monitoring_nodes: Arc::new(MonitoringNodes::new(creation)),
            runtime: node.clone(),
            warnings: WarningLimit::default(),
            address: Mutex::default(),
            waiting: AtomicUsize::new(0),
            waiting_send_bytes: Mutex::default(),
            process: Mutex::default(),
            identity: RwLock::new(identity),
            outboxes: RwLock::default(),
            receiver: RwLock::default(),
        }
    }

    /// Identifies a process of this node for others.
    pub(crate) fn global_id(&self, process: ProcessId) -> GlobalProcessId {
        GlobalProcessId { creation: self.creation, id: process.to_bits() }
    }

    /// The process of this node with this id, if it has not ended.
    pub(crate) fn local_process(&self, id: GlobalProcessId) -> Option<ProcessId> {
        let is_of_this_start = id.creation == self.creation;
        is_of_this_start.then(|| self.runtime.find_process_by_bits(id.id)).flatten()
    }

    /// The same, for a process that runs `S`.
    pub(crate) fn local_pid<S: GenServer>(&self, id: GlobalProcessId) -> Option<Pid<S>> {
        self.runtime.pid_of(self.local_process(id)?)
    }

    /// Sends a signal to a process of another node, in order with its messages.
    pub(crate) fn signal(&self, node: &str, to: GlobalProcessId, signal: &Signal) {
        if let Some(outbox) = self.existing_outbox(node) {
            outbox.send_unlimited(to.stream(), SIGNAL, &signal.encode().into());
        }
    }

    /// Fails the open calls to a node whose connection was lost, and ends its proxies.
    pub(crate) fn connection_lost(&self, node: &str) {
        if let Some(outbox) = self.existing_outbox(node) {
            outbox.wake_senders();
        }
        self.calls.connection_lost(node);
        self.proxies.connection_lost(node);
    }

    /// The other nodes that are up.
    pub(crate) fn list(&self) -> Vec<ClusterNode> {
        let describe = |(name, up): (String, Up)| {
            let queued_bytes = self.existing_outbox(&name).map_or(0, |outbox| outbox.bytes());
            ClusterNode { name, incarnation: up.incarnation, address: up.address, queued_bytes }
        };
        self.nodes.up().into_iter().map(describe).collect()
    }

    pub(crate) fn identity(&self) -> Identity {
        self.identity.read().clone()
    }

    pub(crate) fn replace_identity(&self, identity: Identity) {
        *self.identity.write() = identity;
    }

    /// The messages for a node, whether it is linked already or not.
    pub(crate) fn outbox(&self, node: &str) -> Arc<Outbox> {
        let new = || Arc::new(Outbox::new(self.options.queue_bytes_max));
        self.outboxes.write().entry(node.to_owned()).or_insert_with(new).clone()
    }

    pub(crate) fn existing_outbox(&self, node: &str) -> Option<Arc<Outbox>> {
        self.outboxes.read().get(node).cloned()
    }

    /// The messages for a node that is up and linked, or was until a moment ago.
    pub(crate) fn reachable(&self, node: &str) -> Option<Arc<Outbox>> {
        self.existing_outbox(node).filter(|outbox| self.nodes.is_up(node) && !outbox.is_cut_off())
    }

    /// The node is down: its messages are dropped.
    pub(crate) fn remove_outbox(&self, node: &str) {
        let removed = self.outboxes.write().remove(node);
        removed.into_iter().for_each(|outbox| outbox.wake_senders());
    }

    /// The node has left the cluster.
    pub(crate) fn forget_nodes(&self) {
        let nodes = self.nodes.up().into_keys();
        self.nodes.clear();
        nodes.for_each(|node| {
            self.connection_lost(&node);
            self.monitoring_nodes.node_down(&node);
        });
        self.outboxes.write().clear();
    }

    /// The number of messages that found no room since the last call.
    pub(crate) fn take_dropped(&self) -> u64 {
        self.outboxes.read().values().map(|outbox| outbox.take_dropped()).sum()
    }

    /// Exchanges presences with a node that is connected.
    pub(crate) fn node_connected(&self, node: &str) {
        let receiver = self.receiver.read().as_ref().and_then(Weak::upgrade);
        if let Some(receiver) = receiver {
            receiver.node_connected(node);
        }
    }

    /// Hides the presences of a failed node soon.
    pub(crate) fn node_failed(&self, node: &str) {
        let receiver = self.receiver.read().as_ref().and_then(Weak::upgrade);
        if let Some(receiver) = receiver {
            receiver.node_failed(node);
        }
    }

    /// Passes on a message of topics or presences.
    pub(crate) fn receive(&self, node: &str, message: &[u8]) {
        let receiver = self.receiver.read().as_ref().and_then(Weak::upgrade);
        if let Some(receiver) = receiver {
            receiver.receive(node, message);
        }
    }
}

impl fmt::Debug for Shared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cluster")
            .field("node", &self.node)
            .field("nodes", &self.nodes)
            .finish_non_exhaustive()
    }
}
