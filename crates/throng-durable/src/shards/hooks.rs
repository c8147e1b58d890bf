//! What a sharded store needs of the `Durable`s on its node, which a higher layer implements.

use std::sync::OnceLock;

use throng_runtime::{__private::node_local, Node};

use crate::store::{BackendFuture, Store, Write};

pub(crate) trait ShardUsers: Sync {
    /// Tells the receivers of posted messages that these writes are on their shards.
    fn wake_receivers(&self, store: &Store, messages: &[&Write]);

    /// Finishes the registrations of the running `Durable`s, so that a rebalance has their slots.
    fn register_running<'a>(&self, store: &'a Store) -> BackendFuture<'a, ()>;
}

#[derive(Default)]
struct NodeUsers(OnceLock<&'static dyn ShardUsers>);

pub(crate) fn set_users(node: &Node, users: &'static dyn ShardUsers) {
    node_local::<NodeUsers>(node).0.get_or_init(|| users);
}

/// Returns the node's hooks, or `None` until the node has a `Durable`.
pub(super) fn users_of(node: &Node) -> Option<&'static dyn ShardUsers> {
    node_local::<NodeUsers>(node).0.get().copied()
}
