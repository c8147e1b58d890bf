//! The `throng` command, as people call it.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod backup_command;
mod commands;
mod dev;
mod jobs_command;
mod load_command;
mod mill;
mod new_project;
mod sql_command;
mod store_command;
mod terminal;
