//! The states or the items that a mirror follows, read without their processes (U82).

use std::{collections::BTreeSet, fmt, ops::Bound, path::Path, sync::Arc, time::Duration};

use futures_util::{FutureExt, future::BoxFuture};
use serde::de::DeserializeOwned;
use throng_codec::key;

use crate::{
    backup::{BackupError, read_backup},
    calls::{DurableVia, send_call},
    format::{
        self, Blob, Cleanup, Generation, ITEMS, ItemKey, LISTS, PROCESSES, Record, StoredState, decode_item,
        name_prefix, process_key, process_prefix, split_name,
    },
    host::Durable,
    indexes::list::StoredList,
    process::Namespace,
    server::{Collection, Persist, Storable, decode_pair, decode_state},
    store::{Entry, JournalKey, JournalSpace, KeyRange, Scan, Space, Store, StoreError, last_if_full},
};

const PAGE_ENTRIES: usize = 1_000;
const HOLD_TIMEOUT: Duration = Duration::from_secs(5);

/// The states of a `Durable`, or the items of one of its collections.
pub struct Followed {
    /// The store of the `Durable`.
    pub store: Store,
    /// The name of the `Durable`.
    pub name: Arc<str>,
    /// Its `Persist::VERSION`.
    pub version: u32,
    /// The name of the collection, if it follows items.
    pub collection: Option<&'static str>,
    namespace: Arc<Namespace>,
}

/// All followed values within a range of stored keys.
#[derive(Debug)]
pub struct FollowedRange {
    /// Both of its ends are bounded.
    pub keys: KeyRange,
    /// They are sorted by key.
    pub values: Vec<FollowedValue>,
}

/// An encoded state or item.
#[derive(Debug)]
pub struct FollowedValue {
    /// Its stored key.
    pub key: Vec<u8>,
    stored: Result<StoredState, String>,
}

impl Followed {
    /// Follows states.
    pub fn states<S: Persist, K>(durable: &Durable<S, K>) -> Followed {
        let namespace = &durable.namespace;
        Followed {
            store: namespace.store.clone(),
            name: namespace.name.clone(),
            version: S::VERSION,
            collection: None,
            namespace: namespace.clone(),
        }
    }

    /// Follows items.
    pub fn items<S: Persist, K, I, V>(durable: &Durable<S, K>, collection: &Collection<S, I, V>) -> Followed {
        Followed { collection: Some(collection.name), ..Followed::states(durable) }
    }

    /// Whether both are in one store.
    pub fn has_store_of(&self, other: &Followed) -> bool {
        self.store.is_same(&other.store)
    }

    /// Whether it follows items, and not states.
    pub fn has_items(&self) -> bool {
        self.collection.is_some()
    }

    /// The key of the process to which a key of the journal belongs, as JSON.
    pub fn owner_of((_, key): &JournalKey) -> &str {
        owner(key)
    }

    /// Asks a process to take no message for a moment (U115). The future ends with the pause, or at once if
    /// the process refuses.
    pub fn hold(&self, owner: &Arc<str>, pause: Duration) -> BoxFuture<'static, ()> {
        let via = DurableVia::<()>::new(self.namespace.clone(), Ok(owner.to_string()));
        let milliseconds = u8::try_from(pause.as_millis()).unwrap_or(u8::MAX);
        let payload = self.namespace.server.hold_payload(Blob::from(vec![milliseconds]));
        send_call::<_, ()>(&via, Ok((owner, payload, None)), HOLD_TIMEOUT).map(drop).boxed()
    }

    /// Passes each followed value of a backup file to a function, with the index of its source. Blocks.
    ///
    /// # Errors
    ///
    /// The file cannot be read.
    pub fn read_backup(
        sources: &[&Followed],
        path: &Path,
        mut visit: impl FnMut(usize, FollowedValue),
    ) -> Result<(), BackupError> {
        let read = read_backup(path, drop, |page| {
            let Some(space) = JournalSpace::named(page.space.name()) else { return };
            for change in page.changes {
                let Some(value) = change.value else { continue };
                let key = (space, change.key);
                for (index, source) in sources.iter().enumerate() {
                    if page.space == *source.space()
                        && source.depends_on(&key)
                        && let Some(value) = source.decode(key.1.clone(), &value)
                    {
                        visit(index, value);
                    }
                }
            }
        });
        read.map(drop)
    }

    /// Whether a write of this key can change a followed value.
    pub fn depends_on(&self, (space, key): &JournalKey) -> bool {
        match space {
            JournalSpace::Processes => {
                self.collection.is_none() && split_name(key).is_some_and(|(name, _)| *name == *self.name)
            }
            JournalSpace::Items => self.has_item(key),
            JournalSpace::Cleanup => self.collection.is_some() && self.is_task(key, Cleanup::Items),
            JournalSpace::Slots => false,
        }
    }

    /// Whether an erasure of one of its processes has written this key.
    pub fn is_erased_by(&self, (space, key): &JournalKey) -> bool {
        *space == JournalSpace::Cleanup && self.is_task(key, Cleanup::Erasure)
    }

    /// Reads the values that [depend on](Self::depends_on) a key, unless its write has had no effect. For a
    /// hidden item, the range is its whole generation.
    ///
    /// # Errors
    ///
    /// The store fails.
    ///
    /// # Cancel safety
    ///
    /// It only reads.
    pub async fn read(&self, (space, key): JournalKey) -> Result<Option<FollowedRange>, StoreError> {
        if space == JournalSpace::Cleanup {
            let is_hidden = self.is_hidden(&key).await?;
            return Ok(is_hidden.then(|| FollowedRange { keys: KeyRange::prefix(key), values: Vec::new() }));
        }
        let entry = self.store.get(self.space(), &key).await?;
        if space == JournalSpace::Items && self.is_hidden(&key).await? {
            let length = process_prefix(&self.name, owner(&key)).len() + Generation::BYTES;
            let keys = KeyRange::prefix(key.get(..length).unwrap_or(&key).to_vec());
            return Ok(Some(FollowedRange { keys, values: Vec::new() }));
        }
        let keys = KeyRange { start: Bound::Included(key.clone()), end: Bound::Included(key) };
        Ok(Some(FollowedRange { keys, values: Vec::from_iter(entry.and_then(|entry| self.value_of(entry))) }))
    }

    /// Reads the page after a stored key, which is empty for the first page. Returns the key for the next
    /// page too, unless this is the last.
    ///
    /// # Errors
    ///
    /// The store fails.
    ///
    /// # Cancel safety
    ///
    /// It only reads.
    pub async fn scan(&self, after: &[u8]) -> Result<(FollowedRange, Option<Vec<u8>>), StoreError> {
        let prefix = name_prefix(&self.name);
        let mut keys = KeyRange::prefix(prefix.clone()).after(after.max(&prefix));
        let mut entries = self.store.scan(self.space(), keys.clone(), PAGE_ENTRIES).await?;
        let last = last_if_full(&entries, PAGE_ENTRIES).map(|last| last.key.clone());
        if let Some(last) = &last {
            keys.end = Bound::Included(last.clone());
        }
        if self.collection.is_some() {
            entries.retain(|entry| self.has_item(&entry.key));
            let visible = self.visible_prefixes(&entries).await?;
            entries.retain(|entry| {
                visible
                    .range::<Vec<u8>, _>(..&entry.key)
                    .next_back()
                    .is_some_and(|prefix| entry.key.starts_with(prefix))
            });
        }
        let values = entries.into_iter().filter_map(|entry| self.value_of(entry)).collect();
        Ok((FollowedRange { keys, values }, last))
    }

    /// The prefixes of the current generations among these items, which are sorted (U44).
    async fn visible_prefixes(&self, items: &[Entry]) -> Result<BTreeSet<Vec<u8>>, StoreError> {
        let owners = BTreeSet::from_iter(items.iter().map(|item| process_key(&self.name, owner(&item.key))));
        let mut prefixes = BTreeSet::new();
        let Some((first, last)) = owners.first().zip(owners.last()) else { return Ok(prefixes) };
        let range = KeyRange { start: Bound::Included(first.clone()), end: Bound::Included(last.clone()) };
        let mut lists = Scan::of_range(&self.store, &LISTS, range, PAGE_ENTRIES);
        while let Some(page) = lists.next_page().await? {
            for entry in page.iter().filter(|entry| owners.contains(&entry.key)) {
                let generation = StoredList::decode(Some(entry))?.list.generation;
                prefixes
                    .extend(generation.map(|generation| generation.prefix(&self.name, owner(&entry.key))));
            }
        }
        Ok(prefixes)
    }

    async fn is_hidden(&self, key: &[u8]) -> Result<bool, StoreError> {
        let generation = StoredList::read(&self.store, &self.name, owner(key)).await?.list.generation;
        Ok(generation.is_none_or(|generation| !key.starts_with(&generation.prefix(&self.name, owner(key)))))
    }

    fn value_of(&self, Entry { key, value, .. }: Entry) -> Option<FollowedValue> {
        self.decode(key, &value)
    }

    fn decode(&self, key: Vec<u8>, value: &[u8]) -> Option<FollowedValue> {
        let stored = match self.collection {
            Some(_) => {
                decode_item(value).map(|item| StoredState { version: 0, bytes: Blob::from(item.to_vec()) })
            }
            None => format::decode::<Record>(value)
                .map(|record| record.state)
                .map_err(|error| error.to_string())
                .transpose()?,
        };
        Some(FollowedValue { key, stored })
    }

    fn has_item(&self, key: &[u8]) -> bool {
        ItemKey::decode(key)
            .is_some_and(|item| *item.name == *self.name && Some(item.collection) == self.collection)
    }

    fn is_task(&self, key: &[u8], wanted: Cleanup) -> bool {
        Cleanup::decode(key).is_some_and(|(name, _, task)| *name == *self.name && task == wanted)
    }

    fn space(&self) -> &'static Space {
        if self.collection.is_some() { &ITEMS } else { &PROCESSES }
    }
}

impl fmt::Display for Followed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.collection {
            Some(collection) => write!(f, "{}/{collection}", self.name),
            None => f.write_str(&self.name),
        }
    }
}

impl fmt::Debug for Followed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Followed({self})")
    }
}

impl FollowedRange {
    /// The first key of the range, and the first key after it.
    ///
    /// # Panics
    ///
    /// If it has no end.
    pub fn half_open(&self) -> (Vec<u8>, Vec<u8>) {
        let successor = |key: &[u8]| [key, &[0]].concat();
        let start = match &self.keys.start {
            Bound::Included(key) => key.clone(),
            Bound::Excluded(key) => successor(key),
            Bound::Unbounded => Vec::new(),
        };
        let end = match &self.keys.end {
            Bound::Included(key) => successor(key),
            Bound::Excluded(key) => key.clone(),
            Bound::Unbounded => panic!("a followed range ends within its `Durable`"),
        };
        (start, end)
    }
}

impl FollowedValue {
    /// The encoding, which is empty if the record around it is unreadable.
    pub fn bytes(&self) -> &[u8] {
        self.stored.as_ref().map_or(&[], |stored| &stored.bytes)
    }

    /// The key of its process, as JSON.
    pub fn owner(&self) -> &str {
        owner(&self.key)
    }

    /// Decodes and migrates a state.
    ///
    /// # Errors
    ///
    /// It does not match the types.
    pub fn to_state<S: Persist, K: DeserializeOwned>(&self) -> Result<(K, S::State), String> {
        let state = decode_state::<S>(Some(self.stored.as_ref()?)).map_err(|error| error.to_string())?;
        Ok((key::decode(self.owner())?, state))
    }

    /// Decodes an item.
    ///
    /// # Errors
    ///
    /// It does not match the types.
    pub fn to_item<K: DeserializeOwned, I: Storable, V: Storable>(&self) -> Result<(K, I, V), String> {
        let parts = ItemKey::decode(&self.key).ok_or("the key of the item is malformed")?;
        let (item_key, item) = decode_pair(parts.item, &self.stored.as_ref()?.bytes)?;
        Ok((key::decode(parts.key)?, item_key, item))
    }
}

/// The key of the process to which a stored key belongs. It is empty if the stored key is malformed.
fn owner(key: &[u8]) -> &str {
    key.split(|byte| *byte == 0).nth(1).and_then(|owner| str::from_utf8(owner).ok()).unwrap_or_default()
}
