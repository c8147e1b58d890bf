//! Tables: maps that outlive the processes that use them, in memory and on disk.
//!
//! ```text
//!   get ─────────► lock-free map
//!   put, update ─► lock of the key ─► map, pending changes ─► writer thread ─► redb
//! ```
//!
//! A [`Table`] is for small state that processes share, or need again after a crash or a restart. All of it is in
//! memory. For a cache with eviction, use moka; for the system of record, a database.
//!
//! Ids in parentheses in comments, such as `(Q11)`, refer to `docs/internals/data-rules.md`.
#![forbid(unsafe_code)]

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

pub use crate::{
    builder::TableBuilder,
    error::{OpenError, WriteError},
    options::TableOptions,
    table::{Table, TableKey, TableValue},
    write::Write,
};
