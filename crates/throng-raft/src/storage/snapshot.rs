//! Snapshots: the rows of a replica at one moment, and the new file that they are copied into (U32).

use std::{io, ops::Bound, sync::Arc};

use redb::{Durability, TableHandle};
use throng_durable::{KeyRange, limits::PAGE_BYTES};
use throng_store::__private::{Connection, Order, ReadTables, TableId};

use super::{
    apply::Progress,
    database::{Database, OpenFile},
    replica::{self, Replica},
};
use crate::{
    format::{Bytes, Rows},
    types::Types,
};

pub(crate) type Snapshot = openraft::type_config::alias::SnapshotOf<Types, SnapshotData>;

pub(super) const INCOMING_FILE_NAME: &str = "snapshot.partial";

const INCOMING_CACHE_BYTES: usize = 8 << 20;
/// A sync after this many parts keeps the last sync short.
const PARTS_PER_SYNC: u64 = 32;
/// What a row takes in a message besides its key and value.
const ROW_BYTES: usize = 16;

pub(crate) enum SnapshotData {
    Outgoing(OutgoingSnapshot),
    /// The incoming file is complete and synced.
    Received(Progress),
}

/// The rows of a replica. While it lasts, the replica reuses no synced page.
pub(crate) struct OutgoingSnapshot {
    database: Arc<Database>,
    cursor: Option<Box<Cursor>>,
}

struct Cursor {
    tables: ReadTables,
    /// The position in [`TableId::ALL`].
    table: usize,
    last_key: Option<Vec<u8>>,
}

/// The file that a snapshot is copied into. A voter has at most one.
pub(crate) struct IncomingSnapshot {
    replica: Replica,
    database: Arc<Database>,
    parts: u64,
}

impl Replica {
    /// The data as it is now, unless nothing has been applied.
    pub(super) async fn snapshot(&self) -> io::Result<Option<Snapshot>> {
        let (tables, progress) = self.tables().await?;
        let cursor = Some(Box::new(Cursor { tables, table: 0, last_key: None }));
        let snapshot = SnapshotData::Outgoing(OutgoingSnapshot { database: self.database().clone(), cursor });
        Ok((progress.count() > 0).then(|| Snapshot { meta: progress.meta(), snapshot }))
    }
}

impl OutgoingSnapshot {
    /// After a dropped future or an error, the snapshot must not be read again.
    pub(crate) async fn next_rows(&mut self) -> io::Result<Option<Rows>> {
        let mut cursor = self.cursor.take().ok_or(io::ErrorKind::Interrupted)?;
        let (rows, cursor) = self.database.run(move |_| Ok((cursor.next_rows()?, cursor))).await?;
        self.cursor = Some(cursor);
        Ok(rows)
    }
}

impl Cursor {
    fn next_rows(&mut self) -> Result<Option<Rows>, redb::Error> {
        while let Some(&id) = TableId::ALL.get(self.table) {
            let mut rows = Vec::new();
            let mut bytes = 0;
            let start = self.last_key.take().map_or(Bound::Unbounded, Bound::Excluded);
            for row in self.tables.rows(id, &KeyRange { start, end: Bound::Unbounded }, Order::Ascending)? {
                let (key, value) = row?;
                bytes += key.len() + value.len() + ROW_BYTES;
                rows.push((Bytes(key.to_vec()), Bytes(value.to_vec())));
                if bytes >= PAGE_BYTES {
                    break;
                }
            }
            self.last_key = rows.last().map(|(key, _)| key.0.clone());
            if !rows.is_empty() {
                return Ok(Some(Rows { table: id.definition().name().to_owned(), rows }));
            }
            self.table += 1;
        }
        Ok(None)
    }
}

impl IncomingSnapshot {
    /// Begins an empty file, in place of that of an earlier snapshot.
    pub(crate) async fn begin(replica: &Replica) -> io::Result<IncomingSnapshot> {
        // It fails if the folder was deleted, which the new file would hide.
        replica.database().run(|_| Ok(())).await?;
        let folder = replica.database().folder.clone();
        let store = replica.store();
        let create = move || {
            folder.remove(INCOMING_FILE_NAME)?;
            folder.create(INCOMING_FILE_NAME, |transaction| replica::fill_new(transaction, store))?;
            OpenFile::open(&folder, INCOMING_FILE_NAME, INCOMING_CACHE_BYTES, false)
                .map(|file| Database::new(&folder, file))
        };
        let created = replica.database().folder.run(create).await.ok_or(io::ErrorKind::Interrupted)?;
        Ok(IncomingSnapshot {
            replica: replica.clone(),
            database: created.map_err(io::Error::other)?,
            parts: 0,
        })
    }

    /// The number of parts that it has.
    pub(crate) fn parts(&self) -> u64 {
        self.parts
    }

    pub(crate) async fn write(&mut self, Rows { table, rows }: Rows) -> io::Result<()> {
        let definition =
            TableId::ALL.into_iter().map(TableId::definition).find(|known| known.name() == table);
        let definition = definition.ok_or_else(|| {
            io::Error::other("the snapshot has an unsupported table from a newer release of Throng")
        })?;
        self.parts += 1;
        let is_synced = self.parts.is_multiple_of(PARTS_PER_SYNC);
        let write = move |connection: &Connection| {
            let mut transaction = connection.begin_write()?;
            transaction.set_durability(if is_synced { Durability::Immediate } else { Durability::None })?;
            let mut table = transaction.open_table(definition)?;
            rows.iter().try_for_each(|(key, value)| table.insert(&*key.0, &*value.0).map(drop))?;
            drop(table);
            Ok(transaction.commit()?)
        };
        self.database.run(write).await
    }

    /// Syncs and closes the file. It fails if this release cannot use the file.
    pub(crate) async fn finish(self) -> io::Result<Snapshot> {
        let folder = self.database.folder.clone();
        let store = self.replica.store();
        let check = move |connection: &Connection| {
            let checked = replica::check(connection, &folder, INCOMING_FILE_NAME, store);
            let progress = checked.map_err(|error| io::Error::other(error.to_string()))?;
            let mut transaction = connection.begin_write()?;
            transaction.set_quick_repair(true);
            transaction.commit()?;
            Ok(progress)
        };
        let progress = self.database.sync(check).await?;
        let database = self.database.clone();
        self.database.folder.run(move || database.close()).await.ok_or(io::ErrorKind::Interrupted)??;
        Ok(Snapshot { meta: progress.meta(), snapshot: SnapshotData::Received(progress) })
    }

    /// Removes the file of a snapshot that has failed or was not needed.
    pub(crate) async fn remove_file(replica: &Replica) {
        let folder = replica.database().folder.clone();
        // The next snapshot and the next start try again.
        let _ = replica.database().folder.run(move || folder.remove(INCOMING_FILE_NAME)).await;
    }
}
