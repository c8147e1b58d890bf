//! A replicated store: with three nodes and no other server, durable processes survive the loss of a node and
//! its disk.
//!
//! ```text
//!   Store ─► client ═══ links ═══► leader ─► log ═══ links ═══► logs of the other voters
//!              ▲                     │
//!              └── standings ◄───────┴─► replica: the data, in the format of a one-node store
//! ```
//!
//! [`open`] is the place to begin. Consensus is that of openraft. Each voter tells the other voters its
//! *standing* four times a second, and all nodes when it changes. Each node decides from those where the
//! leader is, and whether the store has to be created.
//!
//! The guide is `docs/operations/replicated-store.md`. Ids in parentheses in comments, such as `(U29)`, refer
//! to `docs/internals/durable-rules.md`.
#![forbid(unsafe_code)]

// The folders of this crate:
//
// format/   what is stored and sent
// decide/   decides from standings: the leader, the creation of a store, membership changes, reports (pure)
// client/   sends operations to the leader, and repeats them
// voter/    runs openraft: its network, snapshots, upkeep, handover, restarts and repairs
// storage/  the log and the replica, which pass openraft's storage suite
//
// `tests/raft/simulated` tests the rules, with negative controls. `tests/raft/voters` runs the conformance
// suite of stores, and opens files of version 1.

mod alone;
mod backend;
mod client;
mod decide;
mod error;
mod format;
mod layout;
mod member;
mod monitor;
mod options;
mod planted_fault;
mod poller;
mod recover;
mod requester;
mod role;
mod runtime;
mod status;
mod storage;
mod survey;
mod types;
mod voter;
mod watch;

use std::path::Path;

use throng_cluster::Cluster;
use throng_durable::Store;

#[doc(hidden)]
pub use self::{
    alone::{has_no_store_yet, is_in_use, open_alone},
    planted_fault::PlantedFault,
};
use self::{backend::RaftBackend, role::Role};
pub use self::{
    error::{OpenRaftError, RecoverError},
    options::RaftOptions,
    recover::{Recovered, recover},
};

/// Opens this node's part of a store that these voters replicate: one, three or five names of nodes.
///
/// A voter keeps a copy of the data in its folder. Any other node is a client, and has no files. The store is
/// created when all voters have started with empty folders, and serves while a majority of them runs.
/// From then on the store knows its voters, and [`Store::set_voters`] can make any running node one of them.
///
/// It does not wait for the other nodes. Operations wait up to 3 s for a leader, and the node is not
/// [ready](throng_runtime::readiness) without one.
///
/// ```no_run
/// use throng::{cluster::Cluster, prelude::*};
///
/// # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let node = Node::new("shop-1");
/// let cluster = Cluster::local(&node)?;
/// let store = throng::store::replicated::open(&cluster, "data/shop-1", ["shop-1", "shop-2", "shop-3"]).await?;
/// node.start(Supervisor::rest_for_one("shop").child(&cluster).child(&store)).await?;
/// store.wait_until_available().await;
/// # Ok(()) }
/// ```
///
/// # Errors
///
/// [`OpenRaftError`]: the voters or the options are invalid, or the folder cannot be used. A voter
/// with damaged files starts, unless it is the only voter. It moves them into the subfolder `set-aside` when
/// the other voters have a leader, and copies the data again.
///
/// # Cancel safety
///
/// If the future is dropped, the folder may still be created. Its files stay locked until they have been
/// verified.
pub async fn open(
    cluster: &Cluster,
    folder: impl AsRef<Path>,
    voters: impl IntoIterator<Item: AsRef<str>>,
) -> Result<Store, OpenRaftError> {
    open_with(cluster, folder, voters, RaftOptions::default()).await
}

/// As [`open`], with options.
///
/// # Errors
///
/// Those of [`open`].
///
/// # Cancel safety
///
/// As for [`open`].
pub async fn open_with(
    cluster: &Cluster,
    folder: impl AsRef<Path>,
    voters: impl IntoIterator<Item: AsRef<str>>,
    options: RaftOptions,
) -> Result<Store, OpenRaftError> {
    let voters = options::check_voters(voters).map_err(OpenRaftError::Voters)?;
    RaftBackend::open(cluster, folder.as_ref(), voters, options, Role::default()).await
}

/// Checks a list of voters as [`open`] does, without opening anything.
///
/// # Errors
///
/// [`OpenRaftError::Voters`], unless they are one, three or five different names.
pub fn check_voters(voters: impl IntoIterator<Item: AsRef<str>>) -> Result<(), OpenRaftError> {
    options::check_voters(voters).map(drop).map_err(OpenRaftError::Voters)
}
