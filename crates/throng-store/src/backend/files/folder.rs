//! The folder of a store, on the machine's disk or on that of a simulated node.

use std::{
    any::Any,
    collections::BTreeSet,
    fs,
    io::{self, ErrorKind},
    panic::resume_unwind,
    path::{self, Path, PathBuf},
    sync::Arc,
};

use redb::{Database, WriteTransaction};
use throng_durable::SimulatedDisk;
use throng_runtime::{__private::is_replaceable_thread, Node};
use tokio::{runtime::Handle, time::sleep};

use super::{
    held_changes::HeldChanges,
    restored::{self, RESTORED_MARKER},
    rewrite::copy_name,
    store_file::{StoreFile, begin_write},
};
use crate::{
    backend::{
        disk::{
            simulated::{SimulatedStorage, UnsyncedDisk},
            space::DiskSpace,
        },
        error::OpenStoreError,
    },
    disk::creation::{create, create_folder, create_private, remove_leftovers, sync_name},
};

/// `throng store restore` fills this subfolder before it moves the file up.
const RESTORE_FOLDER: &str = "restore.partial";

/// Except for [`run`](Folder::run), its methods block.
#[derive(Clone, Debug)]
pub struct Folder {
    path: PathBuf,
    pub(super) simulated_disk: Option<SimulatedDisk>,
    pub(super) held: HeldChanges,
    pub(crate) unsynced_disk: Option<UnsyncedDisk>,
    runtime: Handle,
}

impl Folder {
    /// It touches no file.
    pub fn of_node(node: &Node, folder: &Path) -> Result<Folder, OpenStoreError> {
        // The working directory may change before a file is opened again.
        let path = path::absolute(folder).map_err(|error| OpenStoreError::io(folder, error))?;
        let simulated_disk = SimulatedDisk::of_node(node);
        Ok(Folder {
            path,
            simulated_disk,
            held: HeldChanges::default(),
            unsynced_disk: None,
            runtime: Handle::current(),
        })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn path_of(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    /// Starts an operation that blocks, on tokio's threads for those. A simulated disk needs no thread.
    ///
    /// `None` means that the runtime shut down before it began.
    ///
    /// # Cancel safety
    ///
    /// The operation ends even if the future is dropped.
    #[allow(clippy::missing_panics_doc, reason = "the result has the type of the operation")]
    pub fn run<T: Send + 'static, F: FnOnce() -> T + Send + 'static>(
        &self,
        operation: F,
    ) -> impl Future<Output = Option<T>> + Send + use<T, F> {
        let running = self.run_boxed(Box::new(|| Box::new(operation())));
        async { Some(*running.await?.downcast().expect("the operation returns a `T`")) }
    }

    /// It is not generic, because tokio would compile a task for each type of operation.
    fn run_boxed(
        &self,
        operation: Box<dyn FnOnce() -> Box<dyn Any + Send> + Send>,
    ) -> impl Future<Output = Option<Box<dyn Any + Send>>> + Send + use<> {
        let started = match self.simulated_disk {
            Some(_) => Ok(operation()),
            None => Err(self.runtime.spawn_blocking(operation)),
        };
        async {
            match started {
                Ok(result) => Some(result),
                Err(task) => match task.await {
                    Ok(result) => Some(result),
                    Err(error) => error.try_into_panic().map_or(None, |panic| resume_unwind(panic)),
                },
            }
        }
    }

    /// Whether the caller may read a file itself, without [`run`](Self::run). If such a read has to wait for
    /// the disk, another thread runs the other processes.
    pub fn allows_reads_in_place(&self) -> bool {
        self.simulated_disk.is_some() || is_replaceable_thread()
    }

    /// Lets the time of a sync pass, if the disk is simulated. A crash meanwhile loses the write that
    /// follows.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    pub async fn simulate_sync_time(&self) {
        if let Some(disk) = &self.simulated_disk {
            sleep(disk.sync_time()).await;
        }
    }

    /// A file that cannot be examined counts as present, so that opening it reports why.
    pub fn has(&self, name: &str) -> bool {
        let path = self.path_of(name);
        match &self.simulated_disk {
            _ if self.held.has_removed(name) => false,
            Some(disk) => disk.files().contains_key(&path),
            None => !fs::symlink_metadata(path).is_err_and(|error| error.kind() == ErrorKind::NotFound),
        }
    }

    /// The names of the files and folders in a subfolder, which may be missing.
    pub fn names_in(&self, subfolder: &str) -> BTreeSet<String> {
        let path = self.path_of(subfolder);
        let Some(disk) = &self.simulated_disk else {
            let entries = fs::read_dir(path).into_iter().flatten().flatten();
            return entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
        };
        let name_in = |file: &PathBuf| {
            Some(file.strip_prefix(&path).ok()?.iter().next()?.to_string_lossy().into_owned())
        };
        disk.files().keys().filter_map(name_in).collect()
    }

    /// It is unknown on some file systems. A folder that does not exist yet is on the disk of its parent.
    pub fn space(&self) -> Option<DiskSpace> {
        match &self.simulated_disk {
            Some(disk) => disk.space().map(|(capacity, free)| DiskSpace { capacity, free }),
            None => self.path.ancestors().find_map(DiskSpace::of),
        }
    }

    /// Fails if a restored store that no program has used lies above, beside or within this folder.
    pub fn check_for_misplaced_restore(&self) -> Result<(), OpenStoreError> {
        match self.simulated_disk.is_none().then(|| restored::find_near(&self.path)).flatten() {
            Some(restored) => Err(OpenStoreError::RestoredElsewhere { path: self.path.clone(), restored }),
            None => Ok(()),
        }
    }

    /// Notes that a program uses the store in this folder, if it was restored.
    pub fn forget_restore(&self) -> Result<(), OpenStoreError> {
        if self.simulated_disk.is_none() {
            // It is missing after most restores.
            let _ = fs::remove_file(restored::failed_restore_marker(&self.path));
        }
        if self.has(RESTORED_MARKER) { self.remove(RESTORED_MARKER) } else { Ok(()) }
    }

    /// Fails if the folder, or one of its parents, is a file.
    pub fn check_is_folder(&self) -> Result<(), OpenStoreError> {
        let is_file = |path: &&Path| path.metadata().is_ok_and(|found| !found.is_dir());
        match self.path.ancestors().find(is_file).filter(|_| self.simulated_disk.is_none()) {
            Some(file) => Err(OpenStoreError::NotAFolder { path: file.to_owned() }),
            None => Ok(()),
        }
    }

    /// Creates a redb file, and the folder if it is missing. The file gets its name when `fill` is committed.
    pub fn create(
        &self,
        name: &str,
        fill: impl FnOnce(&WriteTransaction) -> Result<(), redb::Error>,
    ) -> Result<(), OpenStoreError> {
        if self.has(RESTORE_FOLDER) {
            return Err(OpenStoreError::UnfinishedRestore { path: self.path_of(RESTORE_FOLDER) });
        }
        self.write_held_changes()?;
        let path = self.path_of(name);
        tracing::debug!(?path, "creating a file of the store");
        let write = |database: Database| {
            let transaction = begin_write(&database)?;
            fill(&transaction)?;
            transaction.commit()?;
            Ok(database.close()?)
        };
        let created = match &self.simulated_disk {
            Some(disk) => create_simulated(disk, &path, write),
            None => {
                create_folder(&self.path).map_err(|error| OpenStoreError::io(&self.path, error))?;
                create(&path, |temporary| write(Database::create(temporary)?))
                    .inspect(|()| remove_leftovers(&path))
            }
        };
        created.map_err(|error| OpenStoreError::of_redb(&path, error))
    }

    /// Creates an empty file that only its owner can read.
    pub(super) fn create_empty(&self, name: &str) -> Result<(), OpenStoreError> {
        self.write_held_changes()?;
        let path = self.path_of(name);
        let created = match &self.simulated_disk {
            Some(disk) => disk.create(&path),
            None => create_private(&path),
        };
        created.map_err(|error| OpenStoreError::io(&path, error))
    }

    /// Locks a file, and removes the copy that an interrupted compaction has left.
    pub fn lock(&self, name: &str) -> Result<StoreFile, OpenStoreError> {
        let file = self.lock_as(name, name)?;
        let copy = copy_name(name);
        if self.has(&copy) {
            // The next compaction reports a copy that cannot be removed.
            let _ = self.remove(&copy);
        }
        Ok(file)
    }

    /// Creates and locks an empty redb file that will be renamed to `name`.
    pub(crate) fn create_replacement(&self, name: &str) -> Result<StoreFile, OpenStoreError> {
        let copy = copy_name(name);
        self.create(&copy, |_| Ok(()))?;
        if self.simulated_disk.is_none() {
            let path = self.path_of(name);
            // A leftover of the file's creation may be a second link to it.
            remove_leftovers(&path);
            copy_permissions(&path, &self.path_of(&copy))
                .map_err(|error| OpenStoreError::io(&path, error))?;
        }
        self.lock_as(&copy, name)
    }

    fn lock_as(&self, current_name: &str, name: &str) -> Result<StoreFile, OpenStoreError> {
        let current = self.path_of(current_name);
        if self.held.has_removed(current_name) {
            return Err(OpenStoreError::NotFound { path: current });
        }
        let hold = |file| self.held.wrap(name, file);
        match &self.simulated_disk {
            Some(disk) => StoreFile::lock_simulated(&current, self.path_of(name), disk, hold),
            None => StoreFile::lock(&current, self.path_of(name), self.unsynced_disk.as_ref(), hold),
        }
    }

    /// Replaces a file of the new name, which may be in a new subfolder, and syncs the change.
    pub fn rename(&self, from: &str, to: &str) -> Result<(), OpenStoreError> {
        self.write_held_changes()?;
        let from = self.path_of(from);
        let to = self.path_of(to);
        let renamed = match &self.simulated_disk {
            Some(disk) => disk.rename(&from, &to),
            None => rename(&from, &to),
        };
        renamed.map_err(|error| OpenStoreError::io(&from, error))
    }

    /// Removes a file, and syncs the change. A missing file is no error.
    pub fn remove(&self, name: &str) -> Result<(), OpenStoreError> {
        if self.held.remove(name) {
            return Ok(());
        }
        let path = self.path_of(name);
        let removed = match &self.simulated_disk {
            Some(disk) => disk.remove(&path),
            None => fs::remove_file(&path).and_then(|()| sync_name(&path)),
        };
        let is_gone = |error: &io::Error| error.kind() == ErrorKind::NotFound;
        removed.or_else(|error| if is_gone(&error) { Ok(()) } else { Err(OpenStoreError::io(&path, error)) })
    }
}

fn rename(from: &Path, to: &Path) -> io::Result<()> {
    let other_folder = to.parent().filter(|folder| Some(*folder) != from.parent());
    other_folder.map_or(Ok(()), create_folder)?;
    fs::rename(from, to)?;
    sync_name(to)?;
    other_folder.map_or(Ok(()), |_| sync_name(from))
}

/// Also copies the owner, because root may compact the folder of another user.
fn copy_permissions(from: &Path, to: &Path) -> io::Result<()> {
    let original = fs::symlink_metadata(from)?;
    if original.is_symlink() {
        return Err(io::Error::other("the file is a symbolic link; link its folder instead"));
    }
    let copy = fs::File::options().write(true).open(to)?;
    #[cfg(unix)]
    {
        use std::os::unix::fs::{MetadataExt, fchown};
        fchown(&copy, Some(original.uid()), Some(original.gid()))?;
    }
    copy.set_permissions(original.permissions())?;
    copy.sync_all()
}

fn create_simulated(
    disk: &SimulatedDisk,
    path: &Path,
    write: impl FnOnce(Database) -> Result<(), redb::Error>,
) -> Result<(), redb::Error> {
    let temporary = path.with_added_extension("new");
    disk.create(&temporary)?;
    write(Database::builder().create_with_backend(SimulatedStorage(Arc::new(disk.open(&temporary)?)))?)?;
    Ok(disk.rename(&temporary, path)?)
}
