//! The stored form of the items of collections, and of unfinished removals.

use serde::{Deserialize, Serialize};

use super::{MessageId, VERSION, keys::split_name, process_key};

/// Identifies the items of a process since its last deletion. Items of other generations are hidden.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Generation(pub(crate) MessageId);

/// What is left to remove of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cleanup {
    /// The messages and replies from before its erasure. The key of the task is their prefix.
    Erasure,
    /// The items of a generation. The key of the task is their prefix.
    Items,
    /// The events of an erased aggregate.
    Events,
    /// The references to a deleted record. Release 0.1.4 leaves such a task alone.
    References,
}

/// The start of the keys of a process's items, replies and cleanup tasks.
pub(crate) fn process_prefix(name: &str, key: &str) -> Vec<u8> {
    [process_key(name, key), vec![0]].concat()
}

pub(crate) fn encode_item(value: &[u8]) -> Vec<u8> {
    [&[VERSION], value].concat()
}

pub(crate) fn decode_item(stored: &[u8]) -> Result<&[u8], String> {
    stored.strip_prefix(&[VERSION]).ok_or_else(|| "unsupported format version; upgrade Throng".to_owned())
}

impl Generation {
    pub(crate) const BYTES: usize = 16;

    pub(crate) fn prefix(self, name: &str, key: &str) -> Vec<u8> {
        [&process_prefix(name, key)[..], &self.0.0.to_be_bytes(), &self.0.1.to_be_bytes()].concat()
    }

    pub(crate) fn collection_prefix(self, name: &str, key: &str, collection: &str) -> Vec<u8> {
        [&self.prefix(name, key), collection.as_bytes(), &[0]].concat()
    }
}

/// The parts of an item's key.
pub(crate) struct ItemKey<'a> {
    pub(crate) name: &'a str,
    pub(crate) key: &'a str,
    pub(crate) collection: &'a str,
    pub(crate) item: &'a [u8],
}

impl<'a> ItemKey<'a> {
    pub(crate) fn decode(bytes: &'a [u8]) -> Option<ItemKey<'a>> {
        let (name, rest) = split_name(bytes)?;
        let (key, rest) = split_name(rest)?;
        let (collection, item) = split_name(rest.get(Generation::BYTES..)?)?;
        Some(ItemKey { name, key, collection, item })
    }
}

impl Cleanup {
    /// The value of an `Erasure` whose record was unreadable, so that its timers have to be searched.
    pub(crate) const TIMERS_UNKNOWN: &[u8] = b"t";
    /// The value of an `Events` that waits for no projector.
    pub(crate) const FORCED: &[u8] = b"f";
    /// The value of a `References` whose record was erased, so that its dependants are erased too.
    pub(crate) const ERASED: &[u8] = b"e";

    pub(crate) fn references_key(name: &str, key: &str) -> Vec<u8> {
        [&process_prefix(name, key)[..], b"r"].concat()
    }

    pub(crate) fn events_key(kind: &str, id: &str) -> Vec<u8> {
        [&process_prefix(kind, id)[..], b"e"].concat()
    }

    /// Returns the name and the key of the process too. It is `None` for a task of a later release.
    pub(crate) fn decode(task: &[u8]) -> Option<(&str, &str, Cleanup)> {
        let (name, rest) = split_name(task)?;
        match split_name(rest)? {
            (key, []) => Some((name, key, Cleanup::Erasure)),
            (key, b"e") => Some((name, key, Cleanup::Events)),
            (key, b"r") => Some((name, key, Cleanup::References)),
            (key, generation) if generation.len() == Generation::BYTES => Some((name, key, Cleanup::Items)),
            _ => None,
        }
    }
}
