//! `throng store`, as people call it.

mod backups;
mod cart;
mod compaction;
mod damage;
mod database;
mod misplaced_restores;
mod monitoring;
mod nodes;
mod processes;
mod programs;
mod replicated;
mod support;
