//! The errors of durable processes.

use std::{fmt::Display, sync::Arc};

use throng_runtime::{CallError, Exit};

use crate::table::SharedTableError;

/// Why a durable process cannot load its state, or save what a handler did.
///
/// The stored state stays as it was. The process ends with it as its exit reason, unless a record has only
/// refused a call.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DurableError {
    /// The server was started like an ordinary server.
    #[error("the server is not a durable process; start it through `Durable::new(..)` and `via(key)`")]
    NotDurable,
    /// `init` did not load the state, so it would overwrite it.
    #[error("`init` of a durable process has to call `ctx.load()`")]
    NotLoaded,
    /// A later version of the program wrote the state.
    #[error(
        "the stored state has version {stored}, but this program supports only versions up to {known}; run \
         a newer version of the program"
    )]
    NewerState {
        /// The version of the stored state.
        stored: u32,
        /// The [`VERSION_MAX`](crate::Persist::VERSION_MAX) of this program.
        known: u32,
    },
    /// [`Persist::migrate`](crate::Persist::migrate) has returned an error.
    #[error("the migration of the state from version {from} failed: {cause}; fix `Persist::migrate`")]
    MigrationFailed {
        /// The version of the stored state.
        from: u32,
        /// The error of the migration.
        cause: Arc<str>,
    },
    /// The processes of a key have ended three times in a row, without answering a message.
    #[error(
        "the durable process keeps exiting before it replies (last exit reason: \"{reason}\"); check \
         whether `init` stops or deletes the process"
    )]
    KeepsEnding {
        /// The exit reason of the last process.
        reason: Arc<str>,
    },
    /// The stored state does not fit its type.
    #[error(
        "the state of version {version} cannot be loaded: {cause}; give a new field `#[serde(default)]`, or \
         raise `VERSION` and convert it in `migrate`; after a rollback, run the program that wrote it"
    )]
    UnreadableState {
        /// The version of the stored state.
        version: u32,
        /// The error of decoding.
        cause: Arc<str>,
    },
    /// A value cannot be encoded, or decoded again.
    #[error("{what} cannot be stored: {cause}")]
    Unstorable {
        /// The value, such as `the state`.
        what: &'static str,
        /// The error of encoding or decoding.
        cause: Arc<str>,
    },
    /// Something exceeds a limit.
    #[error("{what} is {size}, which exceeds the limit of {limit}")]
    TooLarge {
        /// What is too large, such as `the size of the state in bytes`.
        what: &'static str,
        /// Its size.
        size: usize,
        /// The limit.
        limit: usize,
    },
    /// The handler has added a value to a [unique](crate::queries::Index::unique) index that another key has.
    #[error("duplicate value: another key has it in the unique index {index:?}")]
    Duplicate {
        /// The name of the index.
        index: Arc<str>,
    },
    /// The aggregate was [erased](crate::events::Aggregates::erase).
    #[error("the aggregate was erased, and takes no further commands; use another id")]
    Erased,
    /// No [record](crate::records) has this key: it was never created, or it was deleted.
    #[error("the record does not exist: it was never created, or was deleted; `.optional()` gives `None`")]
    NotFound,
    /// A [record](crate::records) cannot be created, because one has its key already.
    #[error("a record with this key exists already; use another key, or `.unless_exists()`")]
    AlreadyExists,
    /// The handler has added a reference to a [record](crate::records) that does not exist, or that
    /// belongs to another tenant.
    #[error(
        "the field `{field}` refers to a record that does not exist, or that belongs to another tenant; nothing \
         was changed"
    )]
    MissingTarget {
        /// The name of the field.
        field: Arc<str>,
    },
    /// A field of a [record](crate::records) or an item has a value that its table cannot have.
    #[error(
        "the value of the field `{field}` does not fit its column; nothing was changed. Round a decimal to the \
         digits of its column, or give the field a wider `#[table(column = …)]`"
    )]
    OutOfRange {
        /// The name of the field.
        field: Arc<str>,
    },
    /// A shared table refuses a write of the handler.
    #[error("the handler cannot write to a shared table: {cause}")]
    TableRefused {
        /// The error of the table.
        cause: Arc<str>,
    },
    /// A call, a cast, a timer or a posted message cannot be delivered to its handler.
    #[error("the message {name} cannot be delivered: {cause}")]
    Undeliverable {
        /// The [`NAME`](crate::DurableMessage::NAME) of the message.
        name: Arc<str>,
        /// Why.
        cause: Arc<str>,
    },
}

impl From<SharedTableError> for DurableError {
    fn from(error: SharedTableError) -> DurableError {
        DurableError::TableRefused { cause: error.to_string().into() }
    }
}

impl DurableError {
    /// The error with which the handler or the start of a call has failed, if that is the call's error.
    ///
    /// ```
    /// # use throng_durable::DurableError;
    /// fn is_taken(error: &throng_runtime::CallError) -> bool {
    ///     matches!(DurableError::of_call(error), Some(DurableError::Duplicate { .. }))
    /// }
    /// ```
    pub fn of_call(error: &CallError) -> Option<&DurableError> {
        match error {
            CallError::Exited { reason: Exit::Error(error), .. } => error.downcast_ref(),
            _ => None,
        }
    }

    pub(crate) fn unstorable(what: &'static str, cause: impl Display) -> DurableError {
        DurableError::Unstorable { what, cause: cause.to_string().into() }
    }

    pub(crate) fn undeliverable(name: &str, cause: impl Display) -> DurableError {
        DurableError::Undeliverable { name: name.into(), cause: cause.to_string().into() }
    }

    pub(crate) fn check_limit(what: &'static str, size: usize, limit: usize) -> Result<(), DurableError> {
        if size > limit { Err(DurableError::TooLarge { what, size, limit }) } else { Ok(()) }
    }
}
