//! Opens the files of a voter, and checks that they belong together and to this node.

use std::{io, sync::Arc, time::Duration};

use parking_lot::Mutex;
use throng_durable::Space;
use throng_store::{
    __private::{DiskSpace, Folder, IMPORTED_FILE_NAME, VOTER_LOG_NAME, VOTER_TAIL_NAME, checksums_name},
    OpenStoreError,
};

use super::{
    Log, Replica, Seed,
    copies::{set_aside_files, set_aside_with_note},
    database::{Compaction, Database, OpenFile},
    log_file::{self, Identity},
    log_tail::Tail,
    replica,
    snapshot::INCOMING_FILE_NAME,
};
use crate::{OpenRaftError, RaftOptions, format::Founding, types::VoterId};

const LOG_CACHE_BYTES: usize = 4 << 20;
/// The last sync of a checkpoint writes tens of megabytes, which takes a slow disk seconds. That is no stall:
/// a disk that stops also stops the syncs of the log.
const CHECKPOINT_SYNC_TIME: Duration = Duration::from_secs(8);
/// Its existence says that the voters in the settings are outdated, so this node must create no store.
const VOTERS_CHANGED_NAME: &str = "voters-changed";

/// The open files of a voter. Cloning gives another handle. Its methods block, except the async ones and
/// those for sizes and times.
#[derive(Clone)]
pub(crate) struct Files {
    pub(crate) log: Log,
    /// It exists once the voter knows its store.
    replica: Arc<Mutex<Option<Replica>>>,
    pub(crate) seed: Seed,
    /// Describes a restored store near the folder, if the voter had no store when it opened the folder.
    pub(crate) misplaced_restore: Option<Arc<str>>,
    /// As of the last measurement.
    space: Arc<Mutex<Option<DiskSpace>>>,
    /// As of the last measurement.
    set_aside: Arc<Mutex<Option<String>>>,
}

impl Files {
    /// Opens the folder of the voter with this name. An empty folder gets the new id.
    pub(crate) fn open_or_create(
        folder: &Folder,
        name: &str,
        new_id: VoterId,
        options: &RaftOptions,
    ) -> Result<Files, OpenRaftError> {
        folder.check_is_folder()?;
        folder.start(
            |folder| Files::check_and_open(folder, name, new_id, options),
            OpenRaftError::needs_new_files,
        )
    }

    /// The folder holds its changes back, until a file is created or the seed is merged.
    fn check_and_open(
        folder: &Folder,
        name: &str,
        new_id: VoterId,
        options: &RaftOptions,
    ) -> Result<Files, OpenRaftError> {
        let seed = Seed::default();
        if !Files::exist(folder) {
            seed.open(folder)?;
            let identity = Identity::new(name, new_id);
            folder.create(VOTER_LOG_NAME, |transaction| log_file::fill_new(transaction, &identity))?;
        }
        let mut files = Files { seed, ..Files::open(folder)? };
        if files.log.identity().founding.is_none() {
            files.misplaced_restore =
                folder.check_for_misplaced_restore().err().map(|error| error.to_string().into());
        }
        Seed::check_is_wanted(folder, &files.log.identity())?;
        let Identity { name: owner, founding, .. } = files.log.identity();
        let path = folder.path().to_owned();
        match (founding.map(|founding| founding.store), options.expect_id) {
            _ if owner != name => {
                return Err(OpenRaftError::OtherVoter { path, owner, node: name.to_owned() });
            }
            (Some(found), Some(expected)) if found != expected => {
                return Err(OpenRaftError::OtherStore { path, found, expected });
            }
            (None, _) if folder.has(replica::FILE_NAME) => {
                let detail = "the Raft log is from before the store in replica.redb";
                return Err(OpenRaftError::damaged(folder.path_of(VOTER_LOG_NAME), detail));
            }
            _ => {}
        }
        folder.remove(INCOMING_FILE_NAME)?;
        files.open_replica(options)?;
        files.seed.open(folder)?;
        Ok(files)
    }

    pub(crate) fn exist(folder: &Folder) -> bool {
        folder.has(VOTER_LOG_NAME) || folder.has(replica::FILE_NAME)
    }

    pub(crate) fn have_voters_changed(folder: &Folder) -> bool {
        folder.has(VOTERS_CHANGED_NAME)
    }

    pub(crate) fn mark_voters_changed(folder: &Folder) -> Result<(), OpenRaftError> {
        if !Files::have_voters_changed(folder) {
            folder.create(VOTERS_CHANGED_NAME, |_| Ok(()))?;
        }
        Ok(())
    }

    /// Deletes the closed files of the voter with this name, unless they belong to another store.
    ///
    /// The log and its tail are last, because a repeat after a crash needs the identity in the log.
    pub(crate) fn delete(
        folder: &Folder,
        name: &str,
        is_own_store: impl FnOnce(&Founding) -> bool,
    ) -> Result<(), OpenRaftError> {
        if !Files::exist(folder) {
            return Ok(folder.remove(VOTER_TAIL_NAME)?);
        }
        let identity = Files::identity_in(folder)?;
        if identity.name != name || !identity.founding.as_ref().is_none_or(is_own_store) {
            let reason = "it belongs to another node or another store; move it away";
            return Err(OpenRaftError::UnusedData { path: folder.path().to_owned(), reason });
        }
        Files::mark_voters_changed(folder)?;
        for file in [IMPORTED_FILE_NAME, INCOMING_FILE_NAME, replica::FILE_NAME, VOTER_LOG_NAME] {
            folder.remove(file)?;
            folder.remove(&checksums_name(file))?;
        }
        Ok(folder.remove(VOTER_TAIL_NAME)?)
    }

    /// Whether the closed files belong to this voter of this store, as far as they can be read.
    pub(crate) fn may_be_own(folder: &Folder, name: &str, founding: &Founding) -> bool {
        match Files::identity_in(folder) {
            Ok(identity) => identity.name == name && identity.founding.as_ref() == Some(founding),
            Err(error) => error.needs_new_files(),
        }
    }

    /// Reads the identity in the log of a stopped voter, and changes no file.
    pub(crate) fn identity_in(folder: &Folder) -> Result<Identity, OpenRaftError> {
        Ok(Files::open(&folder.holding_changes()).inspect(Files::release)?.log.identity())
    }

    /// Reads a value in the replica of a stopped voter, if it has one, and changes no file.
    pub(crate) fn read_closed(
        folder: &Folder,
        space: &Space,
        key: &[u8],
    ) -> Result<Option<Vec<u8>>, OpenRaftError> {
        if !folder.has(replica::FILE_NAME) {
            return Ok(None);
        }
        let replica = Replica::open_alone(&folder.holding_changes())?;
        let entry = replica.database().block_on(|connection| connection.buffered()?.tables().get(space, key));
        replica.database().release();
        let entry =
            entry.map_err(|error| OpenRaftError::damaged(folder.path_of(replica::FILE_NAME), error))?;
        Ok(entry.map(|entry| entry.value))
    }

    pub(crate) fn has_seed(&self) -> bool {
        self.seed.database().is_some()
    }

    /// Opens the log, whose lock keeps other programs out of the folder.
    pub(crate) fn open(folder: &Folder) -> Result<Files, OpenRaftError> {
        let path = folder.path_of(VOTER_LOG_NAME);
        if !folder.has(VOTER_LOG_NAME) {
            return Err(OpenRaftError::damaged(path, "the file is missing"));
        }
        let database = Database::new(folder, OpenFile::open(folder, VOTER_LOG_NAME, LOG_CACHE_BYTES, true)?);
        let damaged = |error: io::Error| OpenRaftError::damaged(path.clone(), error);
        let version = database.block_on(log_file::read_version).map_err(damaged)?;
        if version > log_file::TAIL_VERSION {
            return Err(OpenStoreError::NewerFormat { path, version }.into());
        }
        let tail = Tail::recover(&database)?;
        let contents = database.block_on(log_file::read_contents).map_err(damaged)?;
        Ok(Files {
            log: Log::new(database, tail, contents),
            replica: Arc::default(),
            seed: Seed::default(),
            misplaced_restore: None,
            space: Arc::new(Mutex::new(folder.space())),
            set_aside: Arc::new(Mutex::new(set_aside_with_note(folder))),
        })
    }

    /// Opens or creates the replica, unless it is open or the store is not known.
    pub(crate) fn open_replica(&self, options: &RaftOptions) -> Result<Option<Replica>, OpenRaftError> {
        let folder = &self.log.database().folder;
        let purged = self.log.purged();
        let (Some(founding), None) = (self.log.identity().founding, self.replica()) else {
            return Ok(self.replica());
        };
        let path = folder.path_of(replica::FILE_NAME);
        if purged.is_some() && !folder.has(replica::FILE_NAME) {
            return Err(OpenRaftError::damaged(path, "the file is missing"));
        }
        let replica = Replica::open(folder, founding.store, options)?;
        if purged.is_some_and(|purged| replica.progress().count() <= purged.index) {
            return Err(OpenRaftError::damaged(
                path,
                "the file is older than the Raft log in the same folder",
            ));
        }
        // Other voters may commit an entry before this one has synced it, and may send it a snapshot.
        let progress = replica.progress();
        if progress.has_only_voter(self.log.identity().id) && progress.count() > self.log.end() {
            let detail = "the file is older than replica.redb in the same folder";
            return Err(OpenRaftError::damaged(folder.path_of(VOTER_LOG_NAME), detail));
        }
        self.log.protect(&replica);
        *self.replica.lock() = Some(replica.clone());
        Ok(Some(replica))
    }

    /// Reads the share of the files that is due after `step`. It fails if one is damaged, deleted or
    /// replaced.
    pub(crate) async fn scrub(&self, step: Duration, interval: Duration) -> io::Result<()> {
        self.log.scrub_tail().await?;
        self.log.database().scrub(step, interval).await?;
        match self.replica() {
            Some(replica) => replica.database().scrub(step, interval).await,
            None => Ok(()),
        }
    }

    pub(crate) async fn measure_disk(&self) {
        let folder = self.log.database().folder.clone();
        let set_aside = self.set_aside.clone();
        let measure = move || {
            // While the files are open, only an operator changes what was set aside.
            if set_aside.lock().is_some() {
                let found = set_aside_with_note(&folder);
                *set_aside.lock() = found;
            }
            folder.space()
        };
        let space = self.log.database().folder.run(measure).await;
        *self.space.lock() = space.flatten();
    }

    /// A subfolder whose files may have commits that the store lacks.
    pub(crate) fn set_aside_with_note(&self) -> Option<String> {
        self.set_aside.lock().clone()
    }

    pub(crate) fn disk_space(&self) -> Option<DiskSpace> {
        *self.space.lock()
    }

    /// Gives the free space of the log back to the file system.
    pub(crate) async fn compact_log(&self, compaction: Compaction) -> io::Result<()> {
        self.log.flush().await?;
        self.log.end_tail().await?;
        self.log.database().compact(compaction).await
    }

    /// Removes the file whose data the voters have imported. Fails if the folder has other copies of the
    /// data, which may still be needed.
    pub(crate) async fn remove_other_copies(&self) -> io::Result<()> {
        let folder = self.log.database().folder.clone();
        let check = move || {
            folder.remove(IMPORTED_FILE_NAME).map_err(io::Error::other)?;
            if folder.has(INCOMING_FILE_NAME) {
                return Err(io::Error::other("it is receiving a snapshot; compact the store after that"));
            }
            let found = set_aside_files(&folder);
            if found.is_empty() {
                return Ok(());
            }
            Err(io::Error::other(format!("deleted data may remain in the old copies {found:?}; delete them")))
        };
        self.log.database().folder.run(check).await.ok_or(io::ErrorKind::Interrupted)?
    }

    pub(crate) fn log_bytes(&self) -> u64 {
        self.log.database().bytes()
    }

    /// Syncs and releases the files.
    pub(crate) fn close(&self) -> io::Result<()> {
        let merged = self.log.close_tail();
        let closed = Vec::from_iter(self.databases().map(|database| database.close()));
        closed.into_iter().collect::<io::Result<()>>().and(merged)
    }

    /// Releases the files as a crash does.
    pub(crate) fn release(&self) {
        self.log.release_tail();
        for database in self.databases() {
            database.release();
        }
    }

    /// As [`release`](Self::release), but waits for no disk: a file that is in use is released after its
    /// operation.
    pub(crate) fn release_soon(self) {
        if !(self.log.try_release_tail() && self.databases().all(|database| database.try_release())) {
            drop(self.log.database().folder.clone().run(move || self.release()));
        }
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.databases().map(|database| database.bytes()).sum()
    }

    /// For how long the oldest running operation has been overdue. That of the log is due at once.
    pub(crate) fn busy_for(&self) -> Duration {
        let of_data =
            self.seed.database().into_iter().chain(self.replica().map(|replica| replica.database().clone()));
        let of_data = of_data.map(|database| database.busy_for()).max().unwrap_or_default();
        self.log.database().busy_for().max(of_data.saturating_sub(CHECKPOINT_SYNC_TIME))
    }

    fn replica(&self) -> Option<Replica> {
        self.replica.lock().clone()
    }

    /// The log is last, because its lock protects the folder.
    fn databases(&self) -> impl Iterator<Item = Arc<Database>> {
        let replica = self.replica().map(|replica| replica.database().clone());
        [self.seed.database(), replica, Some(self.log.database().clone())].into_iter().flatten()
    }
}
