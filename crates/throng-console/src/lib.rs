//! A console for a running node.
//!
//! It inspects and controls the node's processes over a Unix socket.
//!
//! The `throng` command uses it; your own programs can do so with a [`Client`].
//!
//! ```
//! # use throng_console::{Client, Console, Reply, Request, nodes};
//! # use throng_runtime::{Node, Supervisor};
//! # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let node = Node::new("shop");
//! node.start(Supervisor::one_for_one("shop").child(Console::child(&node))).await?;
//!
//! let mine = nodes()?.into_iter().find(|found| found.program == std::process::id()).ok_or("it does not
//! listen")?; let answer = tokio::task::spawn_blocking(move ||
//! Client::connect(&mine.socket)?.ask(&Request::Node)).await??; assert!(matches!(answer, Reply::Node(shop) if
//! shop.name == "shop"));
//! # Ok(()) }
//! ```
//!
//! # Access
//!
//! Only the user that the program runs as, and root, can connect. The permissions of the socket and its
//! folder ensure that, and the console checks the user of each connection. These users could end the program
//! anyway, so they may kill its processes and stop it in order. With the feature `durable` they may also read
//! and back up its stores, drop timers and posted messages, change the voters, and move slots between
//! shards. With the feature `jobs` they may retry, cancel and signal jobs, and pause queues. With the
//! feature `mirror` they may query all rows.
//!
//! # Cost
//!
//! None while no client is connected, except that `throng::Allocator` samples the heap.
#![forbid(unsafe_code)]
#![cfg(unix)]

mod client;
mod connection;
mod console;
mod discovery;
mod handler;
#[cfg(feature = "jobs")]
mod jobs;
mod log_filter;
mod protocol;
mod renamed;
mod store;

pub use throng_observer::{SortBy, stacks};

#[cfg(feature = "jobs")]
pub use crate::jobs::{JobName, JobsRequest};
#[allow(deprecated, reason = "programs written against released versions use these names")]
pub use crate::renamed::{
    BranchSeen, BreakerSeen, DistributionSeen, EventSeen, LogFilterSeen, MergedSeen, MovingSeen, NodeSeen,
    ProcessSeen, ProfileSeen, StateSeen, StatusRowSeen, StatusTableSeen, TreeSeen, WorkSeen,
};
#[cfg(feature = "durable")]
pub use crate::store::StoreAnswer;
pub use crate::{
    client::{Client, ClientError},
    console::{Console, ConsoleArgs},
    discovery::{FoundNode, nodes},
    protocol::{
        BranchInfo, BreakerInfo, BreakerOrder, DistributionInfo, EventInfo, FOUND_MAX, LogFilterInfo,
        MergeInfo, MoveInfo, NodeInfo, Peers, ProcessDetails, ProcessSummary, ProfileInfo, Reply, Request,
        StateInfo, StatusRowInfo, StatusTableInfo, TreeInfo, WorkInfo,
    },
    store::{
        BackupInfo, BackupStatusInfo, CountInfo, DurableProcessInfo, DurableStateInfo, IndexInfo,
        LayoutReply, LayoutRequest, LayoutTarget, PageInfo, ProgressInfo, ProjectionInfo, QueryFilter,
        RebalanceInfo, RebalancePlanInfo, ReplicationInfo, RowInfo, ShardInfo, ShardsInfo, SlotMoveInfo,
        SqlRequest, StoreOutlineInfo, StoreRequest, StoreStatusInfo, StoredMessageInfo, TimerInfo,
        VoterChangeInfo, VoterInfo, node_of_jobs, node_of_store,
    },
};
