//! The other nodes of a cluster, as tools show them.
//!
//! This crate knows no network: the transport that connects them lists them.

use std::{fmt, sync::Arc};

use crate::{node::Node, sync::RwLock};

/// Another node of the cluster that is up.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct OtherNode {
    /// Its name.
    pub name: String,
    /// Its network address.
    pub address: String,
    /// The bytes that wait to be sent to it.
    pub queued_bytes: usize,
}

impl OtherNode {
    /// Describes a node.
    pub fn new(name: impl Into<String>, address: impl Into<String>, queued_bytes: usize) -> OtherNode {
        OtherNode { name: name.into(), address: address.into(), queued_bytes }
    }
}

/// Lists the other nodes.
type List = Arc<dyn Fn() -> Vec<OtherNode> + Send + Sync>;

/// The list of a node that is in a cluster.
#[derive(Default)]
pub(crate) struct OtherNodes(RwLock<Option<List>>);

impl fmt::Debug for OtherNodes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OtherNodes").finish_non_exhaustive()
    }
}

impl Node {
    /// The other nodes of the cluster that are up, for tools that show this node. Empty if it runs alone.
    pub fn other_nodes(&self) -> Vec<OtherNode> {
        // Called without the lock.
        let list = self.list_of_others().0.read().clone();
        list.map_or_else(Vec::new, |list| list())
    }

    /// Sets what [`Node::other_nodes`] returns. A transport that connects nodes calls it.
    pub fn list_other_nodes_with(&self, list: impl Fn() -> Vec<OtherNode> + Send + Sync + 'static) {
        *self.list_of_others().0.write() = Some(Arc::new(list));
    }
}
