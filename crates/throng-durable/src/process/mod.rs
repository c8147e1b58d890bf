//! Runs the process of each key on this node, and commits its changes. It knows no types of the application.
//!
//! ```text
//!   via ─► directory ─► queue of the key ─ticket─► process ─► gate ─► session
//!                            ▲                        ▲                  │ batch
//!   deliverer ───────────────┘                        └───── keeper ◄────┘
//!       ▲                                                      │ load, commit
//!       └──────────────────────── store ◄──────────────────────┘
//! ```
//!
//! On several nodes, the [distribution](crate::distribution) is between `via` and the directory.
//!
//! Two processes may have the same key, but only one can commit on a revision. `tests/durable/model` checks
//! commits, the gate, retries and expiry for linearizability with stateright. It shows that the changes of a
//! call must reach the store within a minute after the call's timeout, or never. On one node that holds
//! because a key has only one keeper. On several nodes, `session/copies.rs` enforces it.

mod cause;
mod changes;
mod clock;
mod directory;
mod error;
mod gate;
mod hooks;
mod keeper;
mod memory;
mod namespace;
pub(crate) mod notices;
mod options;
mod overload;
mod queue;
mod report;
mod request;
mod session;
mod sharded;
mod statistics;
mod tasks;
mod trace;

pub(crate) use self::{
    cause::Cause,
    changes::{Changes, CommitOutcome, ComputedWrites, DerivedWrites, Effect, PendingWrite},
    clock::scan_interval,
    gate::{GateState, OutputGate},
    hooks::{Extension, KeyStorage, Loaded, OtherHosts},
    keeper::{Keeper, UndoCommit, enqueue},
    namespace::{FromJson, Namespace, ServerType, Started},
    queue::{Departure, KeyQueue, Next, Refusal},
    request::{
        Call, CallOutcome, Caller, Delivered, Delivery, DeliveryResult, HOLD_NAME, Idempotency, MIGRATE_NAME,
        Origin, Payload, Request, SYNC_NAME, SendTicket, cause_of,
    },
    session::{ChangedState, expiry},
    sharded::ShardOutages,
    statistics::Statistics,
    trace::step::{CallTrace, Step},
};
pub use self::{error::DurableError, options::DurableOptions};
