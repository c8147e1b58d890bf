//! The stored status of an index, and its changes (U40, U41).

use std::{collections::BTreeMap, fmt::Write, mem};

use throng_codec::key;

use crate::{
    format::{self, Findings, INDEXES, IndexId, IndexRecord, name_prefix},
    store::{Revision, Scan, Store, StoreError, Transaction},
};

const HOSTS_NAMED_MAX: usize = 3;
const FINDINGS_MAX: usize = 10;
const DETAIL_BYTES_MAX: usize = 1 << 10;

pub(crate) type StoredRecords = BTreeMap<IndexId, (IndexRecord, Revision)>;

/// Reads the status of each index that any program has declared for a `Durable`.
pub(crate) async fn read_records(store: &Store, name: &str) -> Result<StoredRecords, StoreError> {
    let mut scan = Scan::new(store, &INDEXES, name_prefix(name));
    let mut records = StoredRecords::new();
    while let Some(entries) = scan.next_page().await? {
        for entry in entries {
            let id = IndexId::decode(&entry.key[name.len() + 1..]);
            let id = id.ok_or_else(|| StoreError::damaged("the key of an index's status is malformed"))?;
            records.insert(id, (format::decode(&entry.value)?, entry.revision));
        }
    }
    Ok(records)
}

/// Marks indexes as building, in one commit with `others`.
pub(super) async fn mark_building(
    store: &Store,
    name: &str,
    others: Transaction,
    is_selected: impl Fn(&IndexId) -> bool,
) -> Result<(), StoreError> {
    let mut transaction = others;
    for (id, (mut record, _)) in read_records(store, name).await? {
        if record.is_on_all_hosts && is_selected(&id) {
            tracing::debug!(name, index = &*id.name, "marking an index as building");
            record.invalidate();
            // With a condition, a running repair could win every race.
            transaction = transaction.put(&INDEXES, id.prefix(name), format::encode(&record));
        }
    }
    if !transaction.is_check() {
        store.commit_from_reserve(transaction).await?;
    }
    Ok(())
}

/// Removes an erased key from each index's skipped keys, because the stored cause may quote its state.
pub(crate) async fn forget_skipped(store: &Store, name: &str, key: &str) -> Result<(), StoreError> {
    loop {
        let mut transaction = Transaction::new();
        for (id, (mut record, revision)) in read_records(store, name).await? {
            if let Some(index) = record.skipped.first.iter().position(|(skipped, _)| skipped == key) {
                let had_gaps = record.has_gaps(&id) && !record.is_repairing;
                record.skipped.first.remove(index);
                record.skipped.count -= 1;
                if had_gaps {
                    record.end_repair(&id);
                }
                transaction = transaction.require(&INDEXES, id.prefix(name), Some(revision));
                transaction = transaction.put(&INDEXES, id.prefix(name), format::encode(&record));
            }
        }
        if transaction.is_check() {
            return Ok(());
        }
        match store.commit_from_reserve(transaction).await {
            Err(StoreError::Conflict) => {}
            committed => return committed.map(drop),
        }
    }
}

/// These methods are pure.
impl IndexRecord {
    /// Marks the index as building, because a program without it may have written.
    pub(super) fn invalidate(&mut self) {
        self.is_ready = false;
        self.is_on_all_hosts = false;
    }

    pub(super) fn begin_repair(&mut self) {
        let IndexRecord { is_ready, is_on_all_hosts, lacking, state_version, drift, .. } = mem::take(self);
        *self = IndexRecord {
            is_ready,
            is_on_all_hosts,
            is_repairing: true,
            lacking,
            state_version,
            drift,
            ..IndexRecord::default()
        };
    }

    /// Begins a repair after which the entries are those of a program with this `Persist::VERSION`.
    pub(super) fn begin_repair_for(&mut self, state_version: u32) {
        self.begin_repair();
        self.state_version = Some(state_version).filter(|version| *version != 1);
        self.drift = None;
    }

    /// Whether a unique index lacks the values of skipped keys. In a ready index, they have kept their
    /// entries.
    pub(super) fn has_gaps(&self, index: &IndexId) -> bool {
        index.is_unique && !self.is_ready && self.skipped.count > 0
    }

    /// Notes that the repair has checked all keys up to this key.
    pub(super) fn advance_repair(&mut self, key: &str) {
        assert!(self.is_repairing, "only a running repair advances");
        assert!(self.after.as_deref() < Some(key), "a repair checks the keys in their order");
        self.after = Some(key.to_owned());
    }

    pub(super) fn assert_invariants(&self) {
        assert!(self.is_on_all_hosts || !self.is_ready, "an index is ready only if all hosts have it");
        assert!(self.is_repairing || self.after.is_none(), "only a running repair has a position");
        for findings in [&self.duplicates, &self.skipped] {
            assert!(findings.first.len() as u64 <= findings.count, "each listed key is counted");
        }
    }

    pub(super) fn end_repair(&mut self, index: &IndexId) {
        self.is_repairing = false;
        self.after = None;
        self.is_ready = self.is_on_all_hosts && self.duplicates.count == 0 && !self.has_gaps(index);
    }

    /// Why the index is not ready, for people.
    pub(crate) fn obstacle(&self) -> String {
        let mut text = String::new();
        if !self.lacking.is_empty() {
            let (named, others) = self.lacking.split_at(self.lacking.len().min(HOSTS_NAMED_MAX));
            let rest = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
            return format!("these hosts lack it: {}{rest}; finish the deploy", named.join(", "));
        }
        for (key, holder) in &self.duplicates.first {
            let _ = write!(text, "; {:?} and {:?}", key::text(key), key::text(holder));
        }
        match text.strip_prefix("; ") {
            Some(pairs) if !self.is_repairing => {
                format!(
                    "{} key(s) have the value of another key; change one of each pair: {pairs}",
                    self.duplicates.count
                )
            }
            None if !self.is_repairing && self.is_on_all_hosts && self.skipped.count > 0 => {
                let keys = Vec::from_iter(self.skipped.first.iter().map(|(key, _)| key::text(key)));
                format!(
                    "it lacks the values of {} key(s), such as {keys:?}; change or erase them",
                    self.skipped.count
                )
            }
            _ => format!("its repair has checked {} keys", self.checked),
        }
    }
}

impl Findings {
    pub(super) fn add(&mut self, key: &str, detail: &str) {
        self.count += 1;
        if self.first.len() < FINDINGS_MAX {
            self.first
                .push((key.to_owned(), detail[..detail.floor_char_boundary(DETAIL_BYTES_MAX)].to_owned()));
        }
    }
}
