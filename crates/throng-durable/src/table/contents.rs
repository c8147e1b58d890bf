//! The entries of a shared table at one position, and the effect of changes on them. Pure.
//!
//! The entries are a persistent map (rpds), which the writer replaces as a whole. So readers take no lock and
//! see no half-applied changes, and a batch that conflicts is simply dropped.

use std::{borrow::Borrow, hash::Hash, mem};

use rpds::{HashTrieMapSync, HashTrieSetSync};

use super::{
    SharedKey, SharedValue, TableChange,
    cursor::Cursor,
    error::SharedTableError,
    format::{self, EncodedChange},
};

/// A persistent map: a clone takes constant time, and shares the entries.
pub(super) struct Contents<K: SharedKey, V> {
    entries: HashTrieMapSync<K, Entry<V>>,
    /// The rows that a later row with an equal key has replaced. Nodes of commit 24a3488c leave them, and
    /// their values would return when the row of a removal is deleted.
    superseded: HashTrieSetSync<Box<[u8]>>,
    pub(super) bytes: usize,
    pub(super) cursor: Cursor,
    /// The [epoch](super::cursor::Page::epoch) in which the entries were read.
    pub(super) epoch: String,
}

pub(super) struct Entry<V> {
    pub(super) value: V,
    /// The position of its last change, unless that is not committed yet.
    pub(super) position: Option<u64>,
    /// The key of its row. Equal keys may differ in their encoding, as paths and hash sets do.
    pub(super) row_key: Box<[u8]>,
    /// The encoded size of the key and the value.
    bytes: usize,
    /// Identifies the stored bytes. They differ from the encoding of `value` if another type has written
    /// them.
    fingerprint: u64,
}

/// Decides whether a write of the value that a key has already is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WriteKind {
    /// Stores the value if the stored bytes differ, so that a program can migrate its entries.
    Put,
    /// Stores nothing, so that the entry keeps the fields that this node does not know.
    Update,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct SizeLimits {
    pub(super) entries_max: usize,
    pub(super) bytes_max: usize,
}

impl<K: SharedKey, V: SharedValue> Contents<K, V> {
    pub(super) fn new(epoch: String) -> Self {
        let entries = HashTrieMapSync::new_sync();
        let superseded = HashTrieSetSync::new_sync();
        Self { entries, superseded, bytes: 0, cursor: Cursor::default(), epoch }
    }

    /// Applies a stored change. The limits do not count, because another node may have higher ones.
    pub(super) fn apply(&mut self, position: u64, change: &EncodedChange) -> Result<(), SharedTableError> {
        if let Some(TableChange { key, value, .. }) = change.decode_at(position)? {
            self.set(key, value, change, Some(position));
        }
        Ok(())
    }

    /// Sets a value as other nodes will decode it. Returns the change to store, if there is a difference.
    pub(super) fn write(
        &mut self,
        key: &K,
        value: Option<&V>,
        kind: WriteKind,
        limits: SizeLimits,
    ) -> Result<Option<EncodedChange>, SharedTableError> {
        let old = self.entries.get(key);
        let row_key = old.map_or_else(|| format::encode_key(key), |old| Ok(old.row_key.to_vec()))?;
        let change = EncodedChange { key: row_key, value: format::encode_value(value)? };
        let is_unchanged = format::encode_value(old.map(|old| &old.value)).as_ref() == Ok(&change.value);
        let is_stored = || old.is_none_or(|old| old.fingerprint == change.fingerprint());
        if is_unchanged && (kind == WriteKind::Update || is_stored()) {
            return Ok(None);
        }
        let unreadable =
            |detail| SharedTableError::Encode(format!("it does not survive encoding and decoding: {detail}"));
        let (decoded_key, decoded) = change.decode::<K, V>().map_err(unreadable)?;
        let growth = change.bytes().saturating_sub(old.map_or(0, |old| old.bytes));
        if decoded_key != *key {
            return Err(unreadable("the decoded key differs from the original".to_owned()));
        } else if old.is_none() && self.len() >= limits.entries_max {
            return Err(SharedTableError::Full { option: "entries_max", limit: limits.entries_max });
        } else if growth > 0 && self.bytes + growth > limits.bytes_max {
            return Err(SharedTableError::Full { option: "bytes_max", limit: limits.bytes_max });
        }
        self.set(decoded_key, decoded, &change, None);
        Ok(Some(change))
    }

    /// Returns the keys of the superseded rows, for the caller to delete.
    pub(super) fn take_superseded(&mut self) -> Vec<Vec<u8>> {
        let keys = mem::replace(&mut self.superseded, HashTrieSetSync::new_sync());
        keys.iter().map(|key| key.to_vec()).collect()
    }

    fn set(&mut self, key: K, value: Option<V>, change: &EncodedChange, position: Option<u64>) {
        if let Some(old) = self.entries.get(&key) {
            self.bytes -= old.bytes;
            if *old.row_key != *change.key {
                self.superseded.insert_mut(old.row_key.clone());
            }
        }
        self.superseded.remove_mut(change.key.as_slice());
        if let Some(value) = value {
            let bytes = change.bytes();
            let fingerprint = change.fingerprint();
            let entry = Entry { value, position, row_key: change.key.as_slice().into(), bytes, fingerprint };
            self.bytes += entry.bytes;
            self.entries.insert_mut(key, entry);
        } else {
            self.entries.remove_mut(&key);
        }
    }

    pub(super) fn entry<Q: Eq + Hash + ?Sized>(&self, key: &Q) -> Option<&Entry<V>>
    where
        K: Borrow<Q>,
    {
        self.entries.get(key)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.entries.iter().map(|(key, entry)| (key, &entry.value))
    }

    pub(super) fn len(&self) -> usize {
        self.entries.size()
    }
}

impl<K: SharedKey, V> Clone for Contents<K, V> {
    fn clone(&self) -> Self {
        let entries = self.entries.clone();
        let superseded = self.superseded.clone();
        Self { entries, superseded, epoch: self.epoch.clone(), ..*self }
    }
}
