//! The store. Open one, and put [durable processes](crate::durable), [shared tables](crate::tables) or
//! [events](crate::events) in it.
//!
//! | the data is | it opens with | features |
//! |---|---|---|
//! | in a folder | `folder::open` | `store` |
//! | on three or five nodes | `replicated::open` | `raft` |
//! | in PostgreSQL | `postgres::open` | `durable` and `sql` |
//! | in several such stores | [`Store::sharded`] | those of the stores |
//! | in memory, for tests | [`Store::in_memory`] | `durable` |
//!
//! The guide is `docs/operations/store.md`.

#[doc(inline)]
pub use throng_durable::{
    BackupError, BackupSize, DataProblem, DataReport, Replication, Schema, Store, StoreError, StoreId, Voter,
    VoterRole, inspect, limits, shards,
};
#[cfg(feature = "raft")]
#[doc(inline)]
pub use throng_raft as replicated;
// The paths of the releases 0.1.1 and 0.1.2.
#[cfg(feature = "store")]
#[doc(hidden)]
pub use throng_store::*;

/// A store in a folder of one node.
#[cfg(feature = "store")]
pub mod folder {
    #[doc(inline)]
    pub use throng_store::{OpenStoreError, StoreOptions, open, open_existing, open_with};
}

/// A store in PostgreSQL.
#[cfg(feature = "sql")]
pub mod postgres {
    #[doc(inline)]
    pub use throng_sql::{MIRRORS_SCHEMA, STORE_SCHEMA, open_store as open};
}

/// Keys, values and transactions as bytes, for authors of back ends, libraries and tools.
pub mod backend {
    #[doc(inline)]
    pub use throng_durable::{
        Announcements, Backend, BackendFuture, Change, Condition, Entry, FeedPage, Hints, KeyRange,
        MemoryBackend, NamedClaim, Outcome, Revision, Snapshot, SnapshotPage, Space, Transaction, Write,
    };
}
