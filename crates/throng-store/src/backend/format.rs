//! The format of a store's file, versions 1 to 3.
//!
//! The file is a redb database. Its keys and values are plain bytes, so they do not depend on redb's
//! encodings. Numbers are big-endian. A *space* is one byte that is 1 if it has a feed and otherwise 0, one
//! byte for the length of its name, and the name in UTF-8.
//!
//! | redb table | key | value |
//! |---|---|---|
//! | `store` | `version` | the version, in four bytes |
//! | `store` | `id` | the id of the store, in 16 bytes |
//! | `store` | `revision` | the counter of the spaces without a feed, in eight bytes |
//! | `store` | `may_log` | empty: the store may begin a log. Earlier releases ignore it |
//! | `store` | `log` | in version 3: the id of the log in 16 bytes, the position of the last checkpoint in eight, and the version without the log in four |
//! | `entries` | the space, then the key | the revision, in eight bytes; then the value |
//! | `removals` | the space, then the key | the position of the removal, in eight bytes |
//! | `feeds` | the space, then a position in eight bytes | the key whose last change has this position |
//! | `feeds` | the space, then the position 0 | its [`Purged`], in twice eight bytes, if it has been purged or imported |
//!
//! Only spaces with a feed are in `removals` and `feeds`. Each of their keys is in either `entries` or
//! `removals`, so a scan passes no removed keys. The position of such a space is its last one in `feeds`.
//!
//! Version 2 has the same tables. It marks a shard, which release 0.1.2 must not open (Z4). A file has
//! version 3 while it is incomplete without its [log](super::log), which no release before 0.1.4 reads (U72).

use std::ops::Bound;

use redb::TableDefinition;
use throng_durable::{KeyRange, Revision, Space};

pub type Bytes = &'static [u8];
/// A table, a key, and its new value or its removal.
type RowChange<'a> = (TableId, &'a [u8], Option<&'a [u8]>);

pub const FILE_NAME: &str = "store.redb";
/// The log of a voter. Its folder must not be opened as the store of one node.
pub const VOTER_LOG_NAME: &str = "log.redb";
/// The last entries of that log, while its voter runs and after a crash.
pub const VOTER_TAIL_NAME: &str = "log.tail";
pub const REPLICA_NAME: &str = "replica.redb";
/// The name of a one-node store's file when its data is in a replicated store.
pub const IMPORTED_FILE_NAME: &str = "store.imported.redb";
pub const LOG_NAME: &str = "store-log.redb";
pub(super) const LAST_STORE_NAME: &str = "last-store";
pub(super) const CHECKSUM_FILES: [&str; 2] = ["store-checksums.redb", "replica-checksums.redb"];
pub(super) const VERSION: u32 = 1;
pub(super) const SHARD_VERSION: u32 = 2;
pub(super) const LOG_VERSION: u32 = 3;

pub(super) const HEADER: TableDefinition<Bytes, Bytes> = TableId::Header.definition();

pub(super) const VERSION_KEY: &[u8] = b"version";
pub(super) const ID_KEY: &[u8] = b"id";
pub(super) const REVISION_KEY: &[u8] = b"revision";
pub(super) const MAY_LOG_KEY: &[u8] = b"may_log";
pub(super) const LOG_KEY: &[u8] = b"log";

/// A redb table of a store's file. The log stores these numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TableId {
    Header = 0,
    /// Only a voter has this table and the next.
    Replica = 1,
    Sessions = 2,
    Entries = 3,
    Removals = 4,
    Feeds = 5,
}

impl TableId {
    pub const ALL: [TableId; 6] =
        [Self::Header, Self::Replica, Self::Sessions, Self::Entries, Self::Removals, Self::Feeds];
    pub const DATA: [TableId; 3] = [Self::Entries, Self::Removals, Self::Feeds];
    pub(super) const OF_FOLDER: [TableId; 4] = [Self::Header, Self::Entries, Self::Removals, Self::Feeds];

    pub const fn definition(self) -> TableDefinition<'static, Bytes, Bytes> {
        TableDefinition::new(match self {
            Self::Header => "store",
            Self::Replica => "replica",
            Self::Sessions => "sessions",
            Self::Entries => "entries",
            Self::Removals => "removals",
            Self::Feeds => "feeds",
        })
    }
}

/// How far the removals of a feed are forgotten.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Purged {
    /// Removals up to this position may be missing.
    pub(super) missing: Revision,
    /// No removal up to this position is left.
    pub(super) searched: Revision,
}

impl Purged {
    pub(super) fn encode(self) -> Vec<u8> {
        encode_value(self.missing, &self.searched.0.to_be_bytes())
    }

    pub(super) fn decode(stored: &[u8]) -> Result<Purged, redb::Error> {
        let (missing, rest) = decode_value(stored)?;
        Ok(Purged { missing, searched: decode_revision(rest)? })
    }
}

/// The name of the space is within its limit.
pub(super) fn encode_key(space: &Space, key: &[u8]) -> Vec<u8> {
    let name = space.name().as_bytes();
    [&[u8::from(space.has_feed()), name.len() as u8], name, key].concat()
}

pub(super) fn encode_position(space: &Space, position: Revision) -> Vec<u8> {
    encode_key(space, &position.0.to_be_bytes())
}

pub(super) fn encode_value(revision: Revision, value: &[u8]) -> Vec<u8> {
    [&revision.0.to_be_bytes(), value].concat()
}

/// The stored keys of a range of one space.
pub(super) fn encode_range(space: &Space, (start, end): (Bound<&[u8]>, Bound<&[u8]>)) -> KeyRange {
    let encode = |bound: Bound<&[u8]>, unbounded| match bound {
        Bound::Unbounded => unbounded,
        bound => bound.map(|key| encode_key(space, key)),
    };
    let all = KeyRange::prefix(encode_key(space, &[]));
    KeyRange { start: encode(start, all.start), end: encode(end, all.end) }
}

pub(super) fn decode_space(stored_key: &[u8]) -> Result<Space, redb::Error> {
    let name = String::from_utf8(split_key(stored_key)?.0.to_vec()).map_err(|_| malformed("a space"))?;
    Ok(if stored_key.starts_with(&[1]) { Space::with_feed(name) } else { Space::new(name) })
}

/// Returns the key or position after the space.
pub(super) fn decode_key(stored_key: &[u8]) -> Result<&[u8], redb::Error> {
    Ok(split_key(stored_key)?.1)
}

/// Returns the revision or position at the start, and the bytes after it.
pub(super) fn decode_value(stored: &[u8]) -> Result<(Revision, &[u8]), redb::Error> {
    let (revision, value) = stored.split_first_chunk().ok_or_else(|| malformed("a revision"))?;
    Ok((Revision(u64::from_be_bytes(*revision)), value))
}

pub(super) fn decode_revision(stored: &[u8]) -> Result<Revision, redb::Error> {
    Ok(decode_value(stored)?.0)
}

/// Appends a change to a record of the log: the table in one byte, the key, and the value. The key and the
/// value follow their lengths of four bytes. A removal has the greatest length, and no value.
pub(super) fn encode_change(record: &mut Vec<u8>, table: TableId, key: &[u8], value: Option<&[u8]>) {
    record.push(table as u8);
    for field in [Some(key), value] {
        record.extend(field.map_or(u32::MAX, |bytes| bytes.len() as u32).to_be_bytes());
        record.extend_from_slice(field.unwrap_or_default());
    }
}

/// Takes the first change of a record, unless it is malformed.
pub(super) fn decode_change<'a>(record: &mut &'a [u8]) -> Option<RowChange<'a>> {
    let table = *TableId::ALL.get(usize::from(*record.split_off_first()?))?;
    let mut field = || match u32::from_be_bytes(record.split_off(..4)?.try_into().ok()?) {
        u32::MAX => Some(None),
        length => record.split_off(..length as usize).map(Some),
    };
    Some((table, field()??, field()?))
}

pub(super) fn malformed(what: &str) -> redb::Error {
    redb::Error::Corrupted(format!("{what} is missing or malformed"))
}

fn split_key(stored_key: &[u8]) -> Result<(&[u8], &[u8]), redb::Error> {
    let split = stored_key
        .split_first_chunk()
        .and_then(|([_, length], rest)| rest.split_at_checked((*length).into()));
    split.ok_or_else(|| malformed("a key"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn u6_the_mark_of_a_purge_keeps_its_bytes() {
        let mark = Purged { missing: Revision(1), searched: Revision(258) };
        let bytes = b"\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\x01\x02";
        assert_eq!((mark.encode(), Purged::decode(bytes).ok()), (bytes.to_vec(), Some(mark)));
    }
}
