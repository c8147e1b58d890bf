//! The subfolder in which a restore fills a store.
//!
//! The store is filled in a subfolder, and moved up when it is complete. So the folder never has an empty
//! store that a program would take for its data, even if the command is killed. The subfolder is inside,
//! because the folder may be a mount point.

use std::{
    fs::{self, DirBuilder, File},
    io::{self, ErrorKind},
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
};

use throng_raft::has_no_store_yet;
use throng_runtime::Node;
use throng_store::__private::{
    FILE_NAME, REPLICA_NAME, RESTORED_MARKER, VOTER_LOG_NAME, failed_restore_marker,
};

const STAGING: &str = "restore.partial";
/// What a node or a new file system leaves in a folder, apart from a store. None of it is in the way.
const LEFTOVERS: [&str; 15] = [
    "lost+found",
    "last-store",
    "log.redb",
    "log.tail",
    "mirrors",
    "replica-checksums.redb",
    "replica.redb.compacting",
    "restored",
    "scratch",
    "set-aside",
    "shards",
    "store-checksums.redb",
    "store.imported.redb",
    "store.redb.compacting",
    "voters-changed",
];
/// The steps that `recover` prints move a voter's files into a subfolder with this prefix.
pub(super) const OLD_FILES_PREFIX: &str = "old.";
pub(super) const HAS_VOTER: &str = "the folder contains the files of a voter of a replicated store; stop all nodes, \
    move the folders of all voters away, and restore into the folder of exactly one voter";

const FAILURE_TEXT: &str = "A restore into the folder of this name has failed. A program with the new defaults \
    creates no empty store there while this file exists. The next restore removes it.\n";
const MARKER_TEXT: &str = "No program has used this restored store yet. Until one does, Throng creates no \
    empty store in the folders above, beside or within this folder.\n";

/// The subfolder. Dropping it removes it, and the new folders that have remained empty.
pub(super) struct Staging {
    pub(super) path: PathBuf,
    folder: PathBuf,
    /// The innermost comes first.
    new_folders: Vec<PathBuf>,
    /// Its lock tells a running restore from one that was killed.
    _lock: File,
}

impl Staging {
    pub(super) fn create(node: &Node, folder: &Path) -> io::Result<Staging> {
        let folder = std::path::absolute(folder)?;
        let mut private = DirBuilder::new();
        let new_folders = folder.ancestors().take_while(|path| !path.exists()).map(Path::to_owned).collect();
        private.mode(0o700).recursive(true).create(&folder)?;
        expect_only(node, &folder, |_| false)?;
        // Of two restores at once, only one creates it.
        let path = folder.join(STAGING);
        private.recursive(false).create(&path)?;
        let lock = File::open(&path)?;
        // On a file system without locks, no restore counts as killed.
        let _ = lock.try_lock();
        Ok(Staging { path, folder, new_folders, _lock: lock })
    }

    pub(super) fn publish(self, node: &Node) -> io::Result<()> {
        // A program may have been started meanwhile. Subfolders may have further shards.
        expect_only(node, &self.folder, Path::is_dir)?;
        fs::write(self.folder.join(RESTORED_MARKER), MARKER_TEXT)?;
        for entry in fs::read_dir(&self.path)? {
            let entry = entry?;
            move_to_new_name(&entry.path(), &self.folder.join(entry.file_name()))?;
        }
        File::open(&self.folder)?.sync_all()?;
        forget_failure(&self.folder);
        // The folders above may be new too. Those that cannot be opened are not.
        self.folder.ancestors().skip(1).flat_map(File::open).for_each(|above| drop(above.sync_all()));
        Ok(())
    }
}

impl Drop for Staging {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.path);
        for folder in &self.new_folders {
            let _ = fs::remove_dir(folder);
        }
    }
}

/// Unlike a rename, a link never replaces a file. Only a file system without links needs the rename.
fn move_to_new_name(from: &Path, to: &Path) -> io::Result<()> {
    match fs::hard_link(from, to) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => fs::rename(from, to),
        linked => linked,
    }
}

/// Keeps a program from beginning an empty store in a folder that was to be restored. Returns the marker.
pub(super) fn note_failure(folder: &Path) -> Option<PathBuf> {
    let folder = std::path::absolute(folder).ok()?;
    let has_store = [FILE_NAME, REPLICA_NAME, STAGING].iter().any(|name| folder.join(name).exists());
    let marker = failed_restore_marker(&folder);
    if has_store || folder.is_file() {
        return None;
    }
    fs::create_dir_all(marker.parent()?).ok()?;
    fs::write(&marker, FAILURE_TEXT).is_ok().then_some(marker)
}

/// The marker is missing unless an earlier restore has failed.
pub(super) fn forget_failure(folder: &Path) {
    let _ = std::path::absolute(folder).and_then(|folder| fs::remove_file(failed_restore_marker(&folder)));
}

/// Whether a folder has a store, or a voter that belongs to one.
pub(super) fn has_store(folder: &Path) -> bool {
    let has = |name| folder.join(name).exists();
    has(FILE_NAME)
        || has(REPLICA_NAME)
        || (has(VOTER_LOG_NAME) && !has_no_store_yet(&Node::new("throng"), folder))
}

/// Removes the subfolder of a restore that was killed. Otherwise the next restore says what is in its way.
pub(super) fn remove_if_abandoned(folder: &Path) {
    let path = folder.join(STAGING);
    // The lock is held during the removal, so that no second command removes a new subfolder.
    if let Ok(lock) = File::open(&path)
        && lock.try_lock().is_ok()
    {
        let _ = fs::remove_dir_all(path);
    }
}

/// Fails if a restore would refuse the folder.
pub(super) fn check_is_free(folder: &Path) -> Result<(), String> {
    if !folder.exists() {
        return Ok(());
    }
    expect_only(&Node::new("throng"), folder, |_| false).map_err(|error| {
        crate::sanitize::error(format_args!("a restore into {folder:?} would fail: {error}"))
    })
}

fn expect_only(node: &Node, folder: &Path, is_allowed: fn(&Path) -> bool) -> io::Result<()> {
    let is_leftover = |name: &str| LEFTOVERS.contains(&name) || name.starts_with(OLD_FILES_PREFIX);
    if folder.join(VOTER_LOG_NAME).exists() && !has_no_store_yet(node, folder) {
        return Err(io::Error::other(HAS_VOTER));
    }
    for entry in fs::read_dir(folder)? {
        let why = match entry?.file_name() {
            name if is_allowed(&folder.join(&name)) || name.to_str().is_some_and(is_leftover) => continue,
            name if name == STAGING => {
                format!("another restore is running or was killed; if none is running, remove {name:?}")
            }
            name => format!("the folder is not empty (found {name:?}); move it away, or choose another"),
        };
        return Err(io::Error::other(why));
    }
    Ok(())
}
