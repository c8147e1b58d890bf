//! The requests of `throng store`. Their protocol is always there; answering them needs the feature
//! `durable`.

#[cfg(feature = "durable")]
mod answer;
#[cfg(feature = "durable")]
mod choice;
mod data_protocol;
#[cfg(feature = "durable")]
mod indexes;
#[cfg(feature = "durable")]
mod keys;
#[cfg(feature = "durable")]
mod layout;
mod layout_protocol;
#[cfg(feature = "durable")]
mod names;
mod node_choice;
#[cfg(feature = "durable")]
mod pages;
#[cfg(feature = "durable")]
mod processes;
#[cfg(feature = "durable")]
mod projections;
mod protocol;
mod shard_protocol;
#[cfg(feature = "durable")]
mod shards;
#[cfg(feature = "mirror")]
mod sql;
mod sql_protocol;
#[cfg(feature = "durable")]
mod status;
#[cfg(feature = "durable")]
mod typed_key;
#[cfg(feature = "backup")]
mod undo;
#[cfg(feature = "durable")]
mod voters;

#[cfg(feature = "durable")]
pub use self::answer::StoreAnswer;
#[cfg(feature = "jobs")]
pub(crate) use self::answer::WorkResult;
#[cfg(feature = "durable")]
pub(crate) use self::choice::choose;
pub use self::{
    data_protocol::{CountInfo, IndexInfo, PageInfo, QueryFilter, RowInfo},
    layout_protocol::{LayoutReply, LayoutRequest, LayoutTarget},
    node_choice::{node_of_jobs, node_of_store},
    protocol::{
        BackupInfo, BackupStatusInfo, DurableProcessInfo, DurableStateInfo, ProgressInfo, ProjectionInfo,
        ReplicationInfo, StoreOutlineInfo, StoreRequest, StoreStatusInfo, StoredMessageInfo, TimerInfo,
        VoterChangeInfo, VoterInfo,
    },
    shard_protocol::{RebalanceInfo, RebalancePlanInfo, ShardInfo, ShardsInfo, SlotMoveInfo},
    sql_protocol::SqlRequest,
};
