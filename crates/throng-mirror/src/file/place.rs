//! Where the database of a mirror is: in a locked folder, or in memory (U92).

use std::{
    fs::{self, File, TryLockError},
    future::{pending, ready},
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use futures_util::future::Either;
use parking_lot::Mutex;
use rusqlite::{Connection, OpenFlags};
use throng_durable::{__private::random_u64, SimulatedDisk};
use throng_store::__private::{DiskSpace, Folder};
use tokio::time::{Instant, sleep};

use crate::{connection::configure, definition::Definition, schema::Schema};

/// The last transaction of a killed follower keeps the lock until it ends.
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);
const LOCK_PAUSE: Duration = Duration::from_millis(20);
const SUFFIXES: [&str; 3] = ["", "-wal", "-shm"];

/// The right to write a mirror's database.
#[derive(Clone)]
pub(crate) enum Location {
    Memory,
    Folder { folder: Folder, _lock: Arc<File> },
}

pub(crate) struct Place {
    /// The path of the file, or the URI of a database in memory.
    pub(crate) path: PathBuf,
    folder: Option<Folder>,
    /// It stays open as long as any connection, because closing it would release SQLite's locks too.
    raw: Mutex<Option<Arc<File>>>,
}

impl Location {
    pub(crate) async fn lock(
        Definition { name, store, .. }: &Definition,
        folder: &Path,
    ) -> io::Result<Location> {
        let node = store.node();
        if store.location() == "memory" || node.clock().is_virtual() || SimulatedDisk::of_node(node).is_some()
        {
            return Ok(Location::Memory);
        }
        let folder = Folder::of_node(node, folder).map_err(io::Error::other)?;
        let lock = lock_file(folder.path(), name).await.map_err(|error| {
            io::Error::new(
                error.kind(),
                format!("the mirror {name:?} cannot use the folder {:?}: {error}", folder.path()),
            )
        })?;
        Ok(Location::Folder { folder, _lock: Arc::new(lock) })
    }

    /// In memory, each call gives another database.
    pub(crate) fn place(&self, name: &str) -> Place {
        let (path, folder) = match self {
            Location::Memory => (format!("file:/{name}-{}?vfs=memdb", random_u64()).into(), None),
            Location::Folder { folder, .. } => {
                (folder.path_of(&format!("{name}.sqlite")), Some(folder.clone()))
            }
        };
        Place { path, folder, raw: Mutex::default() }
    }
}

impl Place {
    pub(crate) fn is_memory(&self) -> bool {
        self.folder.is_none()
    }

    /// Starts work that blocks. In memory it runs inline, so that simulations repeat.
    pub(crate) fn run<T, F>(&self, work: F) -> impl Future<Output = T> + Send + use<T, F>
    where
        T: Send + 'static,
        F: FnOnce() -> T + Send + 'static,
    {
        let running = match &self.folder {
            Some(folder) => Either::Left(folder.run(work)),
            None => Either::Right(ready(Some(work()))),
        };
        async {
            match running.await {
                Some(result) => result,
                // The runtime shuts down.
                None => pending().await,
            }
        }
    }

    pub(crate) fn connect(&self, flags: OpenFlags, schema: &Schema) -> rusqlite::Result<Connection> {
        let flags = flags | OpenFlags::SQLITE_OPEN_URI | OpenFlags::SQLITE_OPEN_NO_MUTEX;
        let connection = Connection::open_with_flags(&self.path, flags)?;
        configure(&connection, &schema.extensions)?;
        Ok(connection)
    }

    /// The bytes of the file, past SQLite.
    pub(super) fn raw_file(&self) -> io::Result<Arc<File>> {
        match &mut *self.raw.lock() {
            Some(file) => Ok(file.clone()),
            closed => {
                Ok(closed.insert(Arc::new(File::options().read(true).write(true).open(&self.path)?)).clone())
            }
        }
    }

    /// Replaces the files by an empty file that only this user can read. SQLite gives its log the same mode.
    pub(super) fn clear(&self) -> io::Result<()> {
        if self.is_memory() {
            return Ok(());
        }
        *self.raw.lock() = None;
        for suffix in SUFFIXES {
            match fs::remove_file(self.path_with(suffix)) {
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
        let mut options = File::options();
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        options.write(true).create_new(true).open(&self.path).map(drop)
    }

    pub(crate) fn is_missing(&self) -> bool {
        !self.is_memory() && !self.path.exists()
    }

    /// Whether less than twice the reserve of a store is free (U58).
    pub(super) fn is_disk_short(&self) -> bool {
        let space = self.folder.as_ref().and_then(Folder::space);
        space.is_some_and(|space| DiskSpace { free: space.free / 2, ..space }.is_nearly_full())
    }

    pub(super) fn log_bytes(&self) -> u64 {
        fs::metadata(self.path_with("-wal")).map_or(0, |log| log.len())
    }

    fn path_with(&self, suffix: &str) -> PathBuf {
        self.path.with_extension(format!("sqlite{suffix}"))
    }
}

async fn lock_file(folder: &Path, name: &str) -> io::Result<File> {
    fs::create_dir_all(folder)?;
    let file = File::create(folder.join(format!("{name}.lock")))?;
    let began = Instant::now();
    loop {
        match file.try_lock() {
            Ok(()) => return Ok(file),
            Err(TryLockError::WouldBlock) if began.elapsed() < LOCK_TIMEOUT => sleep(LOCK_PAUSE).await,
            Err(TryLockError::WouldBlock) => {
                return Err(io::Error::other(
                    "another mirror has locked it; give each node its own name and folder",
                ));
            }
            Err(TryLockError::Error(error)) => return Err(error),
        }
    }
}
