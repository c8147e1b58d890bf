//! The errors of backups.

use std::{fmt, io, path::PathBuf};

use crate::store::StoreError;

/// Why a [backup](crate::Store::backup) or a [restore](crate::Store::restore) failed. Each error names the
/// file.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum BackupError {
    /// Something has the name of the new backup already.
    #[error("cannot write the backup: {path:?} already exists; choose another name")]
    Exists {
        /// The file.
        path: PathBuf,
    },
    /// The file cannot be written: its folder is missing or forbidden, or the disk is full.
    #[error("cannot write the backup {path:?}: {error}")]
    Write {
        /// The file.
        path: PathBuf,
        /// The cause.
        error: io::Error,
    },
    /// The file cannot be read.
    #[error("cannot read the backup {path:?}: {error}")]
    Read {
        /// The file.
        path: PathBuf,
        /// The cause.
        error: io::Error,
    },
    /// The file does not begin like a backup.
    #[error("{path:?} is not a backup of a Throng store; use a file written by `throng store backup`")]
    NotABackup {
        /// The file.
        path: PathBuf,
    },
    /// The file is empty, truncated, extended or changed.
    #[error("the backup {path:?} is corrupt: {detail}; restore another copy")]
    Damaged {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        detail: String,
    },
    /// A later release has written the file.
    #[error("the backup {path:?} has unsupported format version {version}; upgrade Throng")]
    NewerFormat {
        /// The file.
        path: PathBuf,
        /// The version of its format.
        version: u32,
    },
    /// The store failed, or was not empty for a restore.
    #[error("cannot copy between the store and the backup {path:?}: {error}")]
    Store {
        /// The file.
        path: PathBuf,
        /// The store's error.
        error: StoreError,
    },
}

/// A [`BackupError`] of the file, without its path.
#[derive(Debug)]
pub(super) enum FileError {
    Exists,
    Write(io::Error),
    Read(io::Error),
    NotABackup,
    Damaged(String),
    NewerFormat(u32),
    /// The store has stopped sending or receiving pages.
    Abandoned,
}

/// The text of [`Display`](fmt::Display): `main` prints an error with `Debug`.
impl fmt::Debug for BackupError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FileError {
    pub(super) fn at(self, path: PathBuf) -> BackupError {
        match self {
            FileError::Exists => BackupError::Exists { path },
            FileError::Write(error) => BackupError::Write { path, error },
            FileError::Read(error) => BackupError::Read { path, error },
            FileError::NotABackup => BackupError::NotABackup { path },
            FileError::Damaged(detail) => BackupError::Damaged { path, detail },
            FileError::NewerFormat(version) => BackupError::NewerFormat { path, version },
            FileError::Abandoned => {
                BackupError::Store { path, error: StoreError::unavailable("the program is shutting down") }
            }
        }
    }
}
