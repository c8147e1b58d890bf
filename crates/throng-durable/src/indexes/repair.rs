//! A repair: computes the entries of stored states again, and corrects the differences (U40).

use std::{collections::BTreeMap, ops::Bound};

use futures_util::future::join_all;
use throng_runtime::__private::planted;

use super::{
    list::{StoredList, Taken, WantedList, find_taken},
    readiness::DeclaredIndex,
};
use crate::{
    format::{self, EntryId, IndexId, LISTS, PROCESSES, Record, name_prefix, process_key, split_process_key},
    process::Namespace,
    server::Failures,
    store::{CommitLane, Entry, KeyRange, StoreError, is_full_page, last_if_full},
};

const PAGE_KEYS: usize = 1_000;

/// A starting host compares the entries of this number of keys.
const SAMPLE_KEYS: usize = 256;
/// The most attempts to repair one key, since a busy process can win each race. If that process has the
/// index, its own commits correct its entries.
const ATTEMPTS_MAX: usize = 8;

#[derive(Clone, Copy)]
pub(super) struct Repair<'a> {
    pub(super) namespace: &'a Namespace,
    /// The indexes that all hosts have. The entries of their other versions are removed.
    pub(super) settled: &'a [IndexId],
}

pub(super) enum Outcome {
    /// The key has its entries, apart from the taken values and the indexes that fail.
    Repaired(Taken, Failures),
    /// The key's data cannot be decoded, for this reason.
    Skipped(String),
    /// It may lack a unique entry, and its record changed during each attempt.
    Busy,
}

/// The stored record and list of a key.
#[derive(Default)]
struct Found {
    record: Option<Entry>,
    list: Option<Entry>,
}

impl Repair<'_> {
    /// Repairs the next keys, and returns them in order. Also returns whether they were the last.
    pub(super) async fn page(
        self,
        after: Option<&str>,
    ) -> Result<(Vec<(String, Outcome)>, bool), StoreError> {
        let (keys, is_last) = self.scan(after, PAGE_KEYS).await?;
        let repairs = keys.into_iter().map(|(key, found)| async move {
            let outcome = self.repair(&key, found).await?;
            Ok((key, outcome))
        });
        Ok((join_all(repairs).await.into_iter().collect::<Result<_, StoreError>>()?, is_last))
    }

    pub(super) async fn key(self, key: &str) -> Result<Outcome, StoreError> {
        self.repair(key, self.read(key).await?).await
    }

    /// Compares the entries of the first keys, and writes nothing. That finds most changed functions at once.
    pub(super) async fn check_sample(self) -> Result<(), StoreError> {
        let mut unchanged = Vec::from_iter(&self.namespace.indexes().declared);
        for (key, found) in self.scan(None, SAMPLE_KEYS).await?.0 {
            let Ok((stored, wanted)) = self.decode(&key, &found) else { continue };
            let computed = wanted.entries.unwrap_or_default();
            let differs = |index: &&DeclaredIndex| stored.difference(&computed, &index.declaration.id) != 0;
            // A commit between the two scans makes them differ too.
            if unchanged.iter().any(differs) && self.read(&key).await?.record == found.record {
                for index in unchanged.extract_if(.., |index| differs(index)) {
                    self.namespace.suspect_drift(index, &key);
                }
            }
        }
        Ok(())
    }

    /// As [`StoredList::difference`], for a stored key.
    pub(super) async fn difference(self, key: &str, index: &IndexId) -> Result<u64, StoreError> {
        let decoded = self.decode(key, &self.read(key).await?);
        Ok(decoded
            .map_or(0, |(stored, wanted)| stored.difference(&wanted.entries.unwrap_or_default(), index)))
    }

    /// Reads the next page of records and lists, and returns whether it is the last page. A list without a
    /// record belongs to a deleted state.
    async fn scan(
        self,
        after: Option<&str>,
        limit: usize,
    ) -> Result<(BTreeMap<String, Found>, bool), StoreError> {
        let Namespace { store, name, .. } = self.namespace;
        let mut range =
            KeyRange::prefix(name_prefix(name)).after(process_key(name, after.unwrap_or_default()));
        let mut records = store.scan(&PROCESSES, range.clone(), limit).await?;
        // A repair that waited for an empty page would follow ascending new keys for ever.
        let mut is_last = !is_full_page(&records, limit);
        if let Some(last) = records.last()
            && !is_last
        {
            range.end = Bound::Included(last.key.clone());
        }
        let lists = store.scan(&LISTS, range, limit).await?;
        if let Some(last) = last_if_full(&lists, limit) {
            is_last = false;
            records.retain(|record| record.key <= last.key);
        }
        let mut found = BTreeMap::<String, Found>::new();
        for record in records {
            let key = split_process_key(&record.key)?.1.to_owned();
            found.entry(key).or_default().record = Some(record);
        }
        for list in lists {
            let key = split_process_key(&list.key)?.1.to_owned();
            found.entry(key).or_default().list = Some(list);
        }
        Ok((found, is_last))
    }

    async fn read(self, key: &str) -> Result<Found, StoreError> {
        let store = &self.namespace.store;
        let key = process_key(&self.namespace.name, key);
        Ok(Found { record: store.get(&PROCESSES, &key).await?, list: store.get(&LISTS, &key).await? })
    }

    /// Corrects the entries of one key. After a conflict it reads the key again.
    async fn repair(self, key: &str, mut found: Found) -> Result<Outcome, StoreError> {
        let Namespace { store, name, .. } = self.namespace;
        let mut taken = Taken::new();
        let mut failures = Failures::new();
        // The unique entries that the key has lacked in each attempt so far.
        let mut missing_throughout: Option<Vec<EntryId>> = None;
        for _ in 0..ATTEMPTS_MAX {
            let (stored, wanted) = match self.decode(key, &found) {
                Ok(decoded) => decoded,
                Err(cause) => return Ok(Outcome::Skipped(cause)),
            };
            failures = wanted.entries.as_ref().map(|entries| entries.failures.clone()).unwrap_or_default();
            let update = stored.update((name, key), &wanted, |id| self.manages(id), &taken);
            // The state may have dropped a taken value since the last attempt, or may have got its entry.
            taken.retain(|id, _| wanted.has_entry(id) && !update.list.entries.contains_key(id));
            missing_throughout
                .get_or_insert_with(|| update.claims.clone())
                .retain(|id| update.claims.contains(id));
            // The record and the list were read at two moments, so even without writes, a duplicate needs the
            // commit below to confirm their revisions.
            if update.transaction.is_check() && taken.is_empty() {
                return Ok(Outcome::Repaired(taken, failures));
            }
            assert!(
                update.transaction.writes.iter().all(|write| write.space != PROCESSES),
                "a repair writes no record"
            );
            let revision = found.record.as_ref().map(|record| record.revision);
            let transaction = update.transaction.require(&PROCESSES, process_key(name, key), revision);

            self.namespace.notices.listen();
            let written = self.namespace.notices.before_commit(&transaction);
            let result = store.commit_in_lane(CommitLane::Maintenance, transaction).await;
            self.namespace.notices.after_commit(written, &result);
            match result {
                Err(StoreError::Conflict) => {}
                committed => return committed.map(|_| Outcome::Repaired(taken, failures)),
            }
            taken.extend(Box::pin(find_taken(store, (name, key), &update.claims)).await?);
            found = Box::pin(self.read(key)).await?;
        }
        let is_complete = missing_throughout.unwrap_or_default().is_empty();
        Ok(if is_complete { Outcome::Repaired(taken, failures) } else { Outcome::Busy })
    }

    /// Returns the stored list and the wanted list, or why the key is skipped.
    fn decode(self, key: &str, Found { record, list }: &Found) -> Result<(StoredList, WantedList), String> {
        let stored = StoredList::decode(list.as_ref()).map_err(|error| error.to_string())?;
        let record = record.as_ref().map(|record| format::decode::<Record>(&record.value)).transpose();
        let state = record.map_err(|error| error.to_string())?.and_then(|record| record.state);
        let entries =
            state.as_ref().map(|state| (self.namespace.indexes().entries_of)(key, state)).transpose()?;
        let has_state = state.is_some() || planted!(self.namespace.fault(), RepairIgnoresDeletions);
        let wanted = WantedList { entries, generation: stored.list.generation, has_state };
        Ok((stored, wanted))
    }

    /// Whether this program may remove an entry that its state no longer has.
    fn manages(self, entry: &EntryId) -> bool {
        self.namespace.indexes().ids().any(|index| entry.is_of(index))
            || self.settled.iter().any(|index| index.name == entry.index_name())
    }
}
