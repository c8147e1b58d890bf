//! Shared tables, exclusive processes, aggregates, projections, backups and jobs, on each back end.
#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used, reason = "tests")]

#[macro_use]
mod back_ends;

mod account;
mod aggregates;
mod backup_checks;
mod backups;
mod carts;
mod changed_projections;
mod commit_parts;
mod erased_aggregates;
mod erased_keys;
mod exclusive;
mod files;
mod jobs;
mod leaders;
mod locked_lists;
mod migrations;
mod mirrors;
mod overload;
mod paused_tests;
mod postgres;
mod processes;
mod projections;
mod queries;
mod records;
mod rights;
mod schedules;
mod site;
mod slow_links;
mod sql_jobs;
mod sql_projections;
mod table_changes;
mod tables;
mod timers;
mod transactions;
mod unreadable_entries;
mod versions;
mod workflows;

/// Most tests of queries again, on three shards. They are compiled twice because a sharded server cannot have
/// a unique index, and the indexes of a server are a constant of its type.
#[path = "queries"]
#[allow(dead_code, reason = "the other tests of queries use the rest")]
#[allow(clippy::duplicate_mod, reason = "the constants differ")]
mod sharded_queries {
    macro_rules! on_each_back_end {
        ($($test:ident),+ $(,)?) => {
            on_back_ends!([memory_shards, server_shards]: $($test),+);
        };
    }

    mod collections;
    mod entries;
    mod order;
    mod pages;
    mod repairs;
    mod shop;
    mod states;
    mod support;
    mod watches;

    use self::support::*;

    const IS_EMAIL_UNIQUE: bool = false;
    const IN_MEMORY: Kind = Kind::MemoryShards;
}

/// A soak has ten times the events, and ten times the time.
fn scale() -> u32 {
    if std::env::var_os("THRONG_SOAK").is_some() { 10 } else { 1 }
}
