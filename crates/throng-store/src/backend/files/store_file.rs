//! Locks a file of a store, verifies it, and opens redb on it.

use std::{
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use redb::{
    BackendError, CompactionError, CompactionMode, Database, ReadTransaction, ReadableDatabase,
    StorageBackend, WriteTransaction,
};
use throng_durable::{__private::SimulatedFile, SimulatedDisk};
use throng_runtime::{
    __private::{MemoryGauge, catch},
    telemetry::events::STORE_LOG_SYNCED,
};

use crate::{
    backend::{
        buffer::{Buffered, WriteBuffer},
        checks::{
            block_checksums::BlockChecksums,
            checked_storage::{CheckedStorage, SCRUB_BYTES_PER_SECOND_MAX},
            commit_slots::{self, HEADER_BYTES, LaterCommit},
            single_sync::SingleSync,
            tree_walk::TreeWalk,
        },
        disk::{
            locked_file::LockedFile,
            simulated::{SimulatedStorage, UnsyncedDisk},
            write_cache::WriteCache,
        },
        error::OpenStoreError,
        format::TableId,
        tree::tables::ReadTables,
    },
    disk::creation::sync_name,
};

/// The locked file, from the start of a store to its stop.
#[derive(Debug)]
pub struct StoreFile {
    path: PathBuf,
    lock: Lock,
    /// The file, or a simulated cache in front of it.
    storage: Arc<SingleSync>,
    /// Whether a sync has failed since the last connection was made.
    has_sync_failed: Arc<AtomicBool>,
}

#[derive(Clone, Debug)]
enum Lock {
    Real(Arc<LockedFile>),
    Simulated(Arc<SimulatedFile>),
}

/// redb on the file, until its first error.
///
/// Dropping it does no I/O, and leaves the file as a crash does: with the last commit that was synced.
#[derive(Debug)]
pub struct Connection {
    /// The folder, for events.
    location: Arc<str>,
    /// `None` only while it closes.
    database: Option<Database>,
    pub(crate) cache_bytes_max: usize,
    /// redb does not tell how much of its cache it uses.
    _cache_gauge: Arc<MemoryGauge>,
    pub(crate) is_verified: bool,
    buffer: Option<WriteBuffer>,
    walk: Mutex<TreeWalk>,
    lock: Lock,
    storage: Arc<CheckedStorage>,
    is_detached: Arc<AtomicBool>,
}

/// The access of one [`Connection`] to the file.
#[derive(Debug)]
struct Access {
    storage: Arc<CheckedStorage>,
    later_commit: Option<LaterCommit>,
    has_sync_failed: Arc<AtomicBool>,
    is_detached: Arc<AtomicBool>,
}

impl StoreFile {
    /// `hold` may put a layer over the file, which holds its changes back.
    pub(super) fn lock(
        current: &Path,
        path: PathBuf,
        disk: Option<&UnsyncedDisk>,
        hold: impl FnOnce(Arc<dyn StorageBackend>) -> Arc<dyn StorageBackend>,
    ) -> Result<StoreFile, OpenStoreError> {
        let file = Arc::new(LockedFile::open(current, &path)?);
        // The file may have been copied here just now, or its creator was killed before this sync.
        sync_name(&path).map_err(|error| OpenStoreError::io(path.parent().unwrap_or(&path), error))?;
        let storage: Arc<dyn StorageBackend> = match disk {
            Some(disk) => Arc::new(WriteCache::new(file.clone(), disk.clone())),
            None => file.clone(),
        };
        Ok(StoreFile {
            path,
            lock: Lock::Real(file),
            storage: Arc::new(SingleSync::new(hold(storage))),
            has_sync_failed: Arc::default(),
        })
    }

    pub(super) fn lock_simulated(
        current: &Path,
        path: PathBuf,
        disk: &SimulatedDisk,
        hold: impl FnOnce(Arc<dyn StorageBackend>) -> Arc<dyn StorageBackend>,
    ) -> Result<StoreFile, OpenStoreError> {
        match disk.open(current).map(Arc::new) {
            Ok(file) => Ok(StoreFile {
                path,
                storage: Arc::new(SingleSync::new(hold(Arc::new(SimulatedStorage(file.clone()))))),
                lock: Lock::Simulated(file),
                has_sync_failed: Arc::default(),
            }),
            Err(error) if error.kind() == ErrorKind::NotFound => Err(OpenStoreError::NotFound { path }),
            Err(error) if error.kind() == ErrorKind::WouldBlock => Err(OpenStoreError::Locked { path }),
            Err(error) => Err(OpenStoreError::Io { path, error }),
        }
    }

    /// Verifies all checksums if it is to, and then writes and syncs redb's header. So what it finds is
    /// final, even if the sync of the last commit has failed.
    pub fn connect(&self, cache_bytes_max: usize, verifies: bool) -> Result<Connection, OpenStoreError> {
        self.open_redb(cache_bytes_max, verifies.then_some(LaterCommit::Verify), BlockChecksums::default())
    }

    /// Connects without reading the whole file, if these checksums and their header cover it.
    pub(crate) fn connect_with(
        &self,
        cache_bytes_max: usize,
        saved: &[u8; HEADER_BYTES],
        checksums: BlockChecksums,
    ) -> Option<Connection> {
        if self.has_sync_failed.load(SeqCst) || !commit_slots::is_covered(&self.header()?, saved) {
            return None;
        }
        let unfinished = LaterCommit::Discard { unless_numbered: None };
        let mut connection = self.open_redb(cache_bytes_max, Some(unfinished), checksums).ok()?;
        connection.is_verified = true;
        connection.walk = Mutex::new(TreeWalk::new());
        Some(connection)
    }

    fn open_redb(
        &self,
        cache_bytes_max: usize,
        later_commit: Option<LaterCommit>,
        checksums: BlockChecksums,
    ) -> Result<Connection, OpenStoreError> {
        let verifies = matches!(later_commit, Some(LaterCommit::Verify));
        let path = &self.path;
        // redb would make a new database of it.
        if self.size().map_err(|error| OpenStoreError::io(path, error))? == 0 {
            return Err(OpenStoreError::damaged(path, "the file is empty"));
        }
        if let Lock::Real(file) = &self.lock
            && !matches!(later_commit, Some(LaterCommit::Discard { .. }))
            && self.header().is_some_and(|header| commit_slots::is_unsealed(&header))
        {
            file.drop_cached_pages().map_err(|error| OpenStoreError::io(path, error))?;
        }
        let is_detached = Arc::new(AtomicBool::new(false));
        let storage = Arc::new(CheckedStorage::new(self.storage.clone(), checksums));
        let confirmed = self.storage.reset();
        let later_commit = match self.has_sync_failed.load(SeqCst) {
            true => Some(LaterCommit::Discard { unless_numbered: confirmed }),
            false => later_commit,
        };
        let access = Access {
            storage: storage.clone(),
            later_commit,
            has_sync_failed: self.has_sync_failed.clone(),
            is_detached: is_detached.clone(),
        };
        let mut builder = Database::builder();
        builder.set_cache_size(cache_bytes_max).set_check_integrity_on_open(verifies);
        let database = catch(|| builder.create_with_backend(access))
            .map_err(|panic| OpenStoreError::damaged(path, panic))?
            .map_err(|error| self.explain(OpenStoreError::of_redb(path, error)))?;
        self.has_sync_failed.store(false, SeqCst);
        tracing::debug!(?path, ?later_commit, "opened a file of the store");
        let location = path.parent().unwrap_or(path).display().to_string();
        Ok(Connection {
            _cache_gauge: MemoryGauge::new("page cache", &location, cache_bytes_max),
            location: location.into(),
            database: Some(database),
            cache_bytes_max,
            is_verified: verifies,
            buffer: None,
            walk: Mutex::default(),
            lock: self.lock.clone(),
            storage,
            is_detached,
        })
    }

    fn header(&self) -> Option<[u8; HEADER_BYTES]> {
        let mut header = [0; HEADER_BYTES];
        self.storage.read(0, &mut header).is_ok().then_some(header)
    }

    fn explain(&self, error: OpenStoreError) -> OpenStoreError {
        let is_mixed = self.header().is_some_and(|header| !commit_slots::have_one_version(&header));
        match error {
            OpenStoreError::NewerFormat { .. } if is_mixed => {
                OpenStoreError::damaged(&self.path, "its header has two versions")
            }
            error => error,
        }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// For a file that is no database.
    pub(super) fn storage(&self) -> &dyn StorageBackend {
        &*self.storage
    }

    pub fn size(&self) -> io::Result<u64> {
        self.storage.len().map_err(io::Error::other)
    }

    /// Fails if the file was deleted, moved, replaced or overwritten.
    pub fn check(&self) -> Result<(), String> {
        self.lock.check()
    }
}

/// A snapshot may keep the file open, but not locked.
impl Drop for StoreFile {
    fn drop(&mut self) {
        match &self.lock {
            Lock::Real(file) => file.unlock(),
            Lock::Simulated(file) => file.unlock(),
        }
    }
}

impl Lock {
    fn check(&self) -> Result<(), String> {
        match self {
            Lock::Real(file) => file.check(),
            Lock::Simulated(file) => file.size().map(drop).map_err(|error| error.to_string()),
        }
    }
}

impl Connection {
    pub fn begin_read(&self) -> Result<ReadTransaction, redb::Error> {
        Ok(self.database()?.begin_read()?)
    }

    /// The entries and feeds, with the changes in the buffer.
    pub fn tables(&self) -> Result<ReadTables, redb::Error> {
        match self.buffer {
            Some(_) => Ok(self.buffered()?.tables()),
            None => ReadTables::open(&self.begin_read()?, &TableId::DATA),
        }
    }

    /// Puts a buffer of the cache's size in front of these tables.
    pub fn begin_buffering(&mut self, ids: &'static [TableId]) -> Result<(), redb::Error> {
        self.end_buffering()?;
        self.buffer =
            Some(WriteBuffer::new(self.location.clone(), self.database()?, ids, self.cache_bytes_max)?);
        Ok(())
    }

    /// Writes the buffer into the tree, if there is one.
    pub fn end_buffering(&mut self) -> Result<(), redb::Error> {
        if self.is_buffering() {
            self.buffered()?.flush()?;
        }
        self.buffer = None;
        Ok(())
    }

    pub fn is_buffering(&self) -> bool {
        self.buffer.is_some()
    }

    pub fn buffered(&self) -> Result<Buffered<'_>, redb::Error> {
        let buffer = self.buffer.as_ref().ok_or(redb::Error::DatabaseClosed)?;
        Ok(Buffered { buffer, database: self.database()?, storage: &*self.storage })
    }

    /// Reads the share of the file that is due after `step`, for one pass in each `interval`.
    pub fn scrub(&self, step: Duration, interval: Duration) -> Result<(), redb::Error> {
        let mut walk = self.walk.lock();
        if walk.has_ended() {
            return Ok(self.storage.scrub(step, interval)?);
        }
        self.storage.file().sync_seal().map_err(io::Error::other)?;
        walk.advance(&self.begin_read()?, (SCRUB_BYTES_PER_SECOND_MAX * step.as_secs_f64()) as usize)
    }

    /// # Panics
    ///
    /// If it has a buffer.
    pub fn begin_write(&self) -> Result<WriteTransaction, redb::Error> {
        assert!(!self.is_buffering(), "a commit beside the buffer would save a part of a checkpoint");
        begin_write(self.database()?)
    }

    /// Commits a transaction with one sync. Its own `commit` has two.
    pub fn commit(&self, transaction: WriteTransaction) -> Result<(), redb::Error> {
        Ok(self.storage.file().commit(|| transaction.commit())?)
    }

    /// As [`commit`](Self::commit), for the file of a log. It reports the time of the sync.
    pub fn commit_log(&self, transaction: WriteTransaction) -> Result<(), redb::Error> {
        let began = Instant::now();
        self.commit(transaction)?;
        STORE_LOG_SYNCED.emit([began.elapsed().as_secs_f64()], [&self.location]);
        Ok(())
    }

    /// As [`StoreFile::check`].
    pub(crate) fn check(&self) -> Result<(), String> {
        self.lock.check()
    }

    /// The checksums of the file's blocks.
    pub(crate) fn storage(&self) -> &Arc<CheckedStorage> {
        &self.storage
    }

    /// Moves the pages to the start of the file, and cuts the rest off. Returns false while a snapshot is
    /// read. It ends the buffering.
    pub fn compact(&mut self) -> Result<bool, redb::Error> {
        self.end_buffering()?;
        match self.database.as_mut().ok_or(redb::Error::DatabaseClosed)?.compact(CompactionMode::Balanced) {
            Ok(_) => Ok(true),
            Err(CompactionError::TransactionInProgress) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    /// Verifies all checksums, unless this connection has done so.
    pub(crate) fn verify_once(&mut self) -> Result<(), redb::Error> {
        if !self.is_verified {
            self.database.as_mut().ok_or(redb::Error::DatabaseClosed)?.check_integrity()?;
            self.is_verified = true;
        }
        Ok(())
    }

    /// Closes redb in order, which also gives the free end of the file back.
    pub fn close(mut self) -> Result<(), redb::Error> {
        self.end_buffering()?;
        Ok(self.database.take().map_or(Ok(()), Database::close)?)
    }

    fn database(&self) -> Result<&Database, redb::Error> {
        self.storage.check()?;
        self.database.as_ref().ok_or(redb::Error::DatabaseClosed)
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.is_detached.store(true, SeqCst);
        self.storage.end_saving();
        // redb may panic again after an earlier panic, which was reported.
        let _ = catch(|| drop((self.buffer.take(), self.database.take())));
    }
}

impl Access {
    fn storage(&self) -> io::Result<&dyn StorageBackend> {
        if self.is_detached.load(SeqCst) {
            Err(io::Error::other("the file was closed"))
        } else {
            Ok(&*self.storage)
        }
    }
}

impl StorageBackend for Access {
    fn len(&self) -> Result<u64, BackendError> {
        self.storage()?.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        self.storage()?.read(offset, out)?;
        if let (0, Some(header), Some(later_commit)) = (offset, out.first_chunk_mut(), self.later_commit) {
            later_commit.apply(header);
        }
        Ok(())
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        self.storage()?.set_len(len)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        self.storage()?.sync_data().inspect_err(|_| self.has_sync_failed.store(true, SeqCst))
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        self.storage()?.write(offset, data)
    }
}

pub(crate) fn begin_write(database: &Database) -> Result<WriteTransaction, redb::Error> {
    let mut transaction = database.begin_write()?;
    // Otherwise redb would take damage in the last transaction for a crash, and silently return to the one
    // before.
    transaction.set_two_phase_commit(true);
    Ok(transaction)
}
