//! Durable processes: servers whose reply means that their state is saved.
//!
//! [`Durable`] runs one process for each key, and is the place to begin. [`Persist`] says which state is saved, and
//! [`DurableCtx`] has the timers and durable messages. They keep their data in a [`Store`], whose [`Backend`] is a
//! folder (`throng::store::open`) or [memory](MemoryBackend).
//!
//! The guide is `docs/data/durable.md`. Ids in parentheses in comments, such as `(U11)`, refer to
//! `docs/internals/durable-rules.md`.

#![forbid(unsafe_code)]

mod backup;
mod format;
pub mod inspect;
mod process;
mod random;
mod simulated_disk;
mod store;
mod time;

/// What [distributed](Durable::distributed) durable processes need of a cluster.
pub mod hosts {
    pub use crate::process::{
        HostFuture, HostListener, HostNode, HostPort, HostResponder, HostResponse, Hosts, LinkError,
    };
}

#[doc(hidden)]
pub use self::{backup::write_backup, simulated_disk::SimulatedFile};
pub use self::{
    backup::{BackupError, BackupSize},
    format::MessageId,
    process::{
        AcceptedMessages, Durable, DurableAddress, DurableCall, DurableCtx, DurableError, DurableHost,
        DurableHostArgs, DurableMessage, DurableOptions, DurableServer, DurableVia, MigrateError, Persist,
        PlantedFault, Stored,
    },
    simulated_disk::SimulatedDisk,
    store::{
        Backend, BackendFuture, Change, Condition, Entry, KeyRange, MemoryBackend, Outcome, Replication,
        Revision, Snapshot, SnapshotPage, Space, Store, StoreError, StoreId, StoreServer, Transaction, Voter,
        VoterRole, Write, limits,
    },
};
