//! The copy of a table on disk, and the handling of files that tables share with stores.

pub(crate) mod creation;
mod file;
#[cfg(unix)]
mod file_status;
pub(crate) mod format;
pub(crate) mod identity;
pub(crate) mod redb_error;
mod writer;

use std::hash::{BuildHasher, RandomState};

pub(crate) use self::{
    file::{Stored, TableFile},
    writer::{Commit, Writer},
};

/// The encoded value of each changed key; `None` for a removed one.
type Changes = foldhash::HashMap<Vec<u8>, Option<Vec<u8>>>;

pub(crate) fn random() -> u64 {
    RandomState::new().hash_one(())
}
