//! Storage for histories between two runs of the program.

use std::{
    error::Error,
    fs::{self, File, OpenOptions},
    io::{self, Read, Write},
    path::{Path, PathBuf},
};

/// Stores the histories of a node from the end of the program to its next start. [`FileStore`] is one.
///
/// The methods may block: they run when the program starts and ends. [`HistoryStore::take`] must have removed
/// the snapshot durably before it returns. If it were loaded again after a crash, clients would be told that
/// they missed nothing.
pub trait HistoryStore: Send + Sync + 'static {
    /// Checks at the start of the program that [`HistoryStore::save`] will work at its end. Does nothing by
    /// default.
    ///
    /// # Errors
    ///
    /// If nothing can be saved. Then the [`HistoryKeeper`](crate::HistoryKeeper) does not start.
    fn prepare(&self) -> Result<(), StoreError> {
        Ok(())
    }

    /// Saves a snapshot, replacing the previous one.
    ///
    /// # Errors
    ///
    /// If it was not saved completely.
    fn save(&self, snapshot: &[u8]) -> Result<(), StoreError>;

    /// Removes and returns the saved snapshot. `None` if there is none.
    ///
    /// # Errors
    ///
    /// If the snapshot cannot be read or removed.
    fn take(&self) -> Result<Option<Vec<u8>>, StoreError>;
}

/// Any error of a store.
pub type StoreError = Box<dyn Error + Send + Sync>;

/// Stores histories in a file.
///
/// The file is replaced atomically: written under another name, flushed to disk, then renamed. Only its owner
/// may read it, because it contains the users' messages. The folder is created at the start of the program if
/// it does not exist; a path that cannot be written is an error then.
///
/// ```
/// # use throng_pubsub::{FileStore, HistoryStore};
/// # let path = std::env::temp_dir().join(format!("throng-doc-{}.history", std::process::id()));
/// let store = FileStore::new(path);
/// store.save(b"snapshot")?;
/// assert_eq!(store.take()?.as_deref(), Some(&b"snapshot"[..]));
/// assert_eq!(store.take()?, None);
/// # Ok::<_, throng_pubsub::StoreError>(())
/// ```
#[derive(Clone, Debug)]
pub struct FileStore {
    path: PathBuf,
    bytes_max: u64,
}

/// Why the file could not be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FileError {
    /// An operation of the file system failed.
    #[error("cannot {act} {}: {source}", path.display())]
    Io {
        /// The operation, such as `open`.
        act: &'static str,
        /// The path of the file.
        path: PathBuf,
        /// The reason.
        // With the raw name it is not also the `source()`, which would repeat it in a report.
        r#source: io::Error,
    },
    /// The path is a folder, a device, or anything else but a file.
    #[error("{} is not a file", path.display())]
    NotAFile {
        /// The path.
        path: PathBuf,
    },
    /// The path is empty, as from an environment variable without a value.
    #[error("the path of the history file is empty")]
    NoPath,
    /// The file is larger than the limit.
    #[error(
        "{} has {bytes} bytes, which exceeds the limit of {max} (`FileStore::bytes_max`)", path.display()
    )]
    TooLarge {
        /// The path of the file.
        path: PathBuf,
        /// Its size in bytes.
        bytes: u64,
        /// The limit in bytes.
        max: u64,
    },
}

impl FileStore {
    /// Uses the file at this path. It may have at most 256 MiB.
    #[must_use]
    pub fn new(path: impl Into<PathBuf>) -> FileStore {
        FileStore { path: path.into(), bytes_max: 256 << 20 }
    }

    /// Sets the maximum size of the file.
    #[must_use]
    pub fn bytes_max(mut self, bytes: u64) -> FileStore {
        self.bytes_max = bytes;
        self
    }

    /// Checks that the path is empty or a readable file.
    fn check_place(&self) -> Result<(), FileError> {
        let path = &self.path;
        if path.as_os_str().is_empty() {
            return Err(FileError::NoPath);
        }
        let io_error = |source| FileError::Io { act: "open", path: path.clone(), source };
        match fs::metadata(path) {
            Ok(found) if !found.is_file() => Err(FileError::NotAFile { path: path.clone() }),
            Ok(_) => File::open(path).map(drop).map_err(io_error),
            Err(error) if error.kind() == io::ErrorKind::NotFound => match path.file_name() {
                // A path that ends with `/` or `..` names a folder.
                Some(name) if path.as_os_str().as_encoded_bytes().ends_with(name.as_encoded_bytes()) => {
                    Ok(())
                }
                _ => Err(FileError::NotAFile { path: path.clone() }),
            },
            Err(error) => Err(io_error(error)),
        }
    }

    /// Creates the folder, and checks that a file can be written there.
    fn prepare_directory(&self) -> Result<(), FileError> {
        let directory = self.directory();
        fs::create_dir_all(directory).map_err(|source| FileError::Io {
            act: "create",
            path: directory.to_owned(),
            source,
        })?;
        // A name that `save` does not use: another instance of the program may be saving.
        let trial = self.beside(".trial");
        let tried = create_private_file(&trial).and_then(|_| match fs::remove_file(&trial) {
            // Another instance that is starting may have removed the file.
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed,
        });
        tried.map_err(|source| FileError::Io { act: "write", path: self.path.clone(), source })
    }

    /// A path in the same folder: the path of the file with a suffix.
    fn beside(&self, ending: &str) -> PathBuf {
        let mut name = self.path.as_os_str().to_owned();
        name.push(ending);
        name.into()
    }

    fn directory(&self) -> &Path {
        match self.path.parent() {
            Some(parent) if !parent.as_os_str().is_empty() => parent,
            _ => Path::new("."),
        }
    }

    fn write(&self, beside: &Path, snapshot: &[u8]) -> Result<(), FileError> {
        let io_error = |act| move |source| FileError::Io { act, path: beside.to_owned(), source };
        let mut file = create_private_file(beside).map_err(io_error("create"))?;
        file.write_all(snapshot).map_err(io_error("write"))?;
        file.sync_all().map_err(io_error("flush"))?;
        fs::rename(beside, &self.path).map_err(io_error("rename"))?;
        self.flush_directory()
    }

    /// The name of a file is stored in its folder, so the folder has to be flushed as well.
    fn flush_directory(&self) -> Result<(), FileError> {
        let directory = self.directory();
        if cfg!(unix) {
            let flushed = File::open(directory).and_then(|directory| directory.sync_all());
            flushed.map_err(|source| FileError::Io { act: "flush", path: directory.to_owned(), source })?;
        }
        Ok(())
    }

    fn check_size(&self, bytes: u64) -> Result<(), FileError> {
        let (path, max) = (self.path.clone(), self.bytes_max);
        if bytes > max { Err(FileError::TooLarge { path, bytes, max }) } else { Ok(()) }
    }
}

impl HistoryStore for FileStore {
    fn prepare(&self) -> Result<(), StoreError> {
        self.check_place()?;
        Ok(self.prepare_directory()?)
    }

    fn save(&self, snapshot: &[u8]) -> Result<(), StoreError> {
        self.check_size(snapshot.len() as u64)?;
        let beside = self.beside(".new");
        self.write(&beside, snapshot).inspect_err(|_| drop(fs::remove_file(&beside)))?;
        Ok(())
    }

    fn take(&self) -> Result<Option<Vec<u8>>, StoreError> {
        let io_error = |act| move |source| FileError::Io { act, path: self.path.clone(), source };
        let mut file = match File::open(&self.path) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(io_error("open")(error).into()),
        };
        let read = self.read(&mut file);
        // Removed even if reading failed: a later start must not load an outdated snapshot.
        fs::remove_file(&self.path).map_err(io_error("remove"))?;
        self.flush_directory()?;
        Ok(Some(read?))
    }
}

impl FileStore {
    fn read(&self, file: &mut File) -> Result<Vec<u8>, FileError> {
        let io_error = |source| FileError::Io { act: "read", path: self.path.clone(), source };
        self.check_size(file.metadata().map_err(io_error)?.len())?;
        let mut bytes = Vec::new();
        file.take(self.bytes_max).read_to_end(&mut bytes).map_err(io_error)?;
        Ok(bytes)
    }
}

/// Creates a file that only its owner may read.
fn create_private_file(path: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.open(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A temporary directory.
    struct Directory(PathBuf);

    impl Directory {
        fn new(name: &str) -> Directory {
            let path = std::env::temp_dir().join(format!("throng-store-{name}-{}", std::process::id()));
            fs::create_dir_all(&path).unwrap();
            Directory(path)
        }

        fn names(&self) -> Vec<String> {
            fs::read_dir(&self.0)
                .unwrap()
                .map(|entry| entry.unwrap().file_name().into_string().unwrap())
                .collect()
        }
    }

    impl Drop for Directory {
        fn drop(&mut self) {
            drop(fs::remove_dir_all(&self.0));
        }
    }

    #[test]
    fn a_snapshot_is_taken_once_and_leaves_no_files() {
        let directory = Directory::new("once");
        let store = FileStore::new(directory.0.join("history"));
        assert_eq!(store.take().unwrap(), None);
        store.save(b"first").unwrap();
        store.save(b"second").unwrap();
        assert_eq!(directory.names(), ["history"]);
        assert_eq!(store.take().unwrap().unwrap(), b"second");
        assert_eq!(store.take().unwrap(), None);
        assert!(directory.names().is_empty());
    }

    #[cfg(unix)]
    #[test]
    fn only_the_owner_may_read_the_file() {
        use std::os::unix::fs::PermissionsExt;
        let directory = Directory::new("private");
        let path = directory.0.join("history");
        FileStore::new(&path).save(b"secret").unwrap();
        assert_eq!(fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o600);
    }

    #[test]
    fn errors_name_the_operation_and_leave_no_partial_file() {
        let directory = Directory::new("fails");
        let nowhere = directory.0.join("nowhere").join("history");
        let error = FileStore::new(&nowhere).save(b"x").unwrap_err().to_string();
        assert!(error.starts_with(&format!("cannot create {}.new: ", nowhere.display())), "{error}");
        // The rename fails, because the path is a directory.
        let taken = directory.0.join("history");
        fs::create_dir_all(taken.join("within")).unwrap();
        let error = FileStore::new(&taken).save(b"x").unwrap_err().to_string();
        assert!(error.starts_with("cannot rename "), "{error}");
        assert_eq!(directory.names(), ["history"]);
    }

    #[test]
    fn a_file_that_is_too_large_is_neither_read_nor_kept() {
        let directory = Directory::new("large");
        let path = directory.0.join("history");
        FileStore::new(&path).save(b"12345").unwrap();
        let narrow = FileStore::new(&path).bytes_max(4);
        let too_large = narrow.take().unwrap_err().to_string();
        assert!(too_large.ends_with("has 5 bytes, which exceeds the limit of 4 (`FileStore::bytes_max`)"));
        assert_eq!(narrow.take().unwrap(), None);
        assert!(narrow.save(b"12345").is_err());
    }

    /// `/dev/full` behaves like a full disk.
    #[cfg(target_os = "linux")]
    #[test]
    fn a_full_disk_is_an_error() {
        let directory = Directory::new("full");
        let path = directory.0.join("history");
        std::os::unix::fs::symlink("/dev/full", directory.0.join("history.new")).unwrap();
        let error = FileStore::new(&path).save(b"x").unwrap_err().to_string();
        assert!(error.starts_with("cannot write ") && error.contains("No space left on device"), "{error}");
        assert!(directory.names().is_empty());
    }
}
