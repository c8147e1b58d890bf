//! Reads and writes the records of a projector, one for each partition.

use std::{collections::BTreeMap, hash::Hasher};

use siphasher::sip::SipHasher13;

use super::partition::Partition;
use crate::{
    format::{self, Checkpoint, Feed, Layout, PROJECTIONS, ProjectionRecord},
    store::{Change, Revision, Scan, Store, StoreError, Transaction},
};

/// A record and its revision, unless the projector has never run.
pub(crate) type Found = Option<(ProjectionRecord, Revision)>;

pub(crate) struct PartitionRecord {
    pub(crate) partition: Partition,
    pub(crate) record: ProjectionRecord,
    pub(crate) revision: Revision,
}

pub(crate) async fn read(store: &Store, name: &str, partition: Partition) -> Result<Found, StoreError> {
    let entry = store.get(&PROJECTIONS, &partition.record_key(name)).await?;
    entry.map(|entry| Ok((format::decode(&entry.value)?, entry.revision))).transpose()
}

/// Reads the records of one projector.
pub(crate) async fn read_partitions(store: &Store, name: &str) -> Result<Vec<PartitionRecord>, StoreError> {
    let scan = Scan::new(store, &PROJECTIONS, name.into()).before([name.as_bytes(), &[1]].concat());
    Ok(read_range(scan).await?.remove(name).unwrap_or_default())
}

/// Reads the records of all projectors, by name. No list is empty.
pub(crate) async fn read_all(store: &Store) -> Result<BTreeMap<String, Vec<PartitionRecord>>, StoreError> {
    read_range(Scan::new(store, &PROJECTIONS, Vec::new())).await
}

async fn read_range(scan: Scan) -> Result<BTreeMap<String, Vec<PartitionRecord>>, StoreError> {
    let mut projectors = BTreeMap::<_, Vec<PartitionRecord>>::new();
    for entry in scan.read_all().await? {
        let (name, partition) = Partition::split_record_key(&entry.key);
        let records = projectors.entry(name).or_default();
        // A projector may have run before its kind became sharded. That record comes first, and is void.
        records.retain(|earlier| earlier.partition != Partition::Whole);
        records.push(PartitionRecord {
            partition,
            record: format::decode(&entry.value)?,
            revision: entry.revision,
        });
    }
    Ok(projectors)
}

/// The transaction that replaces the record of a revision. Its first write is the record.
pub(crate) fn replacement(
    name: &str,
    partition: Partition,
    revision: Revision,
    record: &ProjectionRecord,
) -> Transaction {
    let key = partition.record_key(name);
    Transaction::new().require(&PROJECTIONS, key.clone(), Some(revision)).put(
        &PROJECTIONS,
        key,
        format::encode(record),
    )
}

/// The transaction that gives all partitions the same record, so that their running batches conflict.
pub(crate) fn reset(name: &str, layout: Layout, record: &ProjectionRecord) -> Transaction {
    let mut transaction = Transaction::new();
    for partition in Partition::all(layout) {
        transaction = transaction.put(&PROJECTIONS, partition.record_key(name), format::encode(record));
    }
    transaction
}

/// Commits a transaction whose first write is a record.
pub(crate) async fn commit(store: &Store, transaction: Transaction) -> Result<(), StoreError> {
    store.commit_in_turn(transaction).await.map(|revisions| announce(store, &revisions))
}

/// Wakes the waits after such a commit.
pub(crate) fn announce(store: &Store, revisions: &[Revision]) {
    store.announce(PROJECTIONS.name(), revisions[0]);
}

/// The names of the projectors of a kind that have not reached a position of a feed, sorted.
pub(crate) async fn projectors_behind(
    store: &Store,
    kind: &str,
    feed: Feed,
    position: u64,
) -> Result<Vec<String>, StoreError> {
    let is_behind = |PartitionRecord { partition, record, .. }: &PartitionRecord| {
        record.kind == kind
            && *partition == Partition::of(feed)
            && record.checkpoint_in(feed).position < position
    };
    let mut projectors = read_all(store).await?;
    projectors.retain(|_, records| records.iter().any(is_behind));
    Ok(projectors.into_keys().collect())
}

/// The kind that the projector of this name follows, if there is such a projector.
pub(crate) async fn projected_kind(store: &Store, name: &str) -> Result<Option<String>, StoreError> {
    Ok(read_partitions(store, name).await?.pop().map(|last| last.record.kind))
}

pub(crate) fn checkpoint_of(change: &Change) -> Checkpoint {
    let mut hasher = SipHasher13::new();
    hasher.write(&change.key);
    hasher.write(change.value.as_deref().unwrap_or_default());
    Checkpoint { position: change.revision.0, fingerprint: Some(hasher.finish()) }
}
