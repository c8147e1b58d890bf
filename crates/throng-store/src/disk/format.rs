//! The format of a table's file, version 1 (Q12).
//!
//! The file is a redb database. Its keys and values are plain bytes, so they do not depend on redb's encodings. Types
//! that have two forms, such as IP addresses, are in their human-readable one: serde needs that within tagged enums.
//!
//! | redb table | key | value |
//! |---|---|---|
//! | `header` | `version` | the version, in four bytes, big-endian |
//! | `header` | `name` | the name of the table, in UTF-8 |
//! | `header` | `writer` | random bytes of the open table that wrote last, if any has |
//! | `entries` | the key, as MessagePack with field names | the milliseconds of the last write since the Unix epoch, in eight bytes, big-endian; then the value, as MessagePack with field names |

use redb::TableDefinition;
use rmp_serde::{Deserializer, Serializer};
use serde::{Serialize, de::DeserializeOwned};

use crate::error::WriteError;

pub(super) const VERSION: u32 = 1;
pub(super) const HEADER: TableDefinition<&[u8], &[u8]> = TableDefinition::new("header");
pub(super) const ENTRIES: TableDefinition<&[u8], &[u8]> = TableDefinition::new("entries");
pub(super) const VERSION_KEY: &[u8] = b"version";
pub(super) const NAME_KEY: &[u8] = b"name";
pub(super) const WRITER_KEY: &[u8] = b"writer";
/// Deeper values could overflow the stack.
const DEPTH_MAX: usize = 128;

pub(crate) fn encode_key(key: &impl Serialize) -> Result<Vec<u8>, WriteError> {
    append(Vec::new(), key)
}

pub(crate) fn encode_value(value: &impl Serialize, written_at: u64) -> Result<Vec<u8>, WriteError> {
    append(written_at.to_be_bytes().into(), value)
}

pub(super) fn decode_key<K: DeserializeOwned>(bytes: &[u8]) -> Result<K, String> {
    decode(bytes).map_err(|error| format!("its key: {error}"))
}

/// Returns the value and when it was written.
pub(super) fn decode_value<V: DeserializeOwned>(bytes: &[u8]) -> Result<(V, u64), String> {
    let (written_at, value) = bytes.split_first_chunk().ok_or("it has no time")?;
    let value = decode(value).map_err(|error| format!("its value: {error}"))?;
    Ok((value, u64::from_be_bytes(*written_at)))
}

/// Refuses an entry that could not be loaded again: it would keep the whole table from opening.
pub(crate) fn check<K: DeserializeOwned + Eq, V: DeserializeOwned>(
    key: &K,
    encoded_key: &[u8],
    encoded: &[u8],
) -> Result<(), WriteError> {
    let decoded = decode_value::<V>(encoded).and_then(|_| decode_key::<K>(encoded_key));
    let same =
        decoded.and_then(|decoded| if decoded == *key { Ok(()) } else { Err("its key changes".to_owned()) });
    same.map_err(|detail| WriteError::Encode(format!("it could not be loaded again: {detail}")))
}

fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, rmp_serde::decode::Error> {
    let mut deserializer = Deserializer::from_read_ref(bytes).with_human_readable();
    deserializer.set_max_depth(DEPTH_MAX);
    T::deserialize(&mut deserializer)
}

fn append(mut bytes: Vec<u8>, value: &impl Serialize) -> Result<Vec<u8>, WriteError> {
    value
        .serialize(&mut Serializer::new(&mut bytes).with_struct_map().with_human_readable())
        .map_err(|error| WriteError::Encode(error.to_string()))?;
    Ok(bytes)
}
