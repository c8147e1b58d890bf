//! Reads and writes the record of a projection.

use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

use tokio::sync::Mutex;

use super::Projection;
use crate::{
    format::{self, PROJECTIONS, ProjectionRecord},
    store::{Revision, Store, StoreError, Transaction},
};

/// A record and its revision, unless the projector has never run.
pub(super) type Found = Option<(ProjectionRecord, Revision)>;

/// Lets any number of waits share one read of the record.
#[derive(Default)]
pub(super) struct SharedReads {
    begun: AtomicU64,
    /// The number of the last read that has ended, and its result.
    last: Mutex<Option<(u64, Result<Found, StoreError>)>>,
}

impl Projection {
    /// Returns the result of a read that began after this call.
    pub(super) async fn shared_read(&self) -> Result<Found, StoreError> {
        let begun_before = self.reads.begun.load(SeqCst);
        let mut last = self.reads.last.lock().await;
        if let Some((_, result)) = last.as_ref().filter(|(number, _)| *number > begun_before) {
            return result.clone();
        }
        let number = self.reads.begun.fetch_add(1, SeqCst) + 1;
        last.insert((number, read(&self.store, &self.name).await)).1.clone()
    }

    /// Whether the record is from a projector like this one, and not from another one of its name.
    pub(super) fn owns(&self, record: &ProjectionRecord) -> bool {
        record.kind == self.kind && record.is_handler == self.model.is_handler()
    }

    /// The record before the first event.
    pub(super) fn new_record(&self) -> ProjectionRecord {
        ProjectionRecord::new(self.kind.to_owned(), self.model.is_handler())
    }
}

pub(super) async fn read(store: &Store, name: &str) -> Result<Found, StoreError> {
    let entry = store.get(&PROJECTIONS, name.as_bytes()).await?;
    entry.map(|entry| Ok((format::decode(&entry.value)?, entry.revision))).transpose()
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
