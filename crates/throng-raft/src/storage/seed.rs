//! The seed of a new store: a one-node store in the folder of one voter.

use std::{io, sync::Arc};

use parking_lot::Mutex;
use throng_durable::StoreId;
use throng_store::{
    __private::{FILE_NAME, Folder, merge_files, read_id, requires_shards},
    OpenStoreError,
};

use super::{
    ReplicaExport,
    database::{Database, OpenFile},
    log_file::Identity,
};
use crate::OpenRaftError;

/// The name of the file when its data is in the replicated store.
pub(super) const IMPORTED_FILE_NAME: &str = "store.imported.redb";
const CACHE_BYTES: usize = 4 << 20;

/// The file, if there is one. It is locked, so that no one-node program writes to it any more.
#[derive(Clone, Default)]
pub(crate) struct Seed {
    database: Arc<Mutex<Option<Arc<Database>>>>,
    shard: Option<StoreId>,
}

impl Seed {
    /// It blocks.
    pub(super) fn open(folder: &Folder) -> Result<Seed, OpenRaftError> {
        if !folder.has(FILE_NAME) {
            return Ok(Seed::default());
        }
        // The advice of these errors is for a one-node store.
        let mut file = OpenFile::open(folder, FILE_NAME, CACHE_BYTES, true).map_err(OpenRaftError::File)?;
        let id = read_id(&file.connection, &folder.path_of(FILE_NAME)).map_err(OpenRaftError::File)?;
        merge_files(folder, &file.file, &mut file.connection).map_err(OpenRaftError::File)?;
        let is_shard = requires_shards(&file.connection).map_err(|error| {
            OpenRaftError::File(OpenStoreError::Damaged {
                path: folder.path_of(FILE_NAME),
                detail: error.to_string(),
            })
        })?;
        let database = Arc::new(Mutex::new(Some(Database::new(folder, file))));
        Ok(Seed { database, shard: is_shard.then_some(id) })
    }

    /// The id of the file's store, if that is a shard.
    pub(crate) fn shard(&self) -> Option<StoreId> {
        self.database().and(self.shard)
    }

    /// Fails if the folder of a client has a one-node store. It blocks.
    pub(crate) fn check_is_absent(folder: &Folder) -> Result<(), OpenRaftError> {
        let reason = "this node is not a voter; add it to the voters, or move the file away";
        match folder.has(FILE_NAME) && folder.check_is_folder().is_ok() {
            true => Err(OpenRaftError::UnusedData { path: folder.path_of(FILE_NAME), reason }),
            false => Ok(()),
        }
    }

    /// Fails if the voter has a store that does not wait for this file.
    pub(super) fn check_is_wanted(&self, identity: &Identity) -> Result<(), OpenRaftError> {
        let (Some(database), Some(founding)) = (self.database(), &identity.founding) else { return Ok(()) };
        if founding.seed.as_ref() == Some(&identity.name) && !identity.has_given_seed {
            return Ok(());
        }
        let reason = "the folder already belongs to a replicated store; move the file away, or, to restore \
                      from the file, remove the other files of all voters";
        Err(OpenRaftError::UnusedData { path: database.path.clone(), reason })
    }

    pub(crate) async fn export(&self) -> io::Result<ReplicaExport> {
        let database = self.database().ok_or(io::ErrorKind::NotFound)?;
        let tables = database.run(|connection| connection.tables()).await?;
        Ok(ReplicaExport::new(database, Some(tables)))
    }

    /// Renames the file, so that it fills no further store.
    pub(crate) async fn put_aside(&self) -> io::Result<()> {
        let Some(database) = self.database.lock().take() else { return Ok(()) };
        let folder = database.folder.clone();
        let rename = move || {
            database.folder.forget_restore()?;
            database.folder.rename(FILE_NAME, IMPORTED_FILE_NAME)
        };
        folder.run(rename).await.ok_or(io::ErrorKind::Interrupted)?.map_err(io::Error::other)
    }

    pub(super) fn database(&self) -> Option<Arc<Database>> {
        self.database.lock().clone()
    }
}
