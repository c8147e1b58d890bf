//! The router, the relay and the mover, on raw entries and on shards in memory.

#![allow(clippy::unwrap_used, reason = "a failed test should panic")]

mod contents;
mod format;
mod identity;
mod moves;
mod relay;
mod site;
