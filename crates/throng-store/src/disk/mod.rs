//! The copy of a table on disk.

mod file;
pub(crate) mod format;
mod identity;
mod redb_error;
mod writer;

pub(crate) use self::{
    file::{Stored, TableFile},
    writer::{Commit, Writer},
};

/// The encoded value of each changed key; `None` for a removed one.
type Changes = foldhash::HashMap<Vec<u8>, Option<Vec<u8>>>;
