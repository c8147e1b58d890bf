//! The stored form of durable processes, version 1.
//!
//! `name` is the name of a [`Durable`](crate::Durable), and `key` the JSON of a process's key. Neither has a
//! zero byte. Times are microseconds since 1970, in eight big-endian bytes, so that entries are sorted by
//! time.
//!
//! | space | key | value |
//! |---|---|---|
//! | `throng.processes` | `name 0 key` | [`Record`] |
//! | `throng.messages` | `name 0 due id key` | [`MessageRecord`] |
//! | `throng.failing` | `name 0 next-attempt id key` | [`MessageRecord`] of a message whose handler has failed |
//! | `throng.replies` | `name 0 key 0 idempotency-key` | [`KeyedReply`] |
//! | `throng.expiry` | `name 0 time 'k' key 0 idempotency-key` | empty: removes that reply |
//! | `throng.expiry` | `name 0 time 'p' key` | empty: removes the record, if it has only expired calls |
//! | `throng.permanent` | `name 0 key` | empty: the process is permanent |
//! | `throng.permanent` | `name` | empty: each change of that list rewrites it |
//! | `throng.entries` | `name 0 index value 0 key`, without `key` if the index is unique | `1 0 summary`, or `1 key 0 summary` if it is unique |
//! | `throng.lists` | `name 0 key` | [`ProcessList`] |
//! | `throng.indexes` | `name 0 index` | [`IndexRecord`] |
//! | `throng.items` | `name 0 key 0 generation collection 0 value` | the item |
//! | `throng.cleanup` | `name 0 key 0 generation`, `name 0 key 0 'e'`, `name 0 key 0 'r'`, or `name 0 key 0` | empty, or a flag: a [`Cleanup`] |
//! | `throng.removed` | the position of an erased event | two bytes of its [fingerprint](Checkpoint) |
//! | `throng.events`, with a feed | `name 0 key 0 version` | [`EventRecord`]. The state of its process is a [`StreamHead`] |
//! | `throng.layouts` | `name` | the [`Layout`] of its events |
//! | `throng.events.SLOT.NAME`, with a feed | as `throng.events` | the events of one slot of a sharded kind |
//! | `throng.slot_removed` | `name 0 slot position` | as `throng.removed`, for such a feed |
//! | `throng.projections`, with a feed | `projector`, or `projector 0 partition` | [`ProjectionRecord`] |
//!
//! `index` is an [`IndexId`], and `value` is in the [ordered encoding](throng_codec::ordered).
//!
//! A value is the version as one byte, followed by MessagePack with field names.

mod blob;
mod call_log;
mod events;
pub(crate) mod exact_json;
pub(crate) mod files;
mod indexes;
mod items;
pub(crate) mod json;
mod keys;
mod projections;
mod records;
pub(crate) mod references;
mod slots;

use serde::{Serialize, de::DeserializeOwned};
use throng_codec::stored;

pub use self::{
    blob::Blob,
    events::Feed,
    keys::MessageId,
    projections::Checkpoint,
    slots::{SLOTS, slot_of},
};
pub(crate) use self::{
    call_log::{CallId, CallLog, Seen},
    events::{AggregateSnapshot, EventKey, EventRecord, Layout, StreamHead},
    indexes::{Drift, EntryId, Findings, IndexEntry, IndexId, IndexRecord, ProcessList},
    items::{Cleanup, Generation, ItemKey, decode_item, encode_item, process_prefix},
    keys::{
        Expiry, ExpiryKey, MessageKey, name_prefix, process_key, reply_key, split_name, split_process_key,
    },
    projections::{ProjectionRecord, StoredStop},
    records::{KeyedReply, MessageRecord, Record, SparseFingerprint, StoredState, Timer},
    slots::{SLOT_SPACES, SlotId, slot_feed},
};
use crate::store::{Space, StoreError};

pub(crate) static PROCESSES: Space = Space::of_throng("throng.processes");
pub(crate) static MESSAGES: Space = Space::of_throng("throng.messages");
pub(crate) static FAILING: Space = Space::of_throng("throng.failing");
pub(crate) static REPLIES: Space = Space::of_throng("throng.replies");
pub(crate) static EXPIRY: Space = Space::of_throng("throng.expiry");
pub(crate) static PERMANENT: Space = Space::of_throng("throng.permanent");
pub(crate) static ENTRIES: Space = Space::of_throng("throng.entries");
pub(crate) static LISTS: Space = Space::of_throng("throng.lists");
pub(crate) static INDEXES: Space = Space::of_throng("throng.indexes");
pub(crate) static ITEMS: Space = Space::of_throng("throng.items");
pub(crate) static CLEANUP: Space = Space::of_throng("throng.cleanup");
pub(crate) static REMOVED: Space = Space::of_throng("throng.removed");
pub(crate) static LEASES: Space = Space::of_throng("throng.leases");
pub(crate) static CLAIMS: Space = Space::of_throng("throng.claims");
pub(crate) static LAYOUTS: Space = Space::of_throng("throng.layouts");
pub(crate) static SLOT_REMOVED: Space = Space::of_throng("throng.slot_removed");
pub(crate) static EVENTS: Space = Space::feed_of_throng("throng.events");
/// It has a feed because PostgreSQL announces only the changes of feeds to other nodes.
pub(crate) static PROJECTIONS: Space = Space::feed_of_throng("throng.projections");

const VERSION: u8 = 1;

/// Encodes a value of this module.
///
/// # Panics
///
/// If its `Serialize` fails.
pub fn encode(value: &impl Serialize) -> Vec<u8> {
    let mut bytes = vec![VERSION];
    stored::encode_plain(value, &mut bytes).expect("records are flat, and their `Serialize` does not fail");
    bytes
}

/// Decodes one of Throng's own records.
///
/// # Errors
///
/// It is damaged, or has a later version.
pub fn decode<T: DeserializeOwned + Send>(bytes: &[u8]) -> Result<T, StoreError> {
    match bytes.split_first() {
        Some((&VERSION, rest)) => stored::decode(rest)
            .map_err(|error| StoreError::damaged(format_args!("an entry cannot be decoded: {error}"))),
        Some((version @ 2.., _)) => Err(StoreError::invalid(format_args!(
            "a store entry has unsupported format version {version}; upgrade Throng"
        ))),
        _ => Err(StoreError::damaged("an entry has no format version")),
    }
}
