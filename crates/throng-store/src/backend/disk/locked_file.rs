//! The file under redb: locked, and watched for changes by other programs.
//!
//! The store holds the lock, and not redb. So no other program gets the file while redb is opened again after
//! an error.

use std::{
    fmt,
    fs::File,
    io::{self, ErrorKind},
    ops::Bound::Unbounded,
    path::{Path, PathBuf},
};

use parking_lot::RwLock;
use redb::{BackendError, StorageBackend, backends::FileBackend};
use throng_runtime::{__private::is_replaceable_thread, blocking};

use crate::{
    backend::error::OpenStoreError,
    disk::identity::{FileIdentity, HEAD_BYTES},
};

pub(crate) struct LockedFile {
    path: PathBuf,
    file: FileBackend,
    /// The same file, for reads that must not wait.
    #[cfg(target_os = "linux")]
    cached: File,
    /// It is never locked during a sync.
    identity: RwLock<FileIdentity>,
}

impl LockedFile {
    /// Locks the file at `current`, which is `path` or will be renamed to it.
    pub(crate) fn open(current: &Path, path: &Path) -> Result<LockedFile, OpenStoreError> {
        let io_error = |error: io::Error| match error.kind() {
            ErrorKind::NotFound => OpenStoreError::NotFound { path: path.to_owned() },
            _ => OpenStoreError::io(path, error),
        };
        let file = File::options().read(true).write(true).open(current).map_err(io_error)?;
        let mut identity = FileIdentity::new(file.try_clone().map_err(io_error)?, "store");
        #[cfg(target_os = "linux")]
        let cached = file.try_clone().map_err(io_error)?;
        let file = FileBackend::new(file);
        let has_lock =
            file.try_lock_range(Unbounded, Unbounded).map_err(|error| io_error(io::Error::other(error)))?;
        // A compaction may have replaced the file since it was opened, and has the lock of the new file.
        if !has_lock || identity.check_path(current).is_err() {
            return Err(OpenStoreError::Locked { path: path.to_owned() });
        }
        let noted = identity.note_content();
        let file = LockedFile {
            path: path.to_owned(),
            file,
            #[cfg(target_os = "linux")]
            cached,
            identity: RwLock::new(identity),
        };
        noted.map(|()| file).map_err(io_error)
    }

    /// Fails if the file was deleted, moved, replaced or overwritten.
    pub(crate) fn check(&self) -> Result<(), String> {
        let identity = self.identity.read();
        identity.check_path(&self.path)?;
        identity.check_content(&self.path)
    }

    pub(crate) fn unlock(&self) {
        // Otherwise the lock ends when the file is closed.
        let _ = self.file.close();
    }

    /// Syncs the file, and drops it from the system's cache. After a failed sync, Linux keeps pages there
    /// that will never reach the disk.
    pub(crate) fn drop_cached_pages(&self) -> io::Result<()> {
        self.file.sync_data().map_err(io::Error::other)?;
        let drop_pages = || {
            #[cfg(target_os = "linux")]
            rustix::fs::fadvise(File::open(&self.path)?, 0, None, rustix::fs::Advice::DontNeed)
                .map_err(io::Error::from)?;
            Ok(())
        };
        // The header may be among the pages.
        self.change_fingerprint(drop_pages).map_err(io::Error::other)
    }

    /// Reads from the system's cache. Returns false if that lacks some of the bytes, or cannot tell.
    #[cfg(target_os = "linux")]
    fn read_cached(&self, offset: u64, out: &mut [u8]) -> bool {
        use rustix::io::{ReadWriteFlags, preadv2};

        let wanted = out.len();
        preadv2(&self.cached, &mut [io::IoSliceMut::new(out)], offset, ReadWriteFlags::NOWAIT) == Ok(wanted)
    }

    #[cfg(not(target_os = "linux"))]
    fn read_cached(&self, _: u64, _: &mut [u8]) -> bool {
        false
    }

    /// Changes the length or the header, unless another program has changed them.
    fn change_fingerprint(
        &self,
        change: impl FnOnce() -> Result<(), BackendError>,
    ) -> Result<(), BackendError> {
        let mut identity = self.identity.write();
        identity.check_content(&self.path).map_err(io::Error::other)?;
        let changed = change();
        identity.note_content()?;
        changed
    }
}

impl StorageBackend for LockedFile {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.identity.read().length()?)
    }

    /// A process that has to wait for the disk leaves the other processes to another thread.
    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        if is_replaceable_thread() && self.read_cached(offset, out) {
            return Ok(());
        }
        blocking(|| self.file.read(offset, out))
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        self.change_fingerprint(|| self.file.set_len(len))
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        self.file.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        let write = || self.file.write(offset, data);
        if offset < HEAD_BYTES { self.change_fingerprint(write) } else { write() }
    }
}

/// A child program that is just being started shares the open file, and would keep its lock.
impl Drop for LockedFile {
    fn drop(&mut self) {
        self.unlock();
    }
}

impl fmt::Debug for LockedFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("LockedFile").field(&self.path).finish()
    }
}
