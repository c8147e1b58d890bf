//! The errors of `throng-files`. They are here, so that `throng-web` can give them their statuses.

use std::error::Error;

use super::StoreError;

/// Why a file cannot be stored or read. As an `HttpError`, each has a fitting status.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FileError {
    /// The file exceeds the option `bytes_max`.
    #[error("the file is larger than `files.bytes_max`, {limit} bytes")]
    TooLarge {
        /// That option.
        limit: u64,
    },
    /// The stream of a new file has failed, or has stalled.
    #[error("cannot receive the file: {0}")]
    Input(Box<dyn Error + Send + Sync>),
    /// The file of this id was erased, or was removed because no stored value had it.
    #[error("the file {0} is gone: it was erased, or no stored value had it")]
    Gone(String),
    /// The bytes of the file of this id differ from those that were stored.
    #[error("the file {0} is damaged: its bytes have changed since it was stored")]
    Damaged(String),
    /// The bucket is unreachable, or refuses.
    #[error("{0}")]
    Bucket(String),
    /// An option is wrong, or `Files` is not supervised.
    #[error("{0}")]
    Invalid(String),
    /// The store fails, or its disk is nearly full.
    #[error("{0}")]
    Store(StoreError),
}

impl From<StoreError> for FileError {
    fn from(error: StoreError) -> FileError {
        FileError::Store(error)
    }
}
