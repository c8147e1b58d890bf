//! One redb file of a voter. After its first error the voter stops, and opens its files again.

use std::{
    collections::BTreeMap,
    io,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use parking_lot::{Mutex, RwLock, RwLockReadGuard};
use redb::{ReadableTable, Table};
use serde::{Serialize, de::DeserializeOwned};
use throng_runtime::__private::{catch, without_report};
use throng_store::{
    __private::{Bytes, Connection, Folder, StoreFile, TableId, connect_checked, keep_checksums, rewrite},
    OpenStoreError,
};
use tokio::time::Instant;

use crate::{OpenRaftError, RaftOptions, format};

/// While this many operations of a file run, they wait for the disk, and further ones get their own threads.
const IN_PLACE_OPERATIONS_MAX: usize = 8;

pub(super) struct Database {
    pub(super) folder: Folder,
    pub(super) path: PathBuf,
    /// `None` after it was closed.
    open: RwLock<Option<OpenFile>>,
    bytes: AtomicU64,
    operations: Mutex<Operations>,
}

/// The connection has to be dropped before the lock.
pub(super) struct OpenFile {
    pub(super) connection: Connection,
    pub(super) file: StoreFile,
}

#[derive(Clone, Copy)]
pub(crate) enum Compaction {
    /// Shrinks the file in place, which needs no room on the disk.
    Shrink,
    /// Also replaces the file by a copy, which has no deleted data.
    Rewrite,
}

#[derive(Default)]
struct Operations {
    /// When each running operation began.
    running: BTreeMap<u64, Instant>,
    started: u64,
}

struct Operation<'a>(&'a Database, u64);

impl OpenFile {
    pub(super) fn open(
        folder: &Folder,
        name: &str,
        cache_bytes_max: usize,
        verifies: bool,
    ) -> Result<OpenFile, OpenStoreError> {
        let file = folder.lock(name)?;
        Ok(OpenFile { connection: file.connect(cache_bytes_max, verifies)?, file })
    }

    /// As [`open`](Self::open), but saved checksums spare the verification.
    pub(super) fn open_replica(
        folder: &Folder,
        name: &str,
        options: &RaftOptions,
    ) -> Result<OpenFile, OpenStoreError> {
        if !options.verify_at_start {
            return OpenFile::open(folder, name, options.cache_bytes_max, false);
        }
        let file = folder.lock(name)?;
        Ok(OpenFile { connection: connect_checked(folder, &file, options.cache_bytes_max)?, file })
    }

    /// Gives a replica its write buffer.
    pub(super) fn begin_buffering(&mut self, folder: &Folder) -> Result<(), redb::Error> {
        keep_checksums(folder, &self.file, &self.connection);
        self.connection.begin_buffering(&TableId::ALL)
    }
}

impl Database {
    pub(super) fn new(folder: &Folder, open: OpenFile) -> Arc<Database> {
        Arc::new(Database {
            folder: folder.clone(),
            path: open.file.path().to_owned(),
            bytes: AtomicU64::new(open.file.size().unwrap_or(0)),
            open: RwLock::new(Some(open)),
            operations: Mutex::default(),
        })
    }

    /// Runs an operation on this thread. It fails if the file was deleted or replaced, before or meanwhile.
    pub(super) fn block_on<T>(
        &self,
        operation: impl FnOnce(&Connection) -> Result<T, redb::Error>,
    ) -> io::Result<T> {
        self.run_on(self.open.read().as_ref(), operation)
    }

    fn run_on<T>(
        &self,
        open: Option<&OpenFile>,
        operation: impl FnOnce(&Connection) -> Result<T, redb::Error>,
    ) -> io::Result<T> {
        let OpenFile { connection, file } = open.ok_or_else(|| self.error("the file was closed"))?;
        // redb may panic on a page that was damaged before an unverified start.
        let result = catch(|| operation(connection)).map_err(|panic| self.error(panic))?;
        file.check().map_err(io::Error::other)?;
        self.bytes.store(file.size().map_err(|error| self.error(error))?, Relaxed);
        result.map_err(|error| self.error(error))
    }

    /// Runs an operation on a thread that may block.
    pub(super) async fn run<T: Send + 'static>(
        self: &Arc<Self>,
        operation: impl FnOnce(&Connection) -> Result<T, redb::Error> + Send + 'static,
    ) -> io::Result<T> {
        let _operation = self.begin_operation();
        let database = self.clone();
        let result = self.folder.run(move || database.block_on(operation)).await;
        result.unwrap_or_else(|| Err(self.error("the runtime is shutting down")))
    }

    /// As [`run`](Self::run), for a short operation that writes no file. It runs in the calling process if
    /// it can, because the way to a thread and back costs more than most such operations.
    ///
    /// It may block that process, so the process has to be one of the voter's own.
    pub(super) async fn run_short<T: Send + 'static>(
        self: &Arc<Self>,
        operation: impl FnOnce(&Connection) -> Result<T, redb::Error> + Send + 'static,
    ) -> io::Result<T> {
        if let Some((open, _operation)) = self.begin_in_place() {
            return without_report(|| self.run_on(open.as_ref(), operation));
        }
        self.run(operation).await
    }

    /// Reads a few rows in the calling process, mostly from memory. After `None`, use [`run`](Self::run),
    /// which also reports any error.
    ///
    /// It makes no system call to see whether the file was deleted or replaced. Commits and the scrub do.
    pub(super) fn read_now<T>(&self, read: impl FnOnce(&Connection) -> Result<T, redb::Error>) -> Option<T> {
        let (open, _operation) = self.begin_in_place()?;
        let connection = &open.as_ref()?.connection;
        catch(|| read(connection)).ok()?.ok()
    }

    fn begin_in_place(&self) -> Option<(RwLockReadGuard<'_, Option<OpenFile>>, Operation<'_>)> {
        let is_busy = self.operations.lock().running.len() >= IN_PLACE_OPERATIONS_MAX;
        if is_busy || !self.folder.allows_reads_in_place() {
            return None;
        }
        Some((self.open.try_read()?, self.begin_operation()))
    }

    /// As [`run`](Self::run), for an operation that syncs.
    pub(super) async fn sync<T: Send + 'static>(
        self: &Arc<Self>,
        operation: impl FnOnce(&Connection) -> Result<T, redb::Error> + Send + 'static,
    ) -> io::Result<T> {
        let _operation = self.begin_operation();
        self.folder.simulate_sync_time().await;
        self.run(operation).await
    }

    /// Reads the share of the file that is due after `step`. It fails if the file is damaged, deleted or
    /// replaced.
    pub(super) async fn scrub(self: &Arc<Self>, step: Duration, interval: Duration) -> io::Result<()> {
        self.run(move |connection| connection.scrub(step, interval)).await
    }

    /// Gives the free space of the file back. All other operations wait meanwhile.
    pub(super) async fn compact(self: &Arc<Self>, compaction: Compaction) -> io::Result<()> {
        let _operation = self.begin_operation();
        let database = self.clone();
        let compacted = self.folder.run(move || database.block_on_compaction(compaction)).await;
        compacted.unwrap_or_else(|| Err(self.error("the runtime is shutting down")))
    }

    fn block_on_compaction(&self, compaction: Compaction) -> io::Result<()> {
        let mut open = self.open.write();
        let open = open.as_mut().ok_or_else(|| self.error("the file was closed"))?;
        open.file.check().map_err(io::Error::other)?;
        let was_buffering = open.connection.is_buffering();
        let compacted = self.compact_file(open, compaction);
        if was_buffering && !open.connection.is_buffering() {
            open.begin_buffering(&self.folder).map_err(|error| self.error(error))?;
        }
        compacted
    }

    fn compact_file(
        &self,
        OpenFile { connection, file }: &mut OpenFile,
        compaction: Compaction,
    ) -> io::Result<()> {
        let compacted = catch(|| connection.compact()).map_err(|panic| self.error(panic))?;
        if !compacted.map_err(|error| self.error(error))? {
            return Err(self.error("a backup or a voter is copying it; compact the store after that"));
        }
        if let Compaction::Rewrite = compaction {
            catch(|| rewrite(&self.folder, file, connection)).map_err(|panic| self.error(panic))??;
        }
        self.bytes.store(file.size()?, Relaxed);
        Ok(())
    }

    /// Releases the file, and opens the file that `replace` leaves. It blocks.
    pub(super) fn replace(
        &self,
        replace: impl FnOnce() -> Result<OpenFile, OpenRaftError>,
    ) -> io::Result<()> {
        let mut open = self.open.write();
        drop(open.take().ok_or_else(|| self.error("the file was closed"))?);
        *open = Some(replace().map_err(io::Error::other)?);
        Ok(())
    }

    /// Releases the file as a crash does. It waits for running operations.
    pub(super) fn release(&self) {
        *self.open.write() = None;
    }

    /// As [`release`](Self::release), unless an operation runs. Returns whether it has released the file.
    pub(super) fn try_release(&self) -> bool {
        self.open.try_write().map(|mut open| *open = None).is_some()
    }

    /// Syncs and releases the file. It blocks.
    pub(super) fn close(&self) -> io::Result<()> {
        let Some(OpenFile { connection, file }) = self.open.write().take() else { return Ok(()) };
        // A file that was overwritten must not be written to.
        file.check().map_err(io::Error::other)?;
        catch(|| connection.close()).map_err(|panic| self.error(panic))?.map_err(|error| self.error(error))
    }

    /// The size of the file after the last operation.
    pub(super) fn bytes(&self) -> u64 {
        self.bytes.load(Relaxed)
    }

    /// For how long the oldest running operation has run.
    pub(super) fn busy_for(&self) -> Duration {
        self.operations.lock().running.values().next().map(Instant::elapsed).unwrap_or_default()
    }

    fn begin_operation(&self) -> Operation<'_> {
        let operations = &mut *self.operations.lock();
        operations.started += 1;
        operations.running.insert(operations.started, Instant::now());
        Operation(self, operations.started)
    }

    fn error(&self, cause: impl std::fmt::Display) -> io::Error {
        io::Error::other(format!("cannot use {:?}: {cause}", self.path))
    }
}

impl Drop for Operation<'_> {
    fn drop(&mut self) {
        self.0.operations.lock().running.remove(&self.1);
    }
}

pub(super) fn get<T: DeserializeOwned>(
    table: &impl ReadableTable<Bytes, Bytes>,
    key: &[u8],
) -> Result<Option<T>, redb::Error> {
    Ok(table.get(key)?.map(|value| format::decode(value.value())).transpose()?)
}

pub(super) fn put(
    table: &mut Table<Bytes, Bytes>,
    key: &[u8],
    value: &impl Serialize,
) -> Result<(), redb::Error> {
    table.insert(key, &*format::encode(value))?;
    Ok(())
}
