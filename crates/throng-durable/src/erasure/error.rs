//! The errors of erasures.

use throng_runtime::CallError;

use crate::{query::QueryError, store::StoreError};

/// Why an erasure has not finished. Repeating it is safe.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum EraseError {
    /// The node of the key has not confirmed it. It may have begun.
    #[error("the key may not have been erased: {0}")]
    Call(CallError),
    /// The key is invalid, or the store has failed. What has begun continues in the background.
    #[error("the erasure has not finished: {0}")]
    Store(StoreError),
    /// The aggregate takes no commands, but its events stay until these projectors have passed its marker.
    #[error(
        "timed out waiting for the projectors {projectors:?}: the aggregate takes no further commands, and \
         its events are removed when they have caught up; see `throng store projections`, or remove the \
         events now with `--force`"
    )]
    Timeout {
        /// The names of the projectors, sorted.
        projectors: Vec<String>,
    },
    /// Hosts of the aggregates run a release that cannot read past an erasure. Nothing was changed.
    #[error(
        "cannot erase an aggregate while the nodes {nodes:?} run Throng 0.1.2, which cannot read past an \
         erasure; upgrade them first"
    )]
    OutdatedHosts {
        /// The names of the nodes, sorted.
        nodes: Vec<String>,
    },
    /// The name belongs to a projector. Nothing was changed.
    #[error("{name:?} is a projector, which has no keys to erase; erase the id in its aggregates, {kind:?}")]
    IsProjector {
        /// The name that was given.
        name: String,
        /// The kind of the aggregates that it follows.
        kind: String,
    },
    /// The query of [`erase_all`](crate::Durable::erase_all) has failed.
    #[error("the keys to erase cannot be listed: {0}")]
    Query(QueryError),
}

impl From<CallError> for EraseError {
    fn from(error: CallError) -> EraseError {
        EraseError::Call(error)
    }
}

impl From<QueryError> for EraseError {
    fn from(error: QueryError) -> EraseError {
        EraseError::Query(error)
    }
}

impl From<StoreError> for EraseError {
    fn from(error: StoreError) -> EraseError {
        EraseError::Store(error)
    }
}
