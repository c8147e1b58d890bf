//! Reads and writes the record of a projection.

use crate::{
    format::{self, PROJECTIONS, ProjectionRecord},
    process::events::PAGE_EVENTS_MAX,
    store::{KeyRange, Revision, Store, StoreError, Transaction},
};

/// A record and its revision, unless the projector has never run.
pub(super) type Found = Option<(ProjectionRecord, Revision)>;

pub(super) async fn read(store: &Store, name: &str) -> Result<Found, StoreError> {
    let entry = store.get(&PROJECTIONS, name.as_bytes()).await?;
    entry.map(|entry| Ok((format::decode(&entry.value)?, entry.revision))).transpose()
}

/// Reads all records, sorted by the names of their projectors.
pub(super) async fn read_all(store: &Store) -> Result<Vec<(String, ProjectionRecord)>, StoreError> {
    let mut range = KeyRange::prefix([]);
    let mut records = Vec::new();
    while let page = store.scan(&PROJECTIONS, range.clone(), PAGE_EVENTS_MAX).await?
        && let Some(last) = page.last()
    {
        range = range.after(last.key.clone());
        for entry in &page {
            records.push((String::from_utf8_lossy(&entry.key).into_owned(), format::decode(&entry.value)?));
        }
    }
    Ok(records)
}

/// The transaction that replaces the record of a revision. Its first write is the record.
pub(super) fn replacement(name: &str, revision: Option<Revision>, record: &ProjectionRecord) -> Transaction {
    Transaction::new().require(&PROJECTIONS, name, revision).put(&PROJECTIONS, name, format::encode(record))
}

/// Commits a transaction whose first write is a record.
pub(super) async fn commit(store: &Store, transaction: Transaction) -> Result<(), StoreError> {
    store.commit_in_turn(transaction).await.map(|revisions| announce(store, &revisions))
}

/// Wakes the waits after such a commit.
pub(super) fn announce(store: &Store, revisions: &[Revision]) {
    store.announce(PROJECTIONS.name(), revisions[0]);
}
