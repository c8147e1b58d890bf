//! `throng new`: the command, the files that it writes, and the programs that they build.
//!
//! Each kind of project takes minutes to build. `cargo xtask test` builds only `shop.rs` and `app.rs`.
//! Tests that need another build have `release_check_` or `soak_` in their names, and run in
//! `cargo xtask release-check` or `cargo xtask soak`.

mod app;
mod blocks;
mod blog;
mod builds;
mod chat_tutorial;
mod client;
mod cluster;
mod command;
mod front_end;
mod generate;
mod guide;
mod installed;
mod libraries;
mod load;
mod machine;
mod mail;
mod one_machine;
mod page;
mod production;
mod program;
mod project;
mod recipe;
mod recipes;
mod release_files;
mod restarts;
mod schema;
mod shards;
mod shop;
mod slow_start;
mod sources;
mod steps;
mod tutorial;
