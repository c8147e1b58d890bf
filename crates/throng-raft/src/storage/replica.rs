//! A voter's copy of the data.
//!
//! By default, a start verifies all checksums, and later reads are compared with what it has found. A damaged
//! replica would decide conditions differently from the other replicas, and snapshots would spread the
//! damage.

use std::{io, sync::Arc};

use parking_lot::Mutex;
use redb::{Durability, ReadTransaction, WriteTransaction};
use throng_durable::{
    __private::ShardAccess, BackendFuture, BackupSize, Condition, FeedPage, KeyRange, Outcome, Revision,
    Snapshot, SnapshotPage, Space, StoreError, StoreId, Transaction,
};
use throng_runtime::__private::planted;
use throng_store::__private::{
    Connection, DataChecksum, Export, Folder, ReadTables, import_page, read_id, require_shards,
    requires_shards, write_header,
};

use super::{
    apply::{self, Progress, REPLICA, SESSIONS},
    checksums::RecentChecksums,
    database::{Compaction, Database, OpenFile},
    log,
};
use crate::{
    OpenRaftError, RaftOptions,
    format::{Applied, Query, Reply},
    types::{Entry, LogId},
};

pub(super) const FILE_NAME: &str = "replica.redb";

/// redb reuses no synced page until the next sync, so a voter that catches up syncs after this many bytes of
/// entries.
const UNSYNCED_BYTES_MAX: usize = 16 << 20;

#[derive(Clone)]
pub(crate) struct Replica(Arc<Shared>);

struct Shared {
    store: StoreId,
    options: RaftOptions,
    database: Arc<Database>,
    state: Mutex<State>,
}

struct State {
    progress: Progress,
    unsynced_bytes: usize,
    checksums: RecentChecksums,
}

/// The data at one moment. It is empty during an import.
pub(crate) struct ReplicaExport {
    database: Arc<Database>,
    export: Option<Export>,
}

impl Replica {
    /// Creates the file if it is missing. It blocks.
    pub(super) fn open(
        folder: &Folder,
        store: StoreId,
        options: &RaftOptions,
    ) -> Result<Replica, OpenRaftError> {
        if !folder.has(FILE_NAME) {
            folder.create(FILE_NAME, |transaction| fill_new(transaction, store))?;
        }
        let file = OpenFile::open(folder, FILE_NAME, options.cache_bytes_max, options.verify_at_start)?;
        let progress = check(&file.connection, folder, FILE_NAME, store)?;
        let database = Database::new(folder, file);
        let state = Mutex::new(State::new(progress));
        Ok(Replica(Arc::new(Shared { store, options: options.clone(), database, state })))
    }

    /// Opens a replica without its log, for a recovery. It blocks.
    pub(crate) fn open_alone(folder: &Folder) -> Result<Replica, OpenRaftError> {
        let store =
            read_id(&OpenFile::open(folder, FILE_NAME, 0, false)?.connection, &folder.path_of(FILE_NAME))?;
        Replica::open(folder, store, &RaftOptions::default())
    }

    pub(crate) fn progress(&self) -> Progress {
        self.0.state.lock().progress.clone()
    }

    pub(super) fn last_applied(&self) -> Option<LogId> {
        self.0.state.lock().progress.applied.map(Into::into)
    }

    /// Recent checksums of the data, each after a number of applied entries.
    pub(crate) fn checksums(&self) -> Vec<(u64, u64)> {
        self.0.state.lock().checksums.to_vec()
    }

    /// Applies entries in one transaction, which is synced later.
    pub(crate) async fn apply(&self, entries: Vec<Entry>) -> io::Result<Vec<Applied>> {
        assert!(log::are_consecutive(&entries), "entries are applied in the order of the log");
        let bytes: usize = entries.iter().map(log::size).sum();
        let applies_repeats = planted!(self.0.options.fault, RepeatIsApplied);
        let before = self.progress();
        let write = move |connection: &Connection| {
            let mut transaction = connection.begin_write()?;
            transaction.set_durability(Durability::None)?;
            let applied = apply::apply(&transaction, before, entries, applies_repeats)?;
            transaction.commit()?;
            Ok(applied)
        };
        let (effects, progress) = self.0.database.run(write).await?;
        let state = &mut *self.0.state.lock();
        state.progress = progress;
        state.unsynced_bytes += bytes;
        for (applied, checksum) in effects.iter().map(|effect| effect.checksum) {
            state.checksums.push(applied, checksum);
        }
        Ok(effects.into_iter().map(|effect| effect.result).collect())
    }

    pub(super) fn needs_sync(&self) -> bool {
        self.0.state.lock().unsynced_bytes > UNSYNCED_BYTES_MAX
    }

    /// Syncs what has been applied, and returns how far that is.
    pub(crate) async fn sync(&self) -> io::Result<Progress> {
        self.0.state.lock().unsynced_bytes = 0;
        self.0.database.sync(|connection| commit_for_quick_repair(connection.begin_write()?)).await
    }

    /// Reads the data as it is now. The caller has made sure that it is current.
    pub(crate) async fn answer(&self, query: Query, knows_shards: bool) -> io::Result<Reply> {
        let read = move |connection: &Connection| {
            let transaction = connection.begin_read()?;
            let progress = Progress::read(&transaction.open_table(REPLICA)?)?;
            if progress.requires_shards && !knows_shards {
                return Ok(Reply::Invalid(ShardAccess::REFUSAL.to_owned()));
            }
            match progress.import {
                None => answer(&ReadTables::open(&transaction)?, query),
                Some(_) => Ok(answer_as_empty(query)),
            }
        };
        self.0.database.run(read).await
    }

    /// Unlike [`progress`](Self::progress), it is never behind an earlier read of the data.
    pub(crate) async fn requires_shards(&self) -> io::Result<bool> {
        self.0.database.run(requires_shards).await
    }

    /// Fills a new file as a one-node store that has the id and the lock-out of this shard. It blocks.
    pub(crate) fn copy_shard(
        &self,
        file: &WriteTransaction,
        mut progress: impl FnMut(BackupSize),
    ) -> io::Result<()> {
        let tables = self.0.database.block_on(|connection| visible_tables(&connection.begin_read()?))?;
        write_header(file, self.store()).and_then(|()| require_shards(file)).map_err(io::Error::other)?;
        let Some(mut export) = tables.map(Export::new) else { return Ok(()) };
        let mut size = BackupSize::default();
        while let Some(page) = self.0.database.block_on(|_| export.next_page())? {
            import_page(file, &page, Revision(0), &mut DataChecksum::default()).map_err(io::Error::other)?;
            size.entries += page.changes.len() as u64;
            size.bytes += page.changes.iter().map(|change| change.bytes() as u64).sum::<u64>();
            progress(size);
        }
        Ok(())
    }

    pub(crate) async fn export(&self) -> io::Result<ReplicaExport> {
        let tables = self.0.database.run(|connection| visible_tables(&connection.begin_read()?)).await?;
        Ok(ReplicaExport::new(self.0.database.clone(), tables))
    }

    /// Replaces the file by a complete and synced file of this name. After a crash, the folder has one of
    /// them.
    pub(super) async fn replace_by(&self, name: &'static str, progress: Progress) -> io::Result<()> {
        if planted!(self.0.options.fault, IndexSavedSeparately) {
            let progress = progress.clone();
            let save = move |connection: &Connection| {
                let transaction = connection.begin_write()?;
                progress.write(&transaction)?;
                commit_for_quick_repair(transaction)
            };
            self.0.database.sync(save).await?;
        }
        let database = self.0.database.clone();
        let RaftOptions { cache_bytes_max, verify_at_start, .. } = self.0.options;
        let replace = move || {
            database.replace(|| {
                database.folder.rename(name, FILE_NAME)?;
                OpenFile::open(&database.folder, FILE_NAME, cache_bytes_max, verify_at_start)
            })
        };
        self.0.database.folder.run(replace).await.ok_or(io::ErrorKind::Interrupted)??;
        *self.0.state.lock() = State::new(progress);
        Ok(())
    }

    /// Gives the free space of the file back to the file system.
    pub(crate) async fn compact(&self, compaction: Compaction) -> io::Result<()> {
        self.sync().await?;
        self.0.database.compact(compaction).await
    }

    /// The size of the file.
    pub(crate) fn bytes(&self) -> u64 {
        self.0.database.bytes()
    }

    pub(crate) fn store(&self) -> StoreId {
        self.0.store
    }

    pub(super) fn database(&self) -> &Arc<Database> {
        &self.0.database
    }
}

impl State {
    fn new(progress: Progress) -> State {
        let mut checksums = RecentChecksums::default();
        if let Some(checksum) = progress.checksum {
            checksums.push(progress.count(), checksum);
        }
        State { progress, unsynced_bytes: 0, checksums }
    }
}

impl ReplicaExport {
    pub(super) fn new(database: Arc<Database>, tables: Option<ReadTables>) -> ReplicaExport {
        ReplicaExport { database, export: tables.map(Export::new) }
    }

    async fn read_page(&mut self) -> io::Result<Option<SnapshotPage>> {
        let Some(mut export) = self.export.take() else { return Ok(None) };
        let (page, export) = self.database.run(move |_| Ok((export.next_page()?, export))).await?;
        self.export = Some(export);
        Ok(page)
    }
}

impl Snapshot for ReplicaExport {
    fn next_page(&mut self) -> BackendFuture<'_, Option<SnapshotPage>> {
        Box::pin(async { self.read_page().await.map_err(StoreError::unavailable) })
    }
}

pub(super) fn fill_new(transaction: &WriteTransaction, store: StoreId) -> Result<(), redb::Error> {
    write_header(transaction, store)?;
    transaction.open_table(SESSIONS)?;
    Progress::new().write(transaction)
}

/// Checks that a file is a replica of this store, in a known format. The result has a checksum.
pub(super) fn check(
    connection: &Connection,
    folder: &Folder,
    name: &str,
    store: StoreId,
) -> Result<Progress, OpenRaftError> {
    let path = folder.path_of(name);
    let found = read_id(connection, &path)?;
    if found != store {
        return Err(OpenRaftError::damaged(
            path,
            format_args!("the file belongs to the store {found}, but the Raft log belongs to {store}"),
        ));
    }
    match read_progress(connection) {
        Ok(Progress { version, .. }) if version > apply::VERSION => {
            Err(throng_store::OpenStoreError::NewerFormat { path, version }.into())
        }
        Ok(progress) => Ok(progress),
        Err(error) => Err(OpenRaftError::damaged(path, error)),
    }
}

fn read_progress(connection: &Connection) -> Result<Progress, redb::Error> {
    let transaction = connection.begin_read()?;
    let mut progress = Progress::read(&transaction.open_table(REPLICA)?)?;
    if progress.checksum.is_none() && progress.version == apply::VERSION {
        progress.checksum = Some(DataChecksum::compute(&transaction)?.0);
    }
    Ok(progress)
}

/// Syncs with the state of redb's allocator, so that a start after a crash need not read the whole file.
pub(super) fn commit_for_quick_repair(mut transaction: WriteTransaction) -> Result<Progress, redb::Error> {
    transaction.set_quick_repair(true);
    let progress = Progress::read(&transaction.open_table(REPLICA)?)?;
    transaction.commit()?;
    Ok(progress)
}

fn visible_tables(transaction: &ReadTransaction) -> Result<Option<ReadTables>, redb::Error> {
    let is_importing = Progress::read(&transaction.open_table(REPLICA)?)?.import.is_some();
    (!is_importing).then(|| ReadTables::open(transaction)).transpose()
}

fn answer(tables: &ReadTables, query: Query) -> Result<Reply, redb::Error> {
    Ok(match query {
        Query::Check(checks) => {
            let outcomes = Vec::from(checks).into_iter().map(|check| tables.check(&check).map(Into::into));
            Reply::Outcomes(outcomes.collect::<Result<_, _>>()?)
        }
        Query::Get { space, key } => changes(tables.get(&space.into(), &key.0)?),
        Query::Scan { space, range, limit } => {
            changes(tables.scan(&Space::from(space), &KeyRange::from(range), limit)?)
        }
        Query::ScanReverse { space, range, limit } => {
            changes(tables.scan_reverse(&space.into(), &range.into(), limit)?)
        }
        Query::Count { space, range, max } => {
            Reply::Count(tables.count(&space.into(), &range.into(), max)?)
        }
        Query::Feeds { feeds, limit } => {
            let pages = tables.read_feeds(&Vec::from_iter(feeds.into_iter().map(Into::into)), limit)?;
            Reply::Feeds(pages.into_iter().map(Into::into).collect())
        }
    })
}

fn changes(found: impl IntoIterator<Item: Into<crate::format::ChangeRecord>>) -> Reply {
    Reply::Changes(found.into_iter().map(Into::into).collect())
}

fn answer_as_empty(query: Query) -> Reply {
    let checks = match query {
        Query::Check(checks) => checks,
        Query::Feeds { feeds, .. } => return Reply::Feeds(vec![FeedPage::default().into(); feeds.len()]),
        Query::Count { .. } => return Reply::Count(0),
        Query::Get { .. } | Query::Scan { .. } | Query::ScanReverse { .. } => {
            return Reply::Changes(Vec::new());
        }
    };
    let holds = |condition: &Condition| match condition {
        Condition::Key { revision, .. } => revision.is_none(),
        Condition::Position { position, .. } => *position == Revision(0),
    };
    let outcome = |check: Transaction| match check.conditions.iter().all(holds) {
        true => Outcome::Applied(Vec::new()).into(),
        false => Outcome::Conflict.into(),
    };
    Reply::Outcomes(Vec::from(checks).into_iter().map(outcome).collect())
}
