//! The format of a table's file, version 1 (Q12).
//!
//! The file is a redb database. Its keys and values are plain bytes, so they do not depend on redb's
//! encodings. [`throng_codec::stored`] encodes them. A key always has the plain form.
//!
//! | redb table | key | value |
//! |---|---|---|
//! | `header` | `version` | the version, in four bytes, big-endian |
//! | `header` | `name` | the name of the table, in UTF-8 |
//! | `header` | `writer` | random bytes of the last transaction that changed entries, if any has |
//! | `entries` | the key | the milliseconds of the last write since the Unix epoch, in eight bytes, big-endian; then the value |
//!
//! Each entry is decoded before it is accepted. serde can write what it cannot read, and one such entry would
//! keep the table from opening.

use redb::TableDefinition;
use serde::Serialize;
use throng_codec::stored;

use crate::{
    bounds::{TableKey, TableValue},
    error::WriteError,
};

pub(super) const VERSION: u32 = 1;
pub(super) const HEADER: TableDefinition<&[u8], &[u8]> = TableDefinition::new("header");
pub(super) const ENTRIES: TableDefinition<&[u8], &[u8]> = TableDefinition::new("entries");
pub(super) const VERSION_KEY: &[u8] = b"version";
pub(super) const NAME_KEY: &[u8] = b"name";
pub(super) const WRITER_KEY: &[u8] = b"writer";

/// The key may have any depth: it may be stored already, or belong to a table without a file.
pub(crate) fn encode_key(key: &impl Serialize) -> Result<Vec<u8>, WriteError> {
    let mut bytes = Vec::new();
    stored::encode_unlimited(key, &mut bytes).map_err(refusal)?;
    Ok(bytes)
}

/// Refuses a value that would not be loaded equal. One that could not be loaded would keep the table from
/// opening.
pub(crate) fn encode_value<V: TableValue>(value: &V, written_at: u64) -> Result<Vec<u8>, WriteError> {
    let mut bytes = written_at.to_be_bytes().into();
    stored::encode(value, &mut bytes).map_err(refusal)?;
    decode_value::<V>(&bytes).map_err(|detail| unloadable(&detail))?;
    Ok(bytes)
}

/// Encodes a value only for its size: a table without a file never decodes it.
pub(crate) fn encode_unchecked(value: &impl Serialize, written_at: u64) -> Result<Vec<u8>, WriteError> {
    let mut bytes = written_at.to_be_bytes().into();
    stored::encode_unlimited(value, &mut bytes).map_err(refusal)?;
    Ok(bytes)
}

/// Refuses a new key that is too deep, or would not be loaded equal.
pub(crate) fn check_key<K: TableKey>(key: &K) -> Result<(), WriteError> {
    let mut bytes = Vec::new();
    stored::encode_plain(key, &mut bytes).map_err(refusal)?;
    let loaded = decode_key::<K>(&bytes).map_err(|detail| unloadable(&detail))?;
    if loaded == *key { Ok(()) } else { Err(unloadable("the decoded key differs from the original")) }
}

pub(super) fn decode_key<K: TableKey>(bytes: &[u8]) -> Result<K, String> {
    stored::decode(bytes).map_err(|error| format!("cannot decode the key: {error}"))
}

/// Returns when a value was written.
pub(super) fn decode_time(bytes: &[u8]) -> Result<u64, String> {
    Ok(u64::from_be_bytes(*bytes.first_chunk().ok_or("the timestamp is missing")?))
}

pub(super) fn decode_value<V: TableValue>(bytes: &[u8]) -> Result<V, String> {
    let value = bytes.get(size_of::<u64>()..).ok_or("the timestamp is missing")?;
    stored::decode(value).map_err(|error| format!("cannot decode the value: {error}"))
}

fn refusal(error: throng_codec::Error) -> WriteError {
    WriteError::Encode(error.to_string())
}

fn unloadable(detail: &str) -> WriteError {
    WriteError::Encode(format!("it does not survive encoding and decoding: {detail}"))
}
