//! The types of one name in the store, as functions.

use std::{any::TypeId, collections::BTreeMap};

#[cfg(feature = "schema")]
use throng_schema::{ItemKind, Part, Versions};

use super::order::Order;
use crate::format::{EntryId, IndexId, StoredState};

/// Decodes stored bytes, and returns why that failed.
pub(crate) type Decode = fn(&[u8]) -> Result<(), String>;
/// Decodes or converts the bytes of a version.
pub(crate) type DecodeVersion = fn(u32, &[u8]) -> Result<(), String>;

/// Computes the index entries of a key and its state, as its list has them.
pub(crate) type ListEntries = fn(&str, &StoredState) -> Result<BTreeMap<EntryId, u64>, String>;

/// The types of a `Durable`, of aggregates, or of a projector.
pub(crate) struct ProcessTypes {
    /// Converts JSON to the canonical JSON of a key.
    pub(crate) to_key: fn(&str) -> Result<String, String>,
    pub(crate) state: DecodeVersion,
    pub(crate) event: Option<DecodeVersion>,
    pub(crate) messages: Vec<(&'static str, Decode)>,
    pub(crate) indexes: Vec<Declaration>,
    pub(crate) collections: Vec<DeclaredCollection>,
    #[cfg(feature = "schema")]
    pub(crate) traced: TracedTypes,
    /// Its `Persist::VERSION`.
    pub(crate) version: u32,
    pub(crate) entries: ListEntries,
}

pub(crate) struct TableTypes {
    /// Decodes a key and its value.
    pub(crate) entry: fn(Vec<u8>, Vec<u8>) -> Result<(), String>,
    #[cfg(feature = "schema")]
    pub(crate) traced: TracedTypes,
}

/// What the lock file has of a name.
#[cfg(feature = "schema")]
#[derive(Clone)]
pub(crate) struct TracedTypes {
    pub(crate) kind: ItemKind,
    pub(crate) parts: Vec<Part>,
    pub(crate) versions: Option<Versions>,
}

/// Decodes a sorted value and the bytes that are stored with it.
pub(crate) type DecodePair = fn(&[u8], &[u8]) -> Result<(), String>;

pub(crate) type CheckParts = fn(&[u8]) -> Result<(), throng_codec::Error>;

/// An index without its types.
#[derive(Clone, Debug)]
pub struct Declaration {
    pub(crate) id: IndexId,
    pub(crate) types: TypeId,
    pub(crate) decode: DecodePair,
    pub(crate) check_prefix: CheckParts,
    pub(crate) check_string_follows: CheckParts,
    /// The types of the value and the summary.
    #[cfg(feature = "schema")]
    pub(crate) traced: [throng_schema::TracedType; 2],
    /// The type as which its function gets the key.
    pub(crate) key_type: Option<TypeId>,
    pub(crate) order: Order,
}

/// A collection without its types.
#[derive(Clone, Debug)]
pub struct DeclaredCollection {
    pub(crate) name: &'static str,
    pub(crate) types: TypeId,
    pub(crate) decode: DecodePair,
    /// The types of the key and the item.
    #[cfg(feature = "schema")]
    pub(crate) traced: [throng_schema::TracedType; 2],
    pub(crate) order: Order,
}
