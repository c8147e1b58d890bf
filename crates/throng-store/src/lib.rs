//! Data on the local disk: tables, and the store of durable processes.
//!
//! ```text
//!   get ─────────► lock-free map
//!   put, update ─► lock of the key ─► map, pending changes ─► writer thread ─► redb
//! ```
//!
//! A [`Table`] is for small state that processes share, or need again after a crash or a restart. All of it
//! is in memory. For a cache with eviction, use moka; for the system of record, a database.
//!
//! [`open`] opens a [`Store`](throng_durable::Store) in a folder. Its data may be larger than memory.
//!
//! Ids in parentheses in comments, such as `(Q11)`, refer to `docs/internals/data-rules.md`, and those such
//! as `(U2)` to `docs/internals/durable-rules.md`.
#![forbid(unsafe_code)]

// The folders of this crate:
//
// backend/  the store's back end in a folder
// disk/     the file of a table with its writer thread, and the file handling that stores use too
//
// The other modules implement tables in memory.

mod backend;
mod bounds;
mod builder;
mod clock;
mod disk;
mod entries;
mod error;
mod node_tables;
mod options;
mod status;
mod table;
mod usage;
mod write;

#[doc(hidden)]
pub use crate::backend::{__private, simulation};
pub use crate::{
    backend::{OpenStoreError, StoreOptions, open, open_existing, open_with},
    bounds::{TableKey, TableValue},
    builder::TableBuilder,
    error::{OpenError, WriteError},
    options::TableOptions,
    table::Table,
    write::Write,
};
