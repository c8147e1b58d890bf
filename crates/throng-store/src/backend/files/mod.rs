//! The files of a folder: how they are created, locked, opened and replaced.

pub(crate) mod checksum_file;
pub(crate) mod folder;
pub(crate) mod header;
mod held_changes;
pub(crate) mod notes;
mod remnants;
pub(crate) mod restored;
pub(crate) mod rewrite;
pub(crate) mod store_file;
pub(crate) mod tail_file;
