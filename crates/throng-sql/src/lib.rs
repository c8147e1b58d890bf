//! PostgreSQL for Throng's processes: replicas, failover, shards and shared tables.
//!
//! ```text
//!   Shards ──────┐                 ┌─► pool ─► primary
//!                ├─► Database ─────┤
//!   SharedTable ─┘   (routing)     └─► pool ─► replica
//! ```
//!
//! A [`Database`] chooses a server and lends a connection to it. Queries, transactions and migrations are those of
//! [`sqlx`]. A [`SharedTable`] is a small map that is stored in the database, and is in the memory of each node.
//!
//! Ids in parentheses in comments, such as `(Q2)`, refer to `docs/internals/data-rules.md`.
#![forbid(unsafe_code)]

mod connect;
mod database;
mod pooler;
mod shards;
mod shared_table;

pub use sqlx;

pub use crate::{
    database::{
        AcquireError, ConnectionUse, Database, DatabaseBuilder, DatabaseOptions, InvalidToken, OpenError,
        PooledConnection, ServerError, ServerOptions, ServerProblem, WriteToken,
    },
    shards::{ShardKey, Shards, ShardsError},
    shared_table::{
        Change, ChangeFeed, SHARED_TABLES_SCHEMA, SharedKey, SharedTable, SharedTableBuilder,
        SharedTableError, SharedValue,
    },
};
