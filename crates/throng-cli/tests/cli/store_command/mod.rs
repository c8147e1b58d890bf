//! `throng store`, as people call it.

mod backups;
mod cart;
mod database;
mod monitoring;
mod nodes;
mod processes;
mod programs;
mod replicated;
mod support;
