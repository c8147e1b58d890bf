//! The errors of reading events.

use std::sync::Arc;

use crate::store::StoreError;

/// Why events cannot be read. The reader does not advance, so no event is skipped.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EventError {
    /// The store has failed, or the id of the aggregate is invalid.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// An event does not fit its type, or was written by a later program.
    #[error("event {version} of {stream}, at position {position}, cannot be decoded: {cause}")]
    Undecodable {
        /// The aggregate, such as `account[alice]`.
        stream: Arc<str>,
        /// The number of the event in its stream.
        version: u64,
        /// The position of the event in the store.
        position: u64,
        /// What is wrong, and what to do.
        cause: Arc<str>,
    },
    /// An event of a stream is not in the store.
    #[error("event {version} of {stream} is missing from the store; restore a backup")]
    Missing {
        /// The aggregate, such as `account[alice]`.
        stream: Arc<str>,
        /// The number of the event in its stream.
        version: u64,
    },
    /// The store no longer has the event after which a feed continues.
    #[error(
        "the store no longer has the event at position {position}, for example after a restore or a \
         failover that lost commits; read the events again from position 0"
    )]
    PositionLost {
        /// The position of the feed.
        position: u64,
    },
}
