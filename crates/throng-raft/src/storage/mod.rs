//! The files of a voter (U32).
//!
//! | file | contents | synced |
//! |---|---|---|
//! | `log.redb` | the voter's name and id, the store's founding, its vote, the log | before each acknowledgement |
//! | `log.tail` | the last entries of the log, until `log.redb` takes them over (U123) | the same |
//! | `replica.redb` | the data, with the index of the last applied entry | by each checkpoint of its write buffer (U71) |
//!
//! The log is purged only up to what the replica has synced, so a restart applies the rest again.

mod answer;
mod apply;
mod backlog;
mod checksums;
mod copies;
mod database;
mod files;
mod increment;
mod journal;
mod log;
mod log_file;
mod log_sizes;
mod log_tail;
mod replica;
mod seed;
mod snapshot;
mod state_machine;
#[cfg(test)]
mod tests;

pub(crate) use self::{
    apply::check_action,
    copies::{Copies, SHARDS_FOLDER, set_aside},
    database::Compaction,
    files::Files,
    increment::export_since,
    journal::read_journal,
    log::Log,
    replica::{Read, Replica, ReplicaExport},
    seed::{Salvaged, Seed},
    snapshot::{IncomingSnapshot, OutgoingSnapshot, Snapshot, SnapshotData},
    state_machine::{Raft, StateMachine},
};
