//! `throng store`, as people call it.

pub(crate) mod aggregates;
mod backups;
pub(crate) mod cart;
mod compaction;
mod damage;
mod database;
mod misplaced_restores;
mod monitoring;
mod node_choice;
pub(crate) mod nodes;
pub(crate) mod order;
mod processes;
mod programs;
mod queries;
mod repairs;
mod replicated;
mod sharded_shop;
mod shards;
pub(crate) mod support;
mod terminal;
