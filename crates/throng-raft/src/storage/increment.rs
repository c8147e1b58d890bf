//! Exports the keys that a part of the log has written (U74).
//!
//! The log also has conflicts and repeats, so the values come from the replica. Imports need no keys: they
//! fill only empty stores, and a store with a backup has the backup's record.

use std::{io, ops::Range, sync::Arc};

use openraft::EntryPayload;
use throng_durable::{
    __private::{LogPosition, PositionedExport},
    BackendFuture, Snapshot, SnapshotPage, StoreError,
};
use throng_store::__private::{Increment, WrittenKeys};

use super::{Log, Replica, ReplicaExport, database::Database};
use crate::{
    format::{self, Action, BatchRecord, LogIdRecord, Proposal},
    types::Entry,
};

struct LogIncrement {
    log: Log,
    database: Arc<Database>,
    /// The entries whose keys are not yet added.
    unread: Range<u64>,
    /// It is missing after a failure.
    increment: Option<Increment>,
}

/// It reads only one entry now, because further shards pause meanwhile.
pub(crate) async fn export_since(
    replica: &Replica,
    log: &Log,
    since: Option<LogPosition>,
) -> io::Result<Option<PositionedExport>> {
    let (tables, progress) = replica.tables().await?;
    if progress.import.is_some() {
        return Err(io::Error::other("the store is being restored"));
    }
    let position = progress.applied.map(LogIdRecord::position);
    let database = replica.database().clone();
    let pages: Box<dyn Snapshot> = match since {
        None => Box::new(ReplicaExport::new(database, Some(tables))),
        Some(since) if since.index < progress.count() && continues(log, since).await? => {
            let unread = since.index + 1..progress.count();
            Box::new(LogIncrement {
                log: log.clone(),
                database,
                unread,
                increment: Some(Increment::new(tables)),
            })
        }
        Some(_) => return Ok(None),
    };
    Ok(Some(PositionedExport { position, pages }))
}

/// Whether the position is of this log, and the log has all entries after it.
async fn continues(log: &Log, since: LogPosition) -> io::Result<bool> {
    let entries = log.read_part(since.index..since.index + 1).await?;
    let id = entries.first().map(|entry| entry.log_id).or_else(|| log.purged());
    Ok(id.is_some_and(|id| LogIdRecord::from(id).position() == since))
}

impl LogIncrement {
    async fn read_page(&mut self) -> io::Result<Option<SnapshotPage>> {
        let mut increment = self.increment.take().ok_or(io::ErrorKind::Interrupted)?;
        while increment.has_room() && !self.unread.is_empty() {
            let entries = self.log.read_part(self.unread.clone()).await?;
            for entry in &entries {
                if self.unread.next() != Some(entry.log_id.index) {
                    return Err(purged());
                }
            }
            if entries.is_empty() {
                return Err(purged());
            }
            increment = self.database.run(|_| Ok(with_keys(increment, entries)?)).await?;
        }
        let (page, increment) = self.database.run(move |_| Ok((increment.next_page()?, increment))).await?;
        self.increment = Some(increment);
        Ok(page)
    }
}

impl Snapshot for LogIncrement {
    fn next_page(&mut self) -> BackendFuture<'_, Option<SnapshotPage>> {
        Box::pin(async { self.read_page().await.map_err(StoreError::unavailable) })
    }
}

fn with_keys(mut increment: Increment, entries: Vec<Entry>) -> io::Result<Increment> {
    for entry in entries {
        if let EntryPayload::Normal(Proposal { action: Action::Commit(batch), .. }) = entry.payload {
            increment.add(&WrittenKeys::of(&Vec::from(format::decode::<BatchRecord>(&batch.0)?)));
        }
    }
    Ok(increment)
}

fn purged() -> io::Error {
    io::Error::other("the log was purged while a backup read it; if this recurs, raise `log_bytes_max`")
}
