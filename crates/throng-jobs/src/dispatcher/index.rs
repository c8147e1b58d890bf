//! The index of a queue with the writes of the running round. It reads what its cache lacks.

use std::ops::Bound;

use serde::de::DeserializeOwned;
use throng_durable::{__private::is_full_page, KeyRange, Store, StoreError, Write};

use super::index_cache::{Found, IndexCache};
use crate::{
    format::{INDEX, Key, Timestamp, decode, key_after, key_after_prefix, time_of},
    reading::PAGE_ENTRIES,
};

/// The entries to read at a cache miss. They are few, because often only a lane's first entry is needed.
const READ_ENTRIES: usize = 64;

pub(super) struct Index {
    store: Store,
    end: Vec<u8>,
    cache: IndexCache,
    /// At least the size of the writes.
    bytes: usize,
}

impl Index {
    pub(super) fn new(store: &Store, queue: &str) -> Index {
        let end = key_after_prefix(&Key::queue(queue).0);
        Index { store: store.clone(), cache: IndexCache::new(end.clone()), end, bytes: 0 }
    }

    /// The first entry with a prefix, from a key on.
    pub(super) async fn first<T: DeserializeOwned + Send>(
        &mut self,
        prefix: &[u8],
        from: &[u8],
    ) -> Result<Option<(Vec<u8>, T)>, StoreError> {
        self.find(prefix, from, |key, value| Ok((key.to_vec(), decode(value)?))).await?.transpose()
    }

    /// The earliest time under a prefix that is sorted by time.
    pub(super) async fn first_time(&mut self, prefix: &[u8]) -> Result<Option<Timestamp>, StoreError> {
        self.find(prefix, prefix, |key, _| time_of(key)).await
    }

    /// A page of the entries up to a time.
    pub(super) async fn until<T: DeserializeOwned + Send>(
        &mut self,
        prefix: &[u8],
        from: &[u8],
        time: Timestamp,
    ) -> Result<Vec<(Vec<u8>, T)>, StoreError> {
        let mut entries = Vec::new();
        let mut from = from.to_vec();
        while entries.len() < PAGE_ENTRIES
            && let Some((key, value)) = self.first(prefix, &from).await?
            && time_of(&key) <= time
        {
            from = key_after(&key);
            entries.push((key, value));
        }
        Ok(entries)
    }

    /// Adds a key that the index does not have.
    pub(super) fn insert(&mut self, key: Vec<u8>, value: Vec<u8>) {
        self.write(key, Some(value), false);
    }

    pub(super) fn replace(&mut self, key: Vec<u8>, value: Vec<u8>) {
        self.write(key, Some(value), true);
    }

    pub(super) fn remove(&mut self, key: Vec<u8>) {
        self.write(key, None, true);
    }

    pub(super) fn take_writes(&mut self) -> impl Iterator<Item = Write> + use<> {
        self.bytes = 0;
        self.cache.take_writes().into_iter().map(|(key, value)| Write { space: INDEX.clone(), key, value })
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    fn write(&mut self, key: Vec<u8>, value: Option<Vec<u8>>, may_be_stored: bool) {
        self.bytes += INDEX.name().len() + key.len() + value.as_ref().map_or(0, Vec::len);
        self.cache.write(key, value, may_be_stored);
    }

    async fn find<T>(
        &mut self,
        prefix: &[u8],
        from: &[u8],
        read: impl FnOnce(&[u8], &[u8]) -> T,
    ) -> Result<Option<T>, StoreError> {
        loop {
            let unknown = match self.cache.first(prefix, from) {
                Found::Entry(key, value) => return Ok(Some(read(key, value))),
                Found::Nothing => return Ok(None),
                Found::Unknown(position) => position,
            };
            let range =
                KeyRange { start: Bound::Included(unknown.clone()), end: Bound::Excluded(self.end.clone()) };
            let entries = self.store.scan(&INDEX, range, READ_ENTRIES).await?;
            let has_more = is_full_page(&entries, READ_ENTRIES);
            self.cache.fill(
                unknown,
                entries.into_iter().map(|entry| (entry.key, entry.value)).collect(),
                has_more,
            );
        }
    }
}
