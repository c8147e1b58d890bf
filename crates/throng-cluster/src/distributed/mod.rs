//! Distributed processes: found by key from every node, and started on another one when their node fails.
//!
//! ```text
//!   GlobalVia ─► Table: which node has the key? ─► the process
//!                  ▲      none: ─► the key's coordinator chooses a node ─► its Host starts the process
//!                  │
//!                  └─ RegistryProcess ◄─ gossip ─► the other nodes
//!                       ├─ a node is down: relocation of its permanent processes
//!                       ├─ two processes have a key: handoff from the loser to the winner
//!                       └─ a node has joined: rebalancing, which is a handoff to a new process
//! ```
//!
//! `tests/cluster/model.rs` checks the protocol in every order of its steps.

mod attempts;
mod clock;
mod drain;
mod drain_plan;
mod eager_future;
mod handoff;
mod host;
mod jobs;
mod key;
mod key_address;
mod locate;
mod merge;
mod move_plan;
mod namespace;
mod options;
mod own_entries;
mod passivation;
mod peers;
mod placement;
mod protocol;
mod queue;
mod rebalancing;
mod registry;
mod registry_process;
mod relocation;
mod reporting;
mod start;
mod stop;
mod supervisor;
mod table;
mod transfer;
mod via;
mod watchers;

pub(crate) use self::key_address::KeyAddress;
pub use self::{
    merge::Merge,
    options::DistributedOptions,
    placement::{NodeLoad, Placement},
    registry::{GlobalRegistry, RegisterError},
    supervisor::Distributed,
    via::GlobalVia,
};
