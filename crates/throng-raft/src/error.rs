//! The errors of opening and of recovering a replicated store.

use std::{
    fmt,
    path::{Path, PathBuf},
};

use throng_durable::{BackupError, StoreId};
use throng_store::{
    __private::{VOTER_LOG_NAME, VOTER_TAIL_NAME, shell_word},
    OpenStoreError,
};

/// Why this node's part of a replicated store did not open.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum OpenRaftError {
    /// The names of the voters are not one, three or five different names.
    #[error("{0}")]
    Voters(String),
    /// An option is beyond its limits.
    #[error("invalid option for the replicated store: {option} must be {requirement}")]
    Option {
        /// The name of the option.
        option: &'static str,
        /// The values that it may have.
        requirement: String,
    },
    /// The cluster has an open store of this [name](crate::RaftOptions::name).
    #[error(
        "the replicated store {0:?} is already open on this node; close it, or give the new store another \
         `name`"
    )]
    AlreadyOpen(String),
    /// The folder belongs to a voter with another name.
    #[error(
        "{path:?} is the folder of the voter {owner:?}, but this node is {node:?}; give each node its own \
         folder"
    )]
    OtherVoter {
        /// The folder.
        path: PathBuf,
        /// The name in its files.
        owner: String,
        /// The name of this node.
        node: String,
    },
    /// The folder belongs to another store than [`expect_id`](crate::RaftOptions::expect_id) names.
    #[error(
        "{path:?} belongs to the store {found}, but `expect_id` is {expected}; correct the folder or the \
         setting"
    )]
    OtherStore {
        /// The folder.
        path: PathBuf,
        /// The id in its files.
        found: StoreId,
        /// The id in the options.
        expected: StoreId,
    },
    /// The folder has a one-node store whose data would be left behind.
    #[error(
        "cannot open the replicated store: the data of a one-node store in {path:?} would be ignored, \
         because {reason}"
    )]
    UnusedData {
        /// The file.
        path: PathBuf,
        /// Why it would not be used, and what to do.
        reason: &'static str,
    },
    /// A file of the only voter is damaged or missing, or its files do not belong together. One of several
    /// voters starts nevertheless, and copies the data again.
    #[error(
        "{path:?} is corrupt ({detail}); a voter copies the data again when a majority runs without it; \
         otherwise {}",
        advice_for_damage(path)
    )]
    Damaged {
        /// The file.
        path: PathBuf,
        /// What was found.
        detail: String,
    },
    /// The folder or a file is locked, has a later format, or cannot be read or written.
    #[error(transparent)]
    File(OpenStoreError),
}

/// Why [`recover`](crate::recover) wrote no backup.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum RecoverError {
    /// The folder cannot be opened, for example because its program runs.
    #[error(transparent)]
    Open(#[from] OpenRaftError),
    /// The folder has no data of a replicated store.
    #[error(
        "{path:?} has no data of a store; specify the folder of a surviving voter, or one with store.redb"
    )]
    NoData {
        /// The folder.
        path: PathBuf,
    },
    /// The data cannot be read, or the backup cannot be written.
    #[error(transparent)]
    Backup(#[from] BackupError),
}

impl OpenRaftError {
    /// Whether a copy from the other voters can help: a file is damaged, or has an unreadable sector.
    pub(crate) fn needs_new_files(&self) -> bool {
        const EIO: i32 = 5;
        match self {
            OpenRaftError::Damaged { .. } => true,
            OpenRaftError::File(OpenStoreError::Io { error, .. }) => {
                cfg!(unix) && error.raw_os_error() == Some(EIO)
            }
            _ => false,
        }
    }

    pub(crate) fn damaged(path: PathBuf, detail: impl fmt::Display) -> OpenRaftError {
        OpenRaftError::Damaged { path, detail: detail.to_string() }
    }
}

impl From<OpenStoreError> for OpenRaftError {
    fn from(error: OpenStoreError) -> OpenRaftError {
        match error {
            // Their advice to remove the file would not help a voter.
            OpenStoreError::Damaged { path, detail } => OpenRaftError::Damaged { path, detail },
            OpenStoreError::NotAStore { path } => {
                OpenRaftError::damaged(path, "the file belongs to another program")
            }
            error => OpenRaftError::File(error),
        }
    }
}

/// The text of [`Display`](fmt::Display): `main` prints an error with `Debug`.
impl fmt::Debug for OpenRaftError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The text of [`Display`](fmt::Display).
impl fmt::Debug for RecoverError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn u59_an_unreadable_sector_is_repaired_and_a_full_disk_is_not() {
        let error = |code| OpenStoreError::Io {
            path: "log.redb".into(),
            error: std::io::Error::from_raw_os_error(code),
        };
        assert!(OpenRaftError::from(error(5)).needs_new_files());
        assert!(!OpenRaftError::from(error(28)).needs_new_files());
    }
}

fn advice_for_damage(file: &Path) -> String {
    let is_of_log = file.ends_with(VOTER_LOG_NAME) || file.ends_with(VOTER_TAIL_NAME);
    match file.parent() {
        Some(folder) if is_of_log => {
            let folder = shell_word(folder);
            format!("save its other data with `throng store recover rescued.backup --folder {folder}`")
        }
        _ => "move the folder away, and restore a backup".to_owned(),
    }
}
