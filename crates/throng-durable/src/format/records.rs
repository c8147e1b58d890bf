//! The stored values.
//!
//! The record of a process lists its timers, and their messages are in a space that is sorted by time. So a
//! process starts with one read, and a message that is not due needs no memory.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Blob, CallLog, MessageId};
use crate::time::Timestamp;

/// What the store has of one process. Every commit of the process rewrites it, on condition of its revision.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Record {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) state: Option<StoredState>,
    /// The timers by name. A message of a timer that is not here was replaced or cancelled.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) timers: BTreeMap<String, Timer>,
    #[serde(skip_serializing_if = "CallLog::is_empty")]
    pub(crate) calls: CallLog,
    /// When expired calls were last dropped (U55). Release 0.1.2 ignores it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) pruned_at: Option<Timestamp>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredState {
    /// The `Persist::VERSION` of the program that wrote it.
    pub(crate) version: u32,
    pub(crate) bytes: Blob,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Timer {
    pub(crate) due: Timestamp,
    pub(crate) id: MessageId,
}

/// A durable message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MessageRecord {
    /// The `DurableMessage::NAME` of its type.
    pub(crate) name: String,
    pub(crate) body: Blob,
    /// The name of its timer, unless it was posted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) timer: Option<String>,
    /// The number of failed deliveries, and the reason of the last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) failure: Option<(u32, String)>,
    /// The revision that it had before its first failure, by which an erasure tells its age.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) first_revision: Option<u64>,
    /// What follows from the cause of its sender. Unlike its id, it is the same after a restore.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) cause: Option<MessageId>,
}

/// The reply to a call with an idempotency key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KeyedReply {
    /// A hash of the message's name and arguments.
    pub(crate) fingerprint: u64,
    /// A second hash, which release 0.1.2 does not write. The first ignores the order of the bytes if the
    /// arguments have collections of unknown order, such as JSON objects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) exact: Option<u64>,
    /// Release 0.1.2 does not write it either.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) sparse: Option<SparseFingerprint>,
    /// The time in the key of its expiry, which an erasure would otherwise have to search.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) expires: Option<Timestamp>,
    /// It is missing while the reply is deferred, and if the reply is too large.
    pub(crate) reply: Option<Blob>,
}

/// Recognises a repeat after a deploy has added or removed an empty argument or field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SparseFingerprint {
    /// A hash of the message without its empty fields.
    pub(crate) values: u64,
    /// A hash of the names of all fields. While it is equal, the exact fingerprint decides.
    pub(crate) names: u64,
}

impl Record {
    /// Whether a message is that of a timer that is set.
    pub(crate) fn lists(&self, timer: &str, id: MessageId) -> bool {
        self.timers.get(timer).is_some_and(|timer| timer.id == id)
    }

    /// Whether the record has neither state nor timers, so that it can go when its calls have expired.
    pub(crate) fn has_only_calls(&self) -> bool {
        self.state.is_none() && self.timers.is_empty()
    }
}
