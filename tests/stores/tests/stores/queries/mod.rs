//! Indexes, queries and collections (U35 to U44).
//!
//! Rules that do not depend on the back end are tested in memory. The simulated cluster has those of mixed
//! hosts, and the timing of watches.

#[macro_use]
mod holder;

mod collections;
mod declarations;
mod drift;
mod entries;
mod filters;
mod format;
mod notices;
mod order;
mod pages;
mod pitfalls;
mod real_types;
mod repairs;
mod shop;
mod states;
mod support;
mod unique;
mod watches;

use self::support::*;

/// `sharded_queries` runs most of these modules again, without a unique index.
const IS_EMAIL_UNIQUE: bool = true;
const IN_MEMORY: Kind = Kind::Memory;
