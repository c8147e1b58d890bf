//! Durable processes on three nodes, beside three members of etcd.
//!
//! ```text
//!   comparison ── requests ──► 3 nodes of Throng, each with a third of the callers
//!   with etcd's callers ═ gRPC ═► 3 members of etcd
//! ```
//!
//! Each measurement starts a new [`Group`](group::Group) in a new folder.

mod etcd;
pub(super) mod failures;
mod group;
pub(super) mod large;
mod load;
pub(super) mod rates;
mod throng;

pub(super) use self::throng::run_node;

/// The number of nodes, and of members.
const NODES: usize = 3;
