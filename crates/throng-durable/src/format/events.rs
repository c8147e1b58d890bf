//! The stored form of events, and of the state of an aggregate's process.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Blob, EVENTS, REMOVED, SLOT_REMOVED, SLOTS, StoredState, slot_feed};
use crate::{
    store::{Revision, Space, StoreError},
    time::Timestamp,
};

/// The feeds that have the events of a kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Layout {
    #[default]
    OneFeed,
    Slots,
}

/// A feed of events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Feed {
    /// The one feed of all kinds that are not sharded.
    Common,
    /// The feed of one slot of a sharded kind.
    Slot(u16),
}

/// The parts of an event's key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct EventKey<'a> {
    pub(crate) kind: &'a str,
    /// The JSON of the aggregate's id.
    pub(crate) id: &'a str,
    pub(crate) version: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct EventRecord {
    /// The `Aggregate::EVENT_SCHEMA` of the program that wrote it.
    pub(crate) schema: u32,
    pub(crate) body: Blob,
    pub(crate) time: Timestamp,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) causation: Option<Arc<str>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) correlation: Option<Arc<str>>,
}

/// The state in the record of an aggregate's process.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct StreamHead {
    /// The number of its events.
    pub(crate) version: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) snapshot: Option<AggregateSnapshot>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct AggregateSnapshot {
    /// The number of events that it includes.
    pub(crate) version: u64,
    /// The `Aggregate::SNAPSHOT_SCHEMA` of the program that wrote it.
    pub(crate) schema: u32,
    /// The `Aggregate::EVENT_SCHEMA` of that program. Another `upcast` may give another state.
    #[serde(default = "first_schema")]
    pub(crate) event_schema: u32,
    pub(crate) state: Blob,
}

fn first_schema() -> u32 {
    1
}

impl Feed {
    pub(crate) fn space(self, kind: &str) -> Space {
        match self {
            Feed::Common => EVENTS.clone(),
            Feed::Slot(slot) => slot_feed(kind, slot),
        }
    }

    /// The position that applications and operators see. It includes the slot, so it identifies the event.
    pub(crate) fn public_position(self, Revision(position): Revision) -> Revision {
        match self {
            Feed::Common => Revision(position),
            Feed::Slot(slot) => Revision(position.saturating_mul(SLOTS.into()).saturating_add(slot.into())),
        }
    }

    /// Where the fingerprint of an erased event stays.
    pub(crate) fn removed_key(self, kind: &str, position: u64) -> (&'static Space, Vec<u8>) {
        let position = position.to_be_bytes();
        match self {
            Feed::Common => (&REMOVED, position.to_vec()),
            Feed::Slot(slot) => {
                (&SLOT_REMOVED, [kind.as_bytes(), &[0], &slot.to_be_bytes(), &position].concat())
            }
        }
    }
}

impl EventRecord {
    /// The value of a marker. Its schema stops the readers of release 0.1.2.
    pub(crate) fn marker(time: Timestamp) -> EventRecord {
        EventRecord { schema: u32::MAX, body: Blob::default(), time, causation: None, correlation: None }
    }
}

impl StoredState {
    /// The state of an erased aggregate. Release 0.1.2 refuses its version, and so cannot revive it.
    pub(crate) fn erased() -> StoredState {
        StoredState { version: u32::MAX, bytes: b"\xa6erased".to_vec().into() }
    }

    pub(crate) fn is_erased(&self) -> bool {
        self.version == u32::MAX && *self == StoredState::erased()
    }
}

impl<'a> EventKey<'a> {
    /// The version of the marker that ends the stream of an erased aggregate (U46).
    pub(crate) const MARKER_VERSION: u64 = u64::MAX;

    pub(crate) fn marker(kind: &'a str, id: &'a str) -> EventKey<'a> {
        EventKey { kind, id, version: EventKey::MARKER_VERSION }
    }

    pub(crate) fn is_marker(key: &[u8]) -> bool {
        key.ends_with(&EventKey::MARKER_VERSION.to_be_bytes())
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        [self.kind.as_bytes(), &[0], self.id.as_bytes(), &[0], &self.version.to_be_bytes()].concat()
    }

    pub(crate) fn decode(bytes: &'a [u8]) -> Result<EventKey<'a>, StoreError> {
        let decode = || {
            let (stream, version) = bytes.split_last_chunk()?;
            let (kind, id) = str::from_utf8(stream).ok()?.strip_suffix('\0')?.split_once('\0')?;
            Some(EventKey { kind, id, version: u64::from_be_bytes(*version) })
        };
        decode().ok_or_else(|| StoreError::damaged("the key of an event is malformed"))
    }
}
