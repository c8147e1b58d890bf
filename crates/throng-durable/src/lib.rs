//! Durable processes: servers whose reply means that their state is saved.

#![forbid(unsafe_code)]
#![allow(dead_code, unused_imports)]

mod format;
mod random;
mod store;
mod time;

pub use self::{
    format::MessageId,
    store::{
        Backend, BackendFuture, Change, Condition, Entry, KeyRange, MemoryBackend, Outcome, Revision,
        Snapshot, SnapshotPage, Space, Store, StoreError, StoreId, StoreServer, Transaction, Write, limits,
    },
};
