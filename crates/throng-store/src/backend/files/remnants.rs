//! Finds the signs that a folder without a store has had one, or was meant to get one (U100).

use std::path::PathBuf;

use throng_runtime::{
    __private::{has_new_defaults, warn_of_earlier_default},
    Node,
};

use super::{
    folder::Folder,
    restored::{RESTORED_MARKER, failed_restore_marker},
};
use crate::backend::{
    error::OpenStoreError,
    format::{
        CHECKSUM_FILES, FILE_NAME, IMPORTED_FILE_NAME, LAST_STORE_NAME, LOG_NAME, REPLICA_NAME,
        VOTER_TAIL_NAME,
    },
};

/// The files that only a store leaves, besides its checksums.
const REMNANTS: [&str; 10] = [
    LOG_NAME,
    VOTER_TAIL_NAME,
    REPLICA_NAME,
    IMPORTED_FILE_NAME,
    RESTORED_MARKER,
    LAST_STORE_NAME,
    "store.redb.compacting",
    "replica.redb.compacting",
    "set-aside/log.redb",
    "set-aside/replica.redb",
];

impl Folder {
    /// The folder above this one, or its subfolder of the same name, if that has a store. A setting or a move
    /// that is one level off leaves it there.
    pub fn store_one_level_off(&self) -> Option<PathBuf> {
        let path = self.path();
        let near = [path.parent()?.to_owned(), path.join(path.file_name()?)];
        let has_store =
            |folder: &PathBuf| [REPLICA_NAME, FILE_NAME].iter().any(|name| folder.join(name).is_file());
        near.into_iter().find(|folder| self.simulated_disk.is_none() && has_store(folder))
    }

    /// Fails if an empty store in this folder would take the place of a store with data.
    pub fn check_may_begin_empty(&self, node: &Node) -> Result<(), OpenStoreError> {
        let path = self.path().to_owned();
        let remnants = REMNANTS.into_iter().chain(CHECKSUM_FILES).filter(|name| self.has(name));
        let names = Vec::from_iter(remnants.map(str::to_owned));
        if !names.is_empty() {
            return Err(OpenStoreError::Remnants { path, names });
        }
        let has_failed = path.ancestors().take(2).any(|folder| failed_restore_marker(folder).is_file());
        if self.simulated_disk.is_some() || !has_failed {
            return Ok(());
        }
        let failed = OpenStoreError::FailedRestore { path };
        if has_new_defaults(node) {
            return Err(failed);
        }
        warn_of_earlier_default(node, "an empty store after a failed restore", &failed);
        Ok(())
    }
}
