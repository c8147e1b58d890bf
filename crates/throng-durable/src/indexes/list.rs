//! The list of a process: reads it, and decides the writes that bring it and its entries up to date.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join_all;

use crate::{
    format::{
        self, CLEANUP, ENTRIES, EntryId, Generation, IndexEntry, IndexId, LISTS, ProcessList, process_key,
    },
    server::Entries,
    store::{Entry, Revision, Store, StoreError, Transaction, Write},
};

/// The unique values that other keys have, each with that key.
pub(crate) type Taken = BTreeMap<EntryId, String>;

#[derive(Clone, Debug, Default)]
pub(crate) struct StoredList {
    pub(crate) list: ProcessList,
    pub(crate) revision: Option<Revision>,
}

/// The index entries that a process should have, and the generation of its collections' items.
#[derive(Clone, Debug, Default)]
pub(crate) struct WantedList {
    /// The state's entries. With `None`, the stored entries stay.
    pub(crate) entries: Option<Entries>,
    pub(crate) generation: Option<Generation>,
    /// Whether the process has a state. If not, its items and all entries go, even of undeclared indexes.
    pub(crate) has_state: bool,
}

pub(crate) struct ListUpdate {
    /// The writes, on condition of the list's revision. The last write, if any, stores or removes the list.
    pub(crate) transaction: Transaction,
    pub(crate) list: ProcessList,
    /// The unique entries that it adds.
    pub(crate) claims: Vec<EntryId>,
    pub(crate) needs_cleanup: bool,
}

impl WantedList {
    pub(super) fn has_entry(&self, id: &EntryId) -> bool {
        self.entries.as_ref().is_some_and(|entries| entries.by_id.contains_key(id))
    }
}

impl StoredList {
    pub(crate) async fn read(store: &Store, name: &str, key: &str) -> Result<StoredList, StoreError> {
        StoredList::decode(store.get(&LISTS, &process_key(name, key)).await?.as_ref())
    }

    pub(crate) fn decode(entry: Option<&Entry>) -> Result<StoredList, StoreError> {
        let Some(entry) = entry else { return Ok(StoredList::default()) };
        Ok(StoredList { list: format::decode(&entry.value)?, revision: Some(entry.revision) })
    }

    /// A digest of the differences between its entries of an index and the computed entries. It is 0 without
    /// any.
    pub(super) fn difference(&self, computed: &Entries, index: &IndexId) -> u64 {
        if computed.failures.contains_key(&*index.name) {
            return 0;
        }
        index.digest("", &self.list.entries) ^ index.digest("", &computed.hashes())
    }

    /// Decides the writes that turn this list into the wanted list. Pure.
    ///
    /// It removes an unwanted entry only if `is_managed` selects it, and adds no `taken` value.
    pub(crate) fn update(
        &self,
        (name, key): (&str, &str),
        wanted: &WantedList,
        is_managed: impl Fn(&EntryId) -> bool,
        taken: &Taken,
    ) -> ListUpdate {
        let mut transaction = Transaction::new().require(&LISTS, process_key(name, key), self.revision);
        let mut list = self.list.clone();
        let is_unwanted = |id: &EntryId, _: &mut u64| match &wanted.entries {
            _ if !wanted.has_state => true,
            Some(entries) => {
                !entries.by_id.contains_key(id)
                    && !entries.failures.contains_key(id.index_name())
                    && is_managed(id)
            }
            None => false,
        };
        for (id, _) in list.entries.extract_if(.., is_unwanted) {
            transaction = transaction.remove(&ENTRIES, id.store_key(name, key));
        }
        let (entries, generation) =
            if wanted.has_state { (wanted.entries.as_ref(), wanted.generation) } else { (None, None) };
        let mut claims = Vec::new();
        for (id, summary) in entries.into_iter().flat_map(|entries| &entries.by_id) {
            if id.is_unique() && !list.entries.contains_key(id) {
                if taken.contains_key(id) {
                    continue;
                }
                transaction = transaction.require(&ENTRIES, id.store_key(name, key), None);
                claims.push(id.clone());
            }
            if list.entries.insert(id.clone(), summary.hash) != Some(summary.hash) {
                transaction =
                    transaction.put(&ENTRIES, id.store_key(name, key), id.store_value(key, &summary.bytes));
            }
        }
        list.generation = generation;
        assert!(wanted.has_state || list == ProcessList::default(), "a deleted state leaves an empty list");
        // The items of any other generation are hidden from now on, and the cleanup removes them.
        let generations = self.list.generation.into_iter().chain(wanted.generation);
        let hidden =
            BTreeSet::from_iter(generations.filter(|generation| Some(*generation) != list.generation));
        for generation in &hidden {
            transaction = transaction.put(&CLEANUP, generation.prefix(name, key), []);
        }
        if !transaction.is_check() || list != self.list {
            let value = (list != ProcessList::default()).then(|| format::encode(&list));
            transaction.writes.push(Write { space: LISTS.clone(), key: process_key(name, key), value });
        }
        ListUpdate { transaction, list, claims, needs_cleanup: !hidden.is_empty() }
    }
}

/// Reads which of these unique values other keys have.
pub(crate) async fn find_taken(
    store: &Store,
    (name, key): (&str, &str),
    claims: &[EntryId],
) -> Result<Taken, StoreError> {
    let keys = Vec::from_iter(claims.iter().map(|id| id.store_key(name, key)));
    let entries = try_join_all(keys.iter().map(|key| store.get(&ENTRIES, key))).await?;
    let mut taken = Taken::new();
    for (id, entry) in claims.iter().zip(entries) {
        let Some(entry) = entry else { continue };
        let malformed = || StoreError::damaged("an entry of a unique index is malformed");
        let (holder, _) = IndexEntry::split_value(&entry.value).ok_or_else(malformed)?;
        if holder != key {
            taken.insert(id.clone(), holder.to_owned());
        }
    }
    Ok(taken)
}
