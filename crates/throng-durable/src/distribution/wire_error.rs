//! The errors of calls between hosts (pure). A `StoreError` or a `DurableError` keeps its type.

use std::{sync::Arc, time::Duration};

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use throng_runtime::{CallError, Exit, Panic, Target};

use crate::{process::DurableError, store::StoreError};

/// The longest text of a reason.
const TEXT_BYTES_MAX: usize = 4 << 10;

/// The values of the fields `what`, also those of `throng-raft`. Another value arrives as `a value`.
const SUBJECTS: &[&str] = &[
    "the state",
    "the reply",
    "the message",
    "the key",
    "the value",
    "the transaction",
    "the encoded transaction",
    "the name of the space",
    "a page of the snapshot",
    "an event",
    "the size of the state in bytes",
    "the size of one handler's timers and posted messages in bytes",
    "the size of one handler's index entries, items, timers, posted messages and parts in bytes",
    "a `CommitPart`",
    "the length of a timer's name in bytes",
    "the number of the process's timers",
    "the size of one handler's writes to shared tables in bytes",
    "the size of one command's events in bytes",
    "the size of the commands in bytes",
    "an index entry",
    "an item",
    "the size of an index entry's summary in bytes",
    "the number of the process's index entries",
    "the size of an indexed value or an item's key in bytes",
    "the size of an item in bytes",
    DUPLICATE,
    ERASED,
    NOT_FOUND,
    ALREADY_EXISTS,
    MISSING_TARGET,
    OUT_OF_RANGE,
];

/// Release 0.1.2 lacks the variant `Duplicate`, so it travels as `Unstorable` with this subject.
const DUPLICATE: &str = "a duplicate";
/// The same for the variant `Erased`.
const ERASED: &str = "a command for an erased aggregate";
/// The same for the errors of records, which release 0.1.4 lacks.
const NOT_FOUND: &str = "a call to a missing record";
const ALREADY_EXISTS: &str = "a second record with one key";
const MISSING_TARGET: &str = "a reference to a missing record";
const OUT_OF_RANGE: &str = "a value that does not fit its column";

/// With the alias, serde does not try to borrow the text.
type Subject = &'static str;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct WireStoreError(#[serde(with = "StoreErrorForm")] pub(super) StoreError);

#[derive(Serialize, Deserialize)]
#[serde(remote = "StoreError")]
enum StoreErrorForm {
    Conflict,
    Unavailable(Arc<str>),
    Unconfirmed(Arc<str>),
    Overloaded,
    TooLarge {
        #[serde(deserialize_with = "subject")]
        what: Subject,
        bytes: usize,
        limit: usize,
    },
    Damaged(Arc<str>),
    Invalid(Arc<str>),
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "DurableError")]
enum DurableErrorForm {
    NotDurable,
    NotLoaded,
    NewerState {
        stored: u32,
        known: u32,
    },
    MigrationFailed {
        from: u32,
        cause: Arc<str>,
    },
    KeepsEnding {
        reason: Arc<str>,
    },
    UnreadableState {
        version: u32,
        cause: Arc<str>,
    },
    Unstorable {
        #[serde(deserialize_with = "subject")]
        what: Subject,
        cause: Arc<str>,
    },
    TooLarge {
        #[serde(deserialize_with = "subject")]
        what: Subject,
        size: usize,
        limit: usize,
    },
    Duplicate {
        index: Arc<str>,
    },
    Erased,
    NotFound,
    AlreadyExists,
    MissingTarget {
        field: Arc<str>,
    },
    OutOfRange {
        field: Arc<str>,
    },
    TableRefused {
        cause: Arc<str>,
    },
    Undeliverable {
        name: Arc<str>,
        cause: Arc<str>,
    },
}

#[derive(Serialize, Deserialize)]
enum Failure {
    NoProcess,
    Timeout(Duration),
    Exited(Reason),
    ReplyDropped,
    Overloaded,
    Panicked(Reason),
    CallingSelf,
    NoConnection,
    NotAccepted(Arc<str>),
}

#[derive(Serialize, Deserialize)]
enum Reason {
    Normal,
    Shutdown,
    ShutdownWith(String),
    Killed,
    NoProcess,
    NoConnection,
    Timeout,
    Panic {
        message: String,
        location: Option<String>,
    },
    Store(WireStoreError),
    Durable(#[serde(with = "DurableErrorForm")] DurableError),
    /// The text of an error of another type.
    Error(String),
    Other(String),
}

pub(super) fn serialize<S: Serializer>(error: &CallError, serializer: S) -> Result<S::Ok, S::Error> {
    let (target, failure) = match error {
        CallError::NoProcess { target } => (target, Failure::NoProcess),
        CallError::Timeout { target, after } => (target, Failure::Timeout(*after)),
        CallError::Exited { target, reason } => (target, Failure::Exited(reason.into())),
        CallError::ReplyDropped { target } => (target, Failure::ReplyDropped),
        CallError::Overloaded { target } => (target, Failure::Overloaded),
        CallError::Panicked { target, reason } => (target, Failure::Panicked(reason.into())),
        CallError::CallingSelf { target } => (target, Failure::CallingSelf),
        CallError::NoConnection { target } => (target, Failure::NoConnection),
        CallError::NotAccepted { target, reason } => (target, Failure::NotAccepted(reason.clone())),
        other => (&Target::Name("a process".into()), Failure::Exited(Reason::Other(cut(other)))),
    };
    (target.to_string(), failure).serialize(serializer)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<CallError, D::Error> {
    let (name, failure) = <(Arc<str>, Failure)>::deserialize(deserializer)?;
    let target = Target::Name(name);
    Ok(match failure {
        Failure::NoProcess => CallError::NoProcess { target },
        Failure::Timeout(after) => CallError::Timeout { target, after },
        Failure::Exited(reason) => CallError::Exited { target, reason: reason.into() },
        Failure::ReplyDropped => CallError::ReplyDropped { target },
        Failure::Overloaded => CallError::Overloaded { target },
        Failure::Panicked(reason) => CallError::Panicked { target, reason: reason.into() },
        Failure::CallingSelf => CallError::CallingSelf { target },
        Failure::NoConnection => CallError::NoConnection { target },
        Failure::NotAccepted(reason) => CallError::NotAccepted { target, reason },
    })
}

impl From<&Exit> for Reason {
    fn from(exit: &Exit) -> Reason {
        match exit {
            Exit::Normal => Reason::Normal,
            Exit::Shutdown => Reason::Shutdown,
            Exit::ShutdownWith(text) => Reason::ShutdownWith(cut(text)),
            Exit::Killed => Reason::Killed,
            Exit::NoProcess => Reason::NoProcess,
            Exit::NoConnection => Reason::NoConnection,
            Exit::Timeout => Reason::Timeout,
            Exit::Panic(panic) => {
                Reason::Panic { message: cut(panic.message()), location: panic.location().map(cut) }
            }
            Exit::Error(error) => match (error.downcast_ref().cloned(), error.downcast_ref().cloned()) {
                (Some(error), _) => Reason::Store(WireStoreError(error)),
                (_, Some(error)) => Reason::Durable(to_released(error)),
                // The receiver's `Exit` adds the prefix again.
                (None, None) => {
                    let text = exit.to_string();
                    Reason::Error(cut(text.strip_prefix("error: ").unwrap_or(&text)))
                }
            },
            other => Reason::Other(cut(other)),
        }
    }
}

impl From<Reason> for Exit {
    fn from(reason: Reason) -> Exit {
        match reason {
            Reason::Normal => Exit::Normal,
            Reason::Shutdown => Exit::Shutdown,
            Reason::ShutdownWith(text) => Exit::shutdown_with(text),
            Reason::Killed => Exit::Killed,
            Reason::NoProcess => Exit::NoProcess,
            Reason::NoConnection => Exit::NoConnection,
            Reason::Timeout => Exit::Timeout,
            Reason::Panic { message, location } => Exit::Panic(Arc::new(Panic::new(message, location))),
            Reason::Store(WireStoreError(error)) => error.into(),
            Reason::Durable(error) => from_released(error).into(),
            Reason::Error(text) => Exit::boxed(text),
            Reason::Other(text) => Exit::other(text),
        }
    }
}

/// Replaces the variants that an earlier release lacks.
fn to_released(error: DurableError) -> DurableError {
    match error {
        DurableError::Duplicate { index } => DurableError::Unstorable { what: DUPLICATE, cause: index },
        DurableError::Erased => DurableError::unstorable(ERASED, error),
        DurableError::NotFound => DurableError::unstorable(NOT_FOUND, error),
        DurableError::AlreadyExists => DurableError::unstorable(ALREADY_EXISTS, error),
        DurableError::MissingTarget { field } => {
            DurableError::Unstorable { what: MISSING_TARGET, cause: field }
        }
        DurableError::OutOfRange { field } => DurableError::Unstorable { what: OUT_OF_RANGE, cause: field },
        other => other,
    }
}

fn from_released(error: DurableError) -> DurableError {
    match error {
        DurableError::Unstorable { what: DUPLICATE, cause } => DurableError::Duplicate { index: cause },
        DurableError::Unstorable { what: ERASED, .. } => DurableError::Erased,
        DurableError::Unstorable { what: NOT_FOUND, .. } => DurableError::NotFound,
        DurableError::Unstorable { what: ALREADY_EXISTS, .. } => DurableError::AlreadyExists,
        DurableError::Unstorable { what: MISSING_TARGET, cause } => {
            DurableError::MissingTarget { field: cause }
        }
        DurableError::Unstorable { what: OUT_OF_RANGE, cause } => DurableError::OutOfRange { field: cause },
        other => other,
    }
}

fn subject<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Subject, D::Error> {
    let text = String::deserialize(deserializer)?;
    Ok(SUBJECTS.iter().copied().find(|known| *known == text).unwrap_or("a value"))
}

fn cut(text: impl ToString) -> String {
    let mut text = text.to_string();
    text.truncate(text.floor_char_boundary(TEXT_BYTES_MAX));
    text
}
