//! A voter's copy of the data.
//!
//! By default, each read is verified by checksums. A damaged replica would decide conditions differently from
//! the other replicas, and snapshots would spread the damage.

use std::{io, sync::Arc};

use parking_lot::Mutex;
use redb::WriteTransaction;
use throng_durable::{
    __private::ShardAccess, BackendFuture, BackupSize, Revision, Snapshot, SnapshotPage, StoreError, StoreId,
};
use throng_runtime::__private::planted;
use throng_store::__private::{
    Connection, DataChecksum, DiskSpace, Export, Folder, REPLICA_NAME, ReadTables, TableId, Tables,
    import_page, read_id, require_shards, write_header,
};
use tokio::sync::Notify;

use super::{
    answer::{answer, answer_as_empty},
    apply::{self, Progress},
    checksums::RecentChecksums,
    database::{Compaction, Database, OpenFile},
    log,
};
use crate::{
    OpenRaftError, RaftOptions,
    format::{Applied, Query, Reply},
    types::{Entry, LogId, VoterId},
};

pub(super) const FILE_NAME: &str = REPLICA_NAME;

/// Work up to these sizes takes about a millisecond, and needs no thread of its own.
const SHORT_APPLY_BYTES_MAX: usize = 128 << 10;
const SHORT_READ_ROWS_MAX: usize = 1_024;

#[derive(Clone)]
pub(crate) struct Replica(Arc<Shared>);

struct Shared {
    store: StoreId,
    options: RaftOptions,
    database: Arc<Database>,
    state: Mutex<State>,
    /// It is notified when entries were applied on a disk with little room.
    has_little_room: Notify,
}

/// Changes of the rows are published under its lock.
struct State {
    progress: Progress,
    /// Whether the buffer had room after the last entries.
    has_room: bool,
    checksums: RecentChecksums,
}

pub(crate) struct Read {
    pub(crate) query: Query,
    pub(crate) knows_shards: bool,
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
        let (file, progress) = open_file(folder, store, options)?;
        let database = Database::new(folder, file);
        let state = Mutex::new(State::new(progress));
        Ok(Replica(Arc::new(Shared {
            store,
            options: options.clone(),
            database,
            state,
            has_little_room: Notify::new(),
        })))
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

    /// The last applied entry, if the membership as of that entry has only this voter.
    pub(super) fn last_applied_alone(&self, id: VoterId) -> Option<LogId> {
        let progress = &self.0.state.lock().progress;
        if progress.has_only_voter(id) { progress.applied.map(Into::into) } else { None }
    }

    /// Recent checksums of the data, each after a number of applied entries.
    pub(crate) fn checksums(&self) -> Vec<(u64, u64)> {
        self.0.state.lock().checksums.to_vec()
    }

    /// Applies entries to the write buffer. The caller then [makes room](Self::make_room), unless the file is
    /// to stay as it is.
    pub(crate) async fn apply(&self, entries: Vec<Entry>) -> io::Result<Vec<Applied>> {
        assert!(log::are_consecutive(&entries), "entries are applied in the order of the log");
        let applies_repeats = planted!(self.0.options.fault, RepeatIsApplied);
        let is_short = entries.iter().map(log::size).sum::<usize>() <= SHORT_APPLY_BYTES_MAX;
        self.run_by_size(is_short, move |shared, connection| {
            let buffer = connection.buffered()?;
            let mut edit = buffer.edit();
            let before = shared.state.lock().progress.clone();
            let (effects, progress) = apply::apply(&mut edit.tables, before, entries, applies_repeats)?;
            // The replaced rows are freed outside of the lock.
            let _replaced = buffer.tables();
            let space = shared.database.folder.space();
            buffer.note_disk_space(space);
            if space.and_then(DiskSpace::low_room).is_some() {
                shared.has_little_room.notify_one();
            }
            let mut state = shared.state.lock();
            edit.publish();
            state.progress = progress;
            state.has_room = buffer.has_room();
            for (applied, checksum) in effects.iter().map(|effect| effect.checksum) {
                state.checksums.push(applied, checksum);
            }
            Ok(effects.into_iter().map(|effect| effect.result).collect())
        })
        .await
    }

    /// Waits until entries were applied on a disk with little room.
    pub(crate) async fn until_little_room(&self) {
        self.0.has_little_room.notified().await;
    }

    /// Waits for the checkpoint, as far as the buffer is full.
    pub(super) async fn make_room(&self) -> io::Result<()> {
        let mut has_room = self.0.state.lock().has_room;
        while !has_room {
            let write_part = |connection: &Connection| {
                let buffer = connection.buffered()?;
                buffer.make_room().map(|()| buffer.has_room())
            };
            has_room = self.0.database.run(write_part).await?;
        }
        Ok(())
    }

    /// Is called each second. Returns whether a checkpoint is due, or one has synced more than this number of
    /// entries.
    pub(crate) async fn tick(&self, known_count: u64) -> io::Result<bool> {
        self.0
            .database
            .run(move |connection| {
                Ok(connection.buffered()?.tick() || synced_progress(connection)?.count() > known_count)
            })
            .await
    }

    /// Finishes the running checkpoint, or else writes a new one. Returns how far the file is synced.
    pub(crate) async fn checkpoint(&self) -> io::Result<Progress> {
        let database = &self.0.database;
        let id = database.run(|connection| Ok(connection.buffered()?.begin_checkpoint())).await?;
        while !database.sync(move |connection| connection.buffered()?.continue_checkpoint(id)).await? {}
        database.run(synced_progress).await
    }

    /// Reads the data as it is now. The caller has made sure that it is current.
    pub(crate) async fn answer(&self, reads: Vec<Read>) -> io::Result<Vec<Reply>> {
        let is_short = reads.iter().all(|read| read.query.rows_max() <= SHORT_READ_ROWS_MAX);
        self.run_by_size(is_short, |shared, connection| {
            let tables = shared.visible_tables(connection)?;
            let requires_shards = shared.state.lock().progress.requires_shards;
            let reply = |Read { query, knows_shards }| match &tables {
                _ if requires_shards && !knows_shards => Ok(Reply::Invalid(ShardAccess::REFUSAL.to_owned())),
                Some(tables) => answer(tables, query),
                None => Ok(answer_as_empty(query)),
            };
            reads.into_iter().map(reply).collect()
        })
        .await
    }

    /// Reads a few rows as they are now, unless that needs [`answer`](Self::answer). The caller has made sure
    /// that they are current.
    pub(crate) fn read_now<T>(
        &self,
        knows_shards: bool,
        read: impl FnOnce(&ReadTables) -> Result<T, redb::Error>,
    ) -> Option<T> {
        self.0.database.read_now(|connection| {
            let tables = self.0.visible_tables(connection)?;
            let is_locked_out = !knows_shards && self.0.state.lock().progress.requires_shards;
            match tables {
                Some(tables) if !is_locked_out => read(&tables).map(Some),
                _ => Ok(None),
            }
        })?
    }

    /// The rows as they are now, and what they include.
    pub(super) async fn tables(&self) -> io::Result<(ReadTables, Progress)> {
        self.run(|shared, connection| {
            let state = shared.state.lock();
            Ok((connection.buffered()?.tables(), state.progress.clone()))
        })
        .await
    }

    pub(crate) async fn export(&self) -> io::Result<ReplicaExport> {
        let tables = self.run(Shared::visible_tables).await?;
        Ok(ReplicaExport::new(self.0.database.clone(), tables))
    }

    /// Replaces the file by a complete and synced file of this name. After a crash, the folder has one of
    /// them.
    pub(super) async fn replace_by(&self, name: &'static str, progress: Progress) -> io::Result<()> {
        if planted!(self.0.options.fault, IndexSavedSeparately) {
            let save = move |connection: &Connection| {
                let mut edit = connection.buffered()?.edit();
                progress.write_buffered(&mut edit.tables);
                edit.publish();
                connection.buffered()?.flush()
            };
            self.0.database.sync(save).await?;
        }
        let shared = self.0.clone();
        let replace = move || {
            let Shared { store, options, database, state, .. } = &*shared;
            database.replace(|| {
                database.folder.rename(name, FILE_NAME)?;
                let (file, progress) = open_file(&database.folder, *store, options)?;
                *state.lock() = State::new(progress);
                Ok(file)
            })
        };
        self.0.database.folder.run(replace).await.ok_or(io::ErrorKind::Interrupted)?
    }

    /// Gives the free space of the file back to the file system.
    pub(crate) async fn compact(&self, compaction: Compaction) -> io::Result<()> {
        self.checkpoint().await?;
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

    async fn run<T: Send + 'static>(
        &self,
        operation: impl FnOnce(&Shared, &Connection) -> Result<T, redb::Error> + Send + 'static,
    ) -> io::Result<T> {
        self.run_by_size(false, operation).await
    }

    async fn run_by_size<T: Send + 'static>(
        &self,
        is_short: bool,
        operation: impl FnOnce(&Shared, &Connection) -> Result<T, redb::Error> + Send + 'static,
    ) -> io::Result<T> {
        let shared = self.0.clone();
        let operation = move |connection: &Connection| operation(&shared, connection);
        if is_short {
            self.0.database.run_short(operation).await
        } else {
            self.0.database.run(operation).await
        }
    }
}

impl Shared {
    /// The store counts as empty during an import.
    fn visible_tables(&self, connection: &Connection) -> Result<Option<ReadTables>, redb::Error> {
        let buffer = connection.buffered()?;
        let state = self.state.lock();
        Ok(state.progress.import.is_none().then(|| buffer.tables()))
    }
}

impl State {
    fn new(progress: Progress) -> State {
        let mut checksums = RecentChecksums::default();
        if let Some(checksum) = progress.checksum {
            checksums.push(progress.count(), checksum);
        }
        State { progress, has_room: true, checksums }
    }
}

impl ReplicaExport {
    pub(super) fn new(database: Arc<Database>, tables: Option<ReadTables>) -> ReplicaExport {
        ReplicaExport { database, export: tables.map(Export::new) }
    }

    /// Fills a new file as a one-node store that has this id, and the lock-out of a shard. It blocks.
    pub(crate) fn copy_shard(
        self,
        store: StoreId,
        file: &WriteTransaction,
        mut progress: impl FnMut(BackupSize),
    ) -> io::Result<()> {
        write_header(file, store)
            .and_then(|()| Tables::write_through(file, require_shards))
            .map_err(io::Error::other)?;
        let Some(mut export) = self.export else { return Ok(()) };
        let mut size = BackupSize::default();
        while let Some(page) = self.database.block_on(|_| export.next_page())? {
            let checksum = &mut DataChecksum::default();
            Tables::write_through(file, |tables| import_page(tables, &page, Revision(0), checksum))
                .map_err(io::Error::other)?;
            size.entries += page.changes.len() as u64;
            size.bytes += page.changes.iter().map(|change| change.bytes() as u64).sum::<u64>();
            progress(size);
        }
        Ok(())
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
    transaction.open_table(TableId::Sessions.definition())?;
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
    let mut progress = Progress::read(&transaction.open_table(TableId::Replica.definition())?)?;
    if progress.checksum.is_none() && progress.version == apply::VERSION {
        progress.checksum = Some(DataChecksum::compute(&transaction)?.0);
    }
    Ok(progress)
}

fn synced_progress(connection: &Connection) -> Result<Progress, redb::Error> {
    Progress::read(connection.buffered()?.tables().stored(TableId::Replica)?)
}

fn open_file(
    folder: &Folder,
    store: StoreId,
    options: &RaftOptions,
) -> Result<(OpenFile, Progress), OpenRaftError> {
    let mut file = OpenFile::open_replica(folder, FILE_NAME, options)?;
    let progress = check(&file.connection, folder, FILE_NAME, store)?;
    let damaged = |error| OpenRaftError::damaged(folder.path_of(FILE_NAME), error);
    file.begin_buffering(folder).map_err(damaged)?;
    if planted!(options.fault, PositionSavedEarly) {
        file.connection.buffered().map_err(damaged)?.plant_early_position();
    }
    Ok((file, progress))
}
