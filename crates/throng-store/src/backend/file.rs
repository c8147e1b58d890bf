//! Creates and verifies the file of a store, and opens redb on it.

use std::{
    fs,
    io::{self, ErrorKind},
    path::{self, Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
};

use redb::{
    BackendError, Database, ReadableDatabase, ReadableTable, StorageBackend, TableError, WriteTransaction,
};
use throng_durable::StoreId;
use throng_runtime::__private::catch;

use super::{
    OpenStoreError, StoreOptions,
    format::{ENTRIES, FEEDS, FILE_NAME, HEADER, ID_KEY, REMOVALS, REVISION_KEY, VERSION, VERSION_KEY},
    locked_file::LockedFile,
    read::ReadTables,
    simulation::UnsyncedDisk,
    write_cache::WriteCache,
};
use crate::disk::creation::{create, create_folder, sync_name};

/// `throng store restore` fills this subfolder before it moves the file up.
const RESTORE_FOLDER: &str = "restore.partial";

/// Where the file is, and how it is opened.
pub(super) struct FileOptions {
    pub(super) folder: PathBuf,
    pub(super) path: PathBuf,
    pub(super) cache_bytes_max: usize,
    pub(super) may_create: bool,
    pub(super) unsynced_disk: Option<UnsyncedDisk>,
}

/// The locked file, from the start of a store to its stop.
pub(super) struct StoreFile {
    file: Arc<LockedFile>,
    /// The file, or a simulated disk in front of it.
    storage: Arc<dyn StorageBackend>,
}

/// redb on the file, until its first error.
///
/// Dropping it does no I/O, and leaves the file as a crash does. Every commit is synced, so that loses nothing.
pub(super) struct Connection {
    /// `None` only while it closes.
    database: Option<Database>,
    file: Arc<LockedFile>,
    is_detached: Arc<AtomicBool>,
    pub(super) id: StoreId,
}

/// The access of one [`Connection`] to the file.
#[derive(Debug)]
struct Access {
    storage: Arc<dyn StorageBackend>,
    is_detached: Arc<AtomicBool>,
}

impl FileOptions {
    pub(super) fn new(folder: &Path, options: StoreOptions) -> Result<FileOptions, OpenStoreError> {
        // The working directory may change before the file is opened again.
        let folder = path::absolute(folder).map_err(|error| OpenStoreError::io(folder, error))?;
        let (path, StoreOptions { cache_bytes_max }) = (folder.join(FILE_NAME), options);
        Ok(FileOptions { folder, path, cache_bytes_max, may_create: true, unsynced_disk: None })
    }

    /// Creates the folder and the file if they are missing, and may be created.
    pub(super) fn prepare(&self) -> Result<(), OpenStoreError> {
        let FileOptions { folder, path, .. } = self;
        if let Some(file) = folder.ancestors().find(|path| path.metadata().is_ok_and(|found| !found.is_dir()))
        {
            return Err(OpenStoreError::NotAFolder { path: file.to_owned() });
        }
        if self.may_create
            && fs::symlink_metadata(path).is_err_and(|error| error.kind() == ErrorKind::NotFound)
        {
            let unfinished = folder.join(RESTORE_FOLDER);
            if unfinished.exists() {
                return Err(OpenStoreError::UnfinishedRestore { path: unfinished });
            }
            create_folder(folder).map_err(|error| OpenStoreError::io(folder, error))?;
            create(path, write_header).map_err(|error| OpenStoreError::of_redb(path, error))?;
        }
        Ok(())
    }
}

impl StoreFile {
    pub(super) fn lock(options: &FileOptions) -> Result<StoreFile, OpenStoreError> {
        let file = Arc::new(LockedFile::open(&options.path)?);
        // The file may have been copied here just now, or its creator was killed before this sync.
        sync_name(&options.path).map_err(|error| OpenStoreError::io(&options.folder, error))?;
        let storage: Arc<dyn StorageBackend> = match &options.unsynced_disk {
            Some(disk) => Arc::new(WriteCache::new(file.clone(), disk.clone())),
            None => file.clone(),
        };
        Ok(StoreFile { file, storage })
    }

    /// Verifies all checksums, and then writes and syncs redb's header. So what it finds is final, even if the sync of
    /// the last commit has failed.
    pub(super) fn connect(&self, options: &FileOptions) -> Result<Connection, OpenStoreError> {
        let path = &options.path;
        // redb would make a new database of it.
        if self.storage.len().map_err(|error| OpenStoreError::io(path, io::Error::other(error)))? == 0 {
            return Err(OpenStoreError::damaged(path, "it is empty"));
        }
        let is_detached = Arc::new(AtomicBool::new(false));
        let access = Access { storage: self.storage.clone(), is_detached: is_detached.clone() };
        let open = || {
            let mut builder = Database::builder();
            builder.set_cache_size(options.cache_bytes_max).set_check_integrity_on_open(true);
            let database =
                builder.create_with_backend(access).map_err(|error| OpenStoreError::of_redb(path, error))?;
            Ok((read_id(&database, path)?, database))
        };
        let (id, database) = catch(open).map_err(|panic| OpenStoreError::damaged(path, panic))??;
        Ok(Connection { database: Some(database), file: self.file.clone(), is_detached, id })
    }

    /// Fails if the file was deleted, moved, replaced or overwritten.
    pub(super) fn check(&self) -> Result<(), String> {
        self.file.check()
    }
}

/// A snapshot may keep the file open, but not locked.
impl Drop for StoreFile {
    fn drop(&mut self) {
        self.file.unlock();
    }
}

impl Connection {
    pub(super) fn begin_read(&self) -> Result<ReadTables, redb::Error> {
        ReadTables::open(&self.database()?.begin_read()?)
    }

    pub(super) fn begin_write(&self) -> Result<WriteTransaction, redb::Error> {
        begin_write(self.database()?)
    }

    /// As [`StoreFile::check`].
    pub(super) fn check(&self) -> Result<(), String> {
        self.file.check()
    }

    /// Closes redb in order, which also gives the free end of the file back.
    pub(super) fn close(mut self) -> Result<(), redb::Error> {
        Ok(self.database.take().map_or(Ok(()), Database::close)?)
    }

    fn database(&self) -> Result<&Database, redb::Error> {
        self.database.as_ref().ok_or(redb::Error::DatabaseClosed)
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.is_detached.store(true, SeqCst);
        // redb may panic again after an earlier panic, which was reported.
        let _ = catch(|| drop(self.database.take()));
    }
}

impl Access {
    fn storage(&self) -> io::Result<&dyn StorageBackend> {
        if self.is_detached.load(SeqCst) {
            Err(io::Error::other("it was closed"))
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
        self.storage()?.read(offset, out)
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        self.storage()?.set_len(len)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        self.storage()?.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        self.storage()?.write(offset, data)
    }
}

fn begin_write(database: &Database) -> Result<WriteTransaction, redb::Error> {
    let mut transaction = database.begin_write()?;
    // Otherwise redb would take damage in the last transaction for a crash, and silently return to the one before.
    transaction.set_two_phase_commit(true);
    Ok(transaction)
}

fn write_header(path: &Path) -> Result<(), redb::Error> {
    let database = Database::create(path)?;
    let transaction = begin_write(&database)?;
    let mut header = transaction.open_table(HEADER)?;
    header.insert(VERSION_KEY, &VERSION.to_be_bytes()[..])?;
    header.insert(ID_KEY, &StoreId::random().0.to_be_bytes()[..])?;
    header.insert(REVISION_KEY, &0_u64.to_be_bytes()[..])?;
    drop(header);
    for table in [ENTRIES, REMOVALS, FEEDS] {
        transaction.open_table(table)?;
    }
    transaction.commit()?;
    Ok(database.close()?)
}

/// Also checks the version.
fn read_id(database: &Database, path: &Path) -> Result<StoreId, OpenStoreError> {
    let transaction = database.begin_read().map_err(|error| OpenStoreError::of_redb(path, error))?;
    let header = transaction.open_table(HEADER).map_err(|error| match error {
        TableError::Storage(error) => OpenStoreError::of_redb(path, error),
        _ => OpenStoreError::NotAStore { path: path.to_owned() },
    })?;
    let field = |key| match header.get(key) {
        Ok(value) => Ok(value.map(|value| value.value().to_vec()).unwrap_or_default()),
        Err(error) => Err(OpenStoreError::of_redb(path, error)),
    };
    let not_a_store = |_| OpenStoreError::NotAStore { path: path.to_owned() };
    let version = u32::from_be_bytes(field(VERSION_KEY)?.try_into().map_err(not_a_store)?);
    if version > VERSION {
        return Err(OpenStoreError::NewerFormat { path: path.to_owned(), version });
    }
    Ok(StoreId(u128::from_be_bytes(field(ID_KEY)?.try_into().map_err(not_a_store)?)))
}
