//! The blocking operations of a store in a folder: its reads and commits.

mod exports;
mod file_options;
mod lifecycle;
mod logging;
mod maintenance;
mod redb_backend;
mod upkeep;

use std::{
    sync::atomic::{AtomicBool, Ordering::SeqCst},
    thread,
    time::{Duration, Instant, UNIX_EPOCH},
};

use parking_lot::{MappedRwLockReadGuard, Mutex, RwLock, RwLockReadGuard};
use redb::{StorageBackend, WriteTransaction};
use throng_durable::{
    __private::{JournalPage, JournalPosition, MemoryJournal, ShardAccess},
    Outcome, Revision, StoreError, StoreId, Transaction,
};
use throng_runtime::__private::catch;

use self::exports::{FolderExport, RecentKeys};
pub(super) use self::{file_options::FileOptions, redb_backend::RedbBackend};
use super::{
    disk::space::DiskSpace,
    files::store_file::{Connection, StoreFile},
    log::Log,
    tree::{
        tables::{ReadTables, Tables},
        write::{DataChecksum, apply_batch},
    },
};

struct Service {
    journal: MemoryJournal,
    options: FileOptions,
    /// Only the holder of `writer` replaces it, so readers and the writer never wait for each other here.
    connection: RwLock<Option<Connection>>,
    writer: Mutex<Writer>,
    /// Whether the last request was a start. Its task may be overtaken by that of an earlier stop.
    should_run: AtomicBool,
    has_node_ended: AtomicBool,
    /// Why the last checkpoint has failed. Until one succeeds, the store only reads and deletes.
    checkpoint_failure: Mutex<Option<StoreError>>,
    /// Why the file has failed its verification. It is not read again until the next start.
    damage: Mutex<Option<StoreError>>,
    /// As of the last commit.
    space: Mutex<Option<DiskSpace>>,
    access: ShardAccess,
    /// As of the last start. Only a program that knows shards changes that in a locked file.
    requires_shards: AtomicBool,
}

#[derive(Default)]
struct Writer {
    /// An import that has begun. If its caller has left, the next write aborts it.
    import: Option<WriteTransaction>,
    /// The connection has a buffer exactly while there is a log.
    log: Option<Log>,
    /// The file of the log, between two connections.
    log_file: Option<StoreFile>,
    may_log: bool,
    /// `None` while the store is stopped.
    file: Option<StoreFile>,
    id: Option<StoreId>,
    /// The time of the last start or import. A file that was restored by copying it gives no revision twice
    /// (U7).
    revision_min: Revision,
    paused_until: Option<Instant>,
    /// A continuous backup begins them. Each change of the file that is no commit ends them.
    recent_keys: Option<RecentKeys>,
}

/// Why redb failed.
enum Failure {
    Error(redb::Error),
    Panic(String),
}

impl Service {
    fn new(options: FileOptions) -> Service {
        Service {
            options,
            journal: MemoryJournal::default(),
            connection: RwLock::default(),
            writer: Mutex::default(),
            should_run: AtomicBool::new(true),
            has_node_ended: AtomicBool::new(false),
            checkpoint_failure: Mutex::default(),
            damage: Mutex::default(),
            space: Mutex::default(),
            access: ShardAccess::default(),
            requires_shards: AtomicBool::new(false),
        }
    }

    /// Runs `read` on the last synced commit.
    fn read<T>(&self, read: impl Fn(ReadTables) -> Result<T, redb::Error>) -> Result<T, StoreError> {
        self.access.check(self.requires_shards.load(SeqCst))?;
        if let Some(Ok(found)) = self.try_read(&read)? {
            return Ok(found);
        }
        // Usually a write has failed, and its recovery has ended when the lock is free.
        let mut writer = self.writer.lock();
        if let Some(Ok(found)) = self.try_read(&read)? {
            return Ok(found);
        }
        self.recover(&mut writer)?;
        self.try_read(&read)?.ok_or_else(|| self.closed())?.map_err(|failure| self.error("read", failure))
    }

    /// Continues a read transaction that [`read`](Self::read) has begun. It fails after a recovery or a stop.
    fn read_more<T>(&self, read: impl FnOnce() -> Result<T, redb::Error>) -> Result<T, StoreError> {
        let found = attempt(read);
        let path = &self.options.path;
        let interrupted = || {
            StoreError::unavailable(format_args!(
                "the read was interrupted: {path:?} was closed, or was reopened after a failed write (for \
                 example on a full disk); try again, or first stop the program that uses the store"
            ))
        };
        self.connection().ok_or_else(interrupted)?.check().map_err(StoreError::unavailable)?;
        found.map_err(|failure| match failure {
            Failure::Error(redb::Error::DatabaseClosed | redb::Error::PreviousIo) => interrupted(),
            failure => {
                self.verify_after_mismatch();
                self.error("read", failure)
            }
        })
    }

    fn commit(&self, batch: &[Transaction]) -> Result<Vec<Outcome>, StoreError> {
        let mut writer = self.writer.lock();
        self.access.check(self.requires_shards.load(SeqCst))?;
        self.prepare_write(&mut writer)?;
        self.begin_log_if_due(&mut writer)?;
        if let Some(recent) = &mut writer.recent_keys {
            recent.push(batch);
        }
        let is_buffering = self.connection().is_some_and(|connection| connection.is_buffering());
        assert!(!is_buffering || writer.log.is_some(), "only a log makes the changes in a buffer durable");
        self.journal.announce(batch);
        let outcomes = match writer.log {
            Some(_) => self.commit_to_log(&mut writer, batch),
            None => self.commit_to_tree(&mut writer, batch),
        };
        // A commit that has failed may still be applied.
        self.journal.push(batch);
        let outcomes = outcomes?;
        self.measure_disk();
        self.end_log_if_due(&mut writer);
        Ok(outcomes)
    }

    /// It does not block.
    fn read_journal(&self, since: Option<JournalPosition>) -> Result<JournalPage, StoreError> {
        if self.connection.try_read().is_some_and(|connection| connection.is_none()) {
            return Err(self.closed());
        }
        Ok(self.journal.read(since))
    }

    fn commit_to_tree(&self, writer: &mut Writer, batch: &[Transaction]) -> Result<Vec<Outcome>, StoreError> {
        let transaction = self.begin_transaction(writer)?;
        let revision_min = writer.revision_min;
        let (outcomes, transaction) = self.write(writer, || {
            let checksum = &mut DataChecksum::default();
            let outcomes = Tables::write_through(&transaction, |tables| {
                apply_batch(tables, batch, revision_min, checksum)
            })?;
            Ok((outcomes, transaction))
        })?;
        if has_writes(batch, &outcomes) {
            self.sync(writer, transaction)?;
        } else {
            self.write(writer, || Ok(transaction.abort()?))?;
        }
        Ok(outcomes)
    }

    /// The size of the file.
    fn bytes(&self) -> Result<u64, StoreError> {
        let connection = self.connection().ok_or_else(|| self.closed())?;
        connection.storage().len().map_err(StoreError::unavailable)
    }

    /// Reads the share of the files that is due after `step`.
    fn scrub(&self, step: Duration) {
        let interval = self.options.scrub_interval;
        let scrubbed = self.connection().map(|connection| attempt(|| connection.scrub(step, interval)));
        if let Some(Err(failure)) = scrubbed {
            self.warn(
                "failed to read the store in the background; check its disk",
                &self.error("read", failure),
            );
            self.verify_after_mismatch();
        }
        self.scrub_log(step);
    }

    /// Opens the file again if one of its blocks has not matched its checksum.
    fn verify_after_mismatch(&self) {
        let mut writer = self.writer.lock();
        if self.connection().is_some_and(|connection| connection.storage().check().is_err()) {
            self.recover_or_warn(&mut writer);
        }
    }

    fn damage(&self) -> Option<StoreError> {
        self.damage.lock().clone()
    }

    /// It asks the system only while the disk is nearly full, when no commit may come to notice a change.
    fn shortage(&self) -> Option<StoreError> {
        if let Some(failure) = &*self.checkpoint_failure.lock() {
            return Some(failure.clone());
        }
        (self.is_nearly_full() && self.measure_disk()).then(|| {
            let folder = self.options.folder.path();
            StoreError::unavailable(format_args!(
                "the disk of {folder:?} is nearly full, so the store only reads and deletes; {}",
                DiskSpace::ADVICE
            ))
        })
    }

    fn room(&self) -> Option<u64> {
        self.space.lock().and_then(DiskSpace::low_room)
    }

    fn is_nearly_full(&self) -> bool {
        self.space.lock().is_some_and(DiskSpace::is_nearly_full)
    }

    /// Returns whether the disk is nearly full.
    fn measure_disk(&self) -> bool {
        *self.space.lock() = self.options.folder.space();
        self.is_nearly_full()
    }

    /// Returns `None` if redb is not open.
    fn try_read<T>(
        &self,
        read: impl Fn(ReadTables) -> Result<T, redb::Error>,
    ) -> Result<Option<Result<T, Failure>>, StoreError> {
        let Some(connection) = self.connection() else { return Ok(None) };
        connection.check().map_err(StoreError::unavailable)?;
        Ok(Some(attempt(|| read(connection.tables()?))))
    }

    fn begin_write(&self, writer: &mut Writer) -> Result<WriteTransaction, StoreError> {
        self.access.check(self.requires_shards.load(SeqCst))?;
        self.prepare_write(writer)?;
        self.end_log(writer)?;
        self.begin_transaction(writer)
    }

    fn begin_transaction(&self, writer: &mut Writer) -> Result<WriteTransaction, StoreError> {
        self.write(writer, || self.connection().ok_or(redb::Error::DatabaseClosed)?.begin_write())
    }

    fn prepare_write(&self, writer: &mut Writer) -> Result<(), StoreError> {
        writer.abort_import();
        if let Some(time) = writer.paused_until.take() {
            thread::sleep(time.saturating_duration_since(Instant::now()));
        }
        if self.connection().is_none() {
            self.recover(writer)?;
        }
        writer.file.as_ref().ok_or_else(|| self.closed())?.check().map_err(StoreError::unavailable)
    }

    /// Runs a step of a write transaction before its commit. The step owns the transaction, so a failure
    /// aborts it.
    fn write<T>(
        &self,
        writer: &mut Writer,
        step: impl FnOnce() -> Result<T, redb::Error>,
    ) -> Result<T, StoreError> {
        attempt(step).map_err(|failure| {
            self.recover_or_warn(writer);
            self.error("write", failure)
        })
    }

    fn sync(&self, writer: &mut Writer, transaction: WriteTransaction) -> Result<(), StoreError> {
        let commit = || self.connection().ok_or(redb::Error::DatabaseClosed)?.commit(transaction);
        if let Err(failure) = attempt(commit) {
            self.recover_or_warn(writer);
            return Err(StoreError::unconfirmed(self.cause("write", &failure)));
        }
        // The file may have been deleted during the transaction.
        writer.file.as_ref().map_or(Ok(()), StoreFile::check).map_err(StoreError::unconfirmed)
    }

    fn connection(&self) -> Option<MappedRwLockReadGuard<'_, Connection>> {
        RwLockReadGuard::try_map(self.connection.read(), Option::as_ref).ok()
    }

    fn closed(&self) -> StoreError {
        StoreError::unavailable(format_args!("{:?} was closed", self.options.path))
    }

    /// The error of an operation that changed nothing.
    fn error(&self, verb: &str, failure: Failure) -> StoreError {
        let cause = self.cause(verb, &failure);
        match failure {
            Failure::Error(redb::Error::Corrupted(_)) | Failure::Panic(_) => {
                StoreError::damaged(format_args!("{cause}; restore a backup"))
            }
            Failure::Error(_) => self.damage().unwrap_or_else(|| StoreError::unavailable(cause)),
        }
    }

    fn cause(&self, verb: &str, failure: &Failure) -> String {
        let path = &self.options.path;
        match failure {
            Failure::Error(error) => format!("cannot {verb} {path:?}: {error}"),
            Failure::Panic(panic) => format!("cannot {verb} {path:?}: {panic}"),
        }
    }
}

impl Writer {
    fn abort_import(&mut self) {
        // After a failure, redb refuses the next transaction, and is opened again.
        let _ = catch(|| drop(self.import.take()));
    }
}

/// redb may panic on a page that was damaged in memory.
fn attempt<T>(operation: impl FnOnce() -> Result<T, redb::Error>) -> Result<T, Failure> {
    catch(operation).map_err(|panic| Failure::Panic(panic.to_string()))?.map_err(Failure::Error)
}

fn has_writes(batch: &[Transaction], outcomes: &[Outcome]) -> bool {
    batch.iter().zip(outcomes).any(|(one, outcome)| !one.is_check() && *outcome != Outcome::Conflict)
}

fn current_microsecond() -> Revision {
    Revision(UNIX_EPOCH.elapsed().map_or(0, |time| time.as_micros().try_into().unwrap_or(u64::MAX)))
}
