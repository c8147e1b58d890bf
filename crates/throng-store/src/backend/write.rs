//! Applies batches and snapshots within a redb write transaction.
//!
//! Nothing here reads a clock or commits. So equal files stay equal under equal batches, and the caller can
//! change other tables in the same transaction (U32).

use redb::{ReadTransaction, ReadableTable, Table, WriteTransaction};
use throng_durable::{
    Change, Outcome, Revision, SnapshotPage, Space, Transaction, Write, limits::PURGE_CHANGES_MAX,
};

use super::{
    format::{self, Bytes, ENTRIES, FEEDS, HEADER, Purged, REMOVALS, REVISION_KEY},
    read::Tables,
};

/// The sum of the CRC-32 of all entries, each with its key and revision. A write changes it without a scan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DataChecksum(pub u64);

struct WriteTables<'t> {
    checksum: &'t mut DataChecksum,
    header: Table<'t, Bytes, Bytes>,
    tables: Tables<Table<'t, Bytes, Bytes>>,
    removals: Table<'t, Bytes, Bytes>,
    /// The counter of the spaces without a feed.
    revision: Revision,
}

/// Applies the transactions whose conditions hold, in order. First it raises the counter to `revision_min`
/// (U7).
pub fn apply_batch(
    transaction: &WriteTransaction,
    batch: &[Transaction],
    revision_min: Revision,
    checksum: &mut DataChecksum,
) -> Result<Vec<Outcome>, redb::Error> {
    let mut tables = WriteTables::open(transaction, revision_min, checksum)?;
    let outcomes = batch.iter().map(|transaction| tables.apply(transaction)).collect::<Result<_, _>>()?;
    tables.finish()?;
    Ok(outcomes)
}

/// Writes a page with its revisions, and raises the counter to them and to `revision_min`.
pub fn import_page(
    transaction: &WriteTransaction,
    SnapshotPage { space, changes }: &SnapshotPage,
    revision_min: Revision,
    checksum: &mut DataChecksum,
) -> Result<(), redb::Error> {
    let mut tables = WriteTables::open(transaction, revision_min, checksum)?;
    for Change { key, value, revision } in changes {
        tables.set(space, key, value.as_deref(), *revision)?;
    }
    if space.has_feed() && !changes.is_empty() {
        tables
            .set_purged(space, Purged { missing: tables.tables.position(space)?, searched: Revision(0) })?;
    }
    tables.finish()
}

impl DataChecksum {
    /// Reads all entries.
    pub fn compute(transaction: &ReadTransaction) -> Result<DataChecksum, redb::Error> {
        let DataChecksum(mut sum) = DataChecksum::default();
        for entry in transaction.open_table(ENTRIES)?.iter()? {
            let (key, value) = entry?;
            sum = sum.wrapping_add(entry_checksum(key.value(), value.value()));
        }
        Ok(DataChecksum(sum))
    }

    fn replace(&mut self, stored_key: &[u8], old: Option<&[u8]>, new: Option<&[u8]>) {
        let of = |value: Option<&[u8]>| value.map_or(0, |value| entry_checksum(stored_key, value));
        self.0 = self.0.wrapping_sub(of(old)).wrapping_add(of(new));
    }
}

/// That of no entries. The sum starts high, so that its encoding has one length: revisions follow the wall
/// clock, and the sizes of frames and files would otherwise differ between two runs of a simulated seed.
impl Default for DataChecksum {
    fn default() -> DataChecksum {
        DataChecksum(1 << 63)
    }
}

fn entry_checksum(stored_key: &[u8], stored_value: &[u8]) -> u64 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(stored_key);
    hasher.update(stored_value);
    hasher.finalize().into()
}

impl<'t> WriteTables<'t> {
    fn open(
        transaction: &'t WriteTransaction,
        revision_min: Revision,
        checksum: &'t mut DataChecksum,
    ) -> Result<Self, redb::Error> {
        let header = transaction.open_table(HEADER)?;
        let revision = header.get(REVISION_KEY)?.map(|stored| format::decode_revision(stored.value()));
        Ok(WriteTables {
            revision: revision.ok_or_else(|| format::malformed("the counter"))??.max(revision_min),
            tables: Tables {
                entries: transaction.open_table(ENTRIES)?,
                feeds: transaction.open_table(FEEDS)?,
            },
            removals: transaction.open_table(REMOVALS)?,
            header,
            checksum,
        })
    }

    fn apply(&mut self, transaction: &Transaction) -> Result<Outcome, redb::Error> {
        if !self.tables.all_hold(&transaction.conditions)? {
            return Ok(Outcome::Conflict);
        }
        let revisions = transaction.writes.iter().map(|write| self.write(write)).collect::<Result<_, _>>()?;
        for (space, through) in &transaction.purges {
            self.purge(space, *through, PURGE_CHANGES_MAX + transaction.writes.len())?;
        }
        Ok(Outcome::Applied(revisions))
    }

    /// Continues the search for removals where the last purge has ended.
    fn purge(&mut self, space: &Space, through: Revision, limit: usize) -> Result<(), redb::Error> {
        let mut purged = self.tables.purged(space)?;
        let through = through.0.min(self.tables.position(space)?.0.saturating_sub(1));
        if through <= purged.searched.0 {
            return Ok(());
        }
        let [first, last] =
            [purged.searched.0 + 1, through].map(|at| format::encode_position(space, Revision(at)));
        let rows = self.tables.feeds.range(&*first..=&*last)?.take(limit);
        let rows =
            rows.map(|row| row.map(|(position, key)| (position.value().to_vec(), key.value().to_vec())));
        for (position, key) in rows.collect::<Result<Vec<_>, _>>()? {
            purged.searched = format::decode_revision(format::decode_key(&position)?)?;
            if self.removals.remove(&*format::encode_key(space, &key))?.is_some() {
                self.tables.feeds.remove(&*position)?;
                purged.missing = purged.missing.max(purged.searched);
            }
        }
        self.set_purged(space, purged)
    }

    fn set_purged(&mut self, space: &Space, purged: Purged) -> Result<(), redb::Error> {
        self.tables.feeds.insert(&*format::encode_position(space, Revision(0)), &*purged.encode())?;
        Ok(())
    }

    fn write(&mut self, Write { space, key, value }: &Write) -> Result<Revision, redb::Error> {
        let last = if space.has_feed() { self.tables.position(space)? } else { self.revision };
        let revision = Revision(last.0.checked_add(1).ok_or_else(|| format::malformed("the last revision"))?);
        self.set(space, key, value.as_deref(), revision)?;
        Ok(revision)
    }

    fn set(
        &mut self,
        space: &Space,
        key: &[u8],
        value: Option<&[u8]>,
        revision: Revision,
    ) -> Result<(), redb::Error> {
        let stored_key = &*format::encode_key(space, key);
        let stored_value = value.map(|value| format::encode_value(revision, value));
        let replaced = match &stored_value {
            Some(stored_value) => self.tables.entries.insert(stored_key, &**stored_value)?,
            None => self.tables.entries.remove(stored_key)?,
        };
        self.checksum.replace(stored_key, replaced.as_ref().map(|old| old.value()), stored_value.as_deref());
        let replaced = replaced.map(|stored| format::decode_revision(stored.value()));
        if !space.has_feed() {
            self.revision = self.revision.max(revision);
            return Ok(());
        }
        let removal = match value {
            Some(_) => self.removals.remove(stored_key)?,
            None => self.removals.insert(stored_key, &revision.0.to_be_bytes()[..])?,
        };
        if let Some(before) = replaced.or(removal.map(|stored| format::decode_revision(stored.value()))) {
            self.tables.feeds.remove(&*format::encode_position(space, before?))?;
        }
        self.tables.feeds.insert(&*format::encode_position(space, revision), key)?;
        Ok(())
    }

    fn finish(mut self) -> Result<(), redb::Error> {
        self.header.insert(REVISION_KEY, &self.revision.0.to_be_bytes()[..])?;
        Ok(())
    }
}
