//! The router, the relay and the mover, on raw entries and on shards in memory.

mod contents;
mod format;
mod identity;
mod moves;
mod relay;
mod site;
