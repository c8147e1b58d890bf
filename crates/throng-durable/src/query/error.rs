//! The errors of queries.

use std::{fmt::Display, sync::Arc};

use crate::store::StoreError;

/// Why a query, a read of a collection, or an item of `states()` failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum QueryError {
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The `Durable` has not started, or has stopped.
    #[error("the Durable {0:?} is not running; add it to a supervision tree")]
    NotRunning(Arc<str>),
    /// The index is not ready, so its entries may be incomplete.
    #[error("the index {index:?} is building: {cause}")]
    Building {
        /// The name of the index.
        index: Arc<str>,
        /// What it waits for.
        cause: Arc<str>,
    },
    /// The index or the collection is not declared, a value has another type, or a limit is exceeded.
    #[error("invalid query: {0}")]
    Invalid(Arc<str>),
    /// The cursor is malformed, or belongs to another index or collection.
    #[error("invalid cursor: it is malformed, or belongs to another list; begin with the first page")]
    InvalidCursor,
    /// The node has too many different watches. Only release 0.1.3 has such a limit.
    #[error("the node is overloaded: it has {0} different watches")]
    Overloaded(usize),
    /// A state or an item does not match its type.
    #[error("{0}")]
    Unreadable(UnreadableRow),
    /// A mirror is behind its store, is being built or is overloaded, or its query has timed out.
    #[error("the mirror {mirror:?} cannot answer: {cause}")]
    MirrorUnavailable {
        /// The name of the mirror.
        mirror: Arc<str>,
        /// What it waits for.
        cause: Arc<str>,
    },
}

/// A stored entry, item or state that does not match this program's types.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the stored value of {key:?} cannot be read: {cause}")]
#[non_exhaustive]
pub struct UnreadableRow {
    /// The key of its process, or of the item, as text.
    pub key: String,
    /// The error of decoding.
    pub cause: String,
}

impl QueryError {
    pub(crate) fn invalid(reason: impl Display) -> QueryError {
        QueryError::Invalid(reason.to_string().into())
    }
}
