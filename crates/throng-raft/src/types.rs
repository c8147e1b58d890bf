//! The types with which openraft is used.

use openraft::type_config::alias::{DefaultEntryOf, LeaderIdOf, LogIdOf, SnapshotMetaOf, StoredMembershipOf};

use crate::{
    format::{Applied, Proposal},
    runtime::ProcessRuntime,
};

/// Identifies one folder of a voter. It is random, and never used for another folder (U28).
pub(crate) type VoterId = u64;

openraft::declare_raft_types!(
    /// A node of openraft is the name of a node of the cluster.
    pub(crate) Types: D = Proposal, R = Applied, NodeId = VoterId, Node = String, AsyncRuntime = ProcessRuntime
);

pub(crate) type Metrics = openraft::RaftMetrics<Types>;
// `EntryOf` and `VoteOf` are associated types. A `From` for one of them could be for any type, as far as an
// application's compiler knows, and would conflict with its generic `From`s.
pub(crate) type Entry = DefaultEntryOf<Types>;
pub(crate) type Vote = openraft::impls::Vote<LeaderIdOf<Types>>;
pub(crate) type LogId = LogIdOf<Types>;
pub(crate) type Membership = openraft::Membership<VoterId, String>;
pub(crate) type StoredMembership = StoredMembershipOf<Types>;
pub(crate) type SnapshotMeta = SnapshotMetaOf<Types>;
