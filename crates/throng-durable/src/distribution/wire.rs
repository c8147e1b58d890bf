//! The messages between the hosts of one `Durable`, version 1 (pure).
//!
//! A message is the version as one byte, followed by MessagePack with field names. So a later release can add
//! fields.

use std::{borrow::Cow, collections::BTreeMap, sync::Arc};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use throng_codec::stored;
use throng_runtime::{CallError, telemetry::TraceContext};

use super::{
    scans::{Offer, ScanRole},
    wire_error::{self, WireStoreError},
};
use crate::{
    format::{Blob, IndexId},
    process::Idempotency,
    store::Rank,
    time::Timestamp,
};

const VERSION: u8 = 1;

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Message {
    /// Its answer is the receiver's announcement.
    Announce(Announcement),
    Attempt(Attempt),
    /// Asks the receiver to end the process of a key. It answers when the process has ended.
    Release {
        key: Arc<str>,
    },
    /// A stored message for one of the receiver's keys is due.
    Scan,
    /// Asks the receiver to deliver the stored messages of a key whose state is too new for the sender.
    Adopt {
        key: Arc<str>,
    },
    /// Asks the receiver to pass a message on to a node that the sender has no link with, and to return its
    /// answer.
    Relay {
        to: Arc<str>,
        stream: Option<u64>,
        message: Blob,
    },
    /// A message of another node, which the sender passes on.
    Relayed {
        from: Arc<str>,
        message: Blob,
    },
    /// Due messages that the sender has read for the receiver. Release 0.1.2 never gets it.
    Offer(Offer),
}

/// What a host says of itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Announcement {
    /// Identifies the program. Of two announcements of one program, the higher sequence number counts.
    pub(super) incarnation: u64,
    pub(super) sequence: u64,
    /// It is zero while the host takes no keys.
    pub(super) weight: u32,
    /// Its `Persist::VERSION_MAX`.
    pub(super) version: u32,
    /// Whether it may still run processes of keys that it no longer owns.
    pub(super) is_moving: bool,
    /// The id of its store, once that is known.
    pub(super) store: Option<Arc<str>>,
    /// Why it has given up its keys, if it cannot reach the store.
    pub(super) outage: Option<WireStoreError>,
    /// The other hosts with which it has links. It may be empty for a node that sends heartbeats.
    pub(super) links: Vec<Arc<str>>,
    /// Its wall clock.
    pub(super) clock: Timestamp,
    /// The indexes that it declares. Only release 0.1.2 has no list.
    pub(super) indexes: Option<Vec<IndexId>>,
    /// Its part in reading the due messages.
    #[serde(default, skip_serializing_if = "ScanRole::is_unsupported")]
    pub(super) scan: ScanRole,
    /// The shards whose keys it has given up, each with the reason.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) shard_outages: BTreeMap<Arc<str>, WireStoreError>,
    /// Whether it tells the watches of other nodes of its commits. Releases up to 0.1.3 do not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) sends_notices: bool,
}

/// One attempt to deliver a call or a cast.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Attempt {
    pub(super) key: Arc<str>,
    pub(super) name: Cow<'static, str>,
    pub(super) body: Blob,
    /// The incarnation of the sender.
    pub(super) caller: u64,
    /// A host that has refused one attempt of a round refuses the rest, so that none overtakes it.
    pub(super) round: u64,
    /// The owner is chosen among the hosts with at least this version.
    pub(super) version_min: u32,
    /// Whether the host has to serve it even if it sees another owner.
    pub(super) is_forced: bool,
    /// It is missing for a cast.
    pub(super) call: Option<CallAttempt>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct CallAttempt {
    pub(super) number: u64,
    /// It counts from 1.
    pub(super) attempt: u32,
    /// The caller awaits no call to this key with a lower number.
    pub(super) lowest: u64,
    /// Higher numbers that were answered, and of which no copy exists.
    pub(super) confirmed: Vec<u64>,
    /// Whether a process may have taken an earlier attempt.
    pub(super) is_retry: bool,
    pub(super) remaining_micros: u64,
    /// The end of the timeout by the receiver's wall clock. It exposes an attempt that was under way for
    /// long.
    pub(super) deadline: Option<Timestamp>,
    pub(super) idempotency: Option<Idempotency>,
    /// The span of the call, if it is exported. Release 0.1.2 ignores it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) trace: Option<WireTrace>,
    /// Releases up to 0.1.3 ignore it.
    #[serde(default, skip_serializing_if = "Rank::is_normal")]
    pub(super) rank: Rank,
}

/// A [`TraceContext`]. MessagePack's numbers have 64 bits.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct WireTrace {
    high: u64,
    low: u64,
    span: u64,
    flags: u8,
}

impl From<TraceContext> for WireTrace {
    fn from(TraceContext { trace_id, span_id, flags }: TraceContext) -> WireTrace {
        WireTrace { high: (trace_id >> 64) as u64, low: trace_id as u64, span: span_id, flags }
    }
}

impl From<WireTrace> for TraceContext {
    fn from(WireTrace { high, low, span, flags }: WireTrace) -> TraceContext {
        TraceContext { trace_id: u128::from(high) << 64 | u128::from(low), span_id: span, flags }
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Answer {
    Announced(Announcement),
    /// The reply to a call. It is empty for a cast that a process has taken, and for a release.
    Done(Blob),
    /// Another attempt would fail too.
    Failed(#[serde(with = "wire_error")] CallError),
    /// The host has not queued the attempt.
    Refused(Announcement),
    /// The host has queued the attempt, and cannot finish it.
    HandedBack {
        error: Option<WireStoreError>,
        was_taken: bool,
    },
    /// The node that was asked to relay the message has not delivered it.
    NotRelayed,
}

pub(super) fn encode(value: &impl Serialize) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(256);
    bytes.push(VERSION);
    stored::encode_plain(value, &mut bytes).expect("messages are flat, and their `Serialize` does not fail");
    bytes
}

pub(super) fn decode<T: DeserializeOwned + Send>(bytes: &[u8]) -> Result<T, String> {
    match bytes.split_first() {
        Some((&VERSION, rest)) => stored::decode(rest).map_err(|error| error.to_string()),
        Some((version, _)) => {
            Err(format!("unsupported format version {version}; this release supports version {VERSION}"))
        }
        None => Err("the message is empty".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::StoreError;

    #[test]
    fn z8_an_announcement_has_the_outages_of_shards_only_while_there_are_any() {
        let mut announcement = Announcement::default();
        assert!(encode(&announcement).ends_with(b"\xa7indexes\xc0"));
        announcement.shard_outages.insert("two".into(), WireStoreError(StoreError::unavailable("x")));
        let bytes = encode(&announcement);
        assert!(bytes.ends_with(b"\xadshard_outages\x81\xa3two\x81\xabUnavailable\xa1x"));
        assert_eq!(decode(&bytes), Ok(announcement));
    }
}
