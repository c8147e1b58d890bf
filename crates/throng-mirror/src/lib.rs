//! SQL over durable states: begin with [`Mirror`].
//!
//! ```text
//!   journal ─► follower ─► row functions ─► file ─► readers ─► queries, watches
//!   store ───────┘ ▲                                              │
//!                  └──────────── asks it to catch up ─────────────┘
//! ```
//!
//! The guide is `docs/data/mirrors.md`. Ids such as `(U82)` refer to `docs/internals/durable-rules.md`.
#![forbid(unsafe_code)]

mod builder;
mod console;
mod file;
mod follower;
mod mirror;
mod query;
mod rows;
mod schema;
mod search;
mod state;
mod status;
mod type_names;
mod value;

pub use self::{
    builder::{MirrorBuilder, MirrorError},
    mirror::{Mirror, MirrorServer},
    query::{SqlQuery, SqlRows},
    rows::Rows,
};

/// For the console. Not public API: it may change in any release.
#[doc(hidden)]
pub mod __private {
    pub use crate::{console::StartedMirror, query::ResultSet};
}
