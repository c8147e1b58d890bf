//! `throng store`, as people call it.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod backups;
mod cart;
mod database;
mod monitoring;
mod nodes;
mod processes;
mod programs;
mod replicated;
mod support;
