//! A projector's view of its record.

use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

use tokio::sync::Mutex;

use super::Projection;
use crate::{
    event_log::{Found, Partition, PartitionRecord, read, read_all, read_partitions},
    format::{Layout, ProjectionRecord},
    store::{Revision, Space, StoreError},
};

/// Lets any number of waits share one read of the record.
#[derive(Default)]
pub(super) struct SharedReads {
    begun: AtomicU64,
    /// The number of the last read that has ended, and its result.
    last: Mutex<Option<(u64, Result<Found, StoreError>)>>,
}

impl Projection {
    /// Returns the result of a read that began after this call.
    pub(super) async fn shared_read(&self, partition: Partition) -> Result<Found, StoreError> {
        let reads = &self.reads[&partition];
        let begun_before = reads.begun.load(SeqCst);
        let mut last = reads.last.lock().await;
        if let Some((_, result)) = last.as_ref().filter(|(number, _)| *number > begun_before) {
            return result.clone();
        }
        let number = reads.begun.fetch_add(1, SeqCst) + 1;
        last.insert((number, read(&self.store, &self.name, partition).await)).1.clone()
    }

    /// Whether the record is from a projector like this one, and not from another one of its name.
    pub(super) fn owns(&self, record: &ProjectionRecord) -> bool {
        record.kind == self.kind && record.is_handler == self.model.is_handler()
    }

    /// Whether this projector has a shared table that was not filled up to the record's position.
    pub(super) async fn has_new_table(&self, record: &ProjectionRecord) -> Result<bool, StoreError> {
        let names = self.model.table_names();
        if record.tables.is_empty() {
            // The record is from a release that stores no names. One unwritten table among others may be for
            // rare events, and proves nothing.
            let has_begun = record.checkpoint.position > 0 && !names.is_empty();
            return Ok(has_begun && self.written_among(&names).await?.is_empty());
        }
        Ok(names.iter().any(|name| !record.tables.contains(name)) || self.has_deleted_table(record).await?)
    }

    async fn has_deleted_table(&self, record: &ProjectionRecord) -> Result<bool, StoreError> {
        if self.has_all_tables.load(SeqCst) {
            return Ok(false);
        }
        let mut written = record.written_tables.clone();
        if self.layout == Layout::Slots {
            // The first write of this partition would hide the deletion from the partition that knows more.
            for other in read_partitions(&self.store, &self.name).await? {
                written.extend(other.record.written_tables);
            }
        }
        let mut expected = self.model.table_names();
        expected.retain(|name| written.contains(name));
        let has_all = self.written_among(&expected).await? == expected;
        self.has_all_tables.fetch_or(has_all, SeqCst);
        Ok(!has_all)
    }

    /// Those of these shared tables to which something was ever written.
    pub(super) async fn written_among(&self, names: &[String]) -> Result<Vec<String>, StoreError> {
        let mut written = Vec::new();
        for name in names {
            let feed = (Space::with_feed(name.clone()), Revision(0));
            if self.store.read_feeds(vec![feed], 1).await?.iter().any(|page| page.head > Revision(0)) {
                written.push(name.clone());
            }
        }
        Ok(written)
    }

    /// Another projection that may have put the same events into one of this projector's shared tables.
    pub(super) async fn predecessor(&self) -> Result<Option<String>, StoreError> {
        let names = self.model.table_names();
        let is_predecessor = |PartitionRecord { record, .. }: &PartitionRecord| {
            let may_share = record.tables.is_empty() || record.tables.iter().any(|name| names.contains(name));
            self.owns(record) && record.checkpoint.position > 0 && may_share
        };
        let mut others = read_all(&self.store).await?;
        others.remove(&self.name);
        Ok(others.into_iter().find(|(_, records)| records.iter().any(is_predecessor)).map(|(name, _)| name))
    }

    /// Whether a partition may begin a rebuild for a new table. The first partition empties the tables, and
    /// during a deploy its program may not have that table.
    pub(super) async fn may_add_table(&self, partition: Partition) -> Result<bool, StoreError> {
        if partition == partition.first() {
            return Ok(true);
        }
        let first = self.shared_read(partition.first()).await?;
        let names = self.model.table_names();
        Ok(first.is_some_and(|(first, _)| names.iter().all(|name| first.tables.contains(name))))
    }

    /// The record before the first event.
    pub(super) fn new_record(&self) -> ProjectionRecord {
        let record = ProjectionRecord::new(self.kind.to_owned(), self.model.is_handler());
        ProjectionRecord { tables: self.model.table_names(), ..record }
    }
}
