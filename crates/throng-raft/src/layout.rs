//! What the layout of a sharded store needs of its voters: it asks the nodes, and opens and deletes shards.

use std::{collections::BTreeMap, future::pending, path::PathBuf, sync::Arc};

use futures_util::future::BoxFuture;
use throng_durable::{
    __private::{CreationCheck, Following, NodeAnswer, VoterHooks},
    BackendFuture, Space, Store, StoreError, StoreId,
};
use throng_runtime::__private::warn_limited;
use throng_store::__private::Folder;

use crate::{
    OpenRaftError,
    backend::RaftBackend,
    member::Member,
    options::Names,
    role::Role,
    storage::{Files, SHARDS_FOLDER, set_aside},
};

pub(crate) struct LayoutHooks(pub(crate) Arc<Member>);

impl LayoutHooks {
    /// New projects use the same folder for the shards in their settings.
    fn folder_of(&self, shard: &str) -> PathBuf {
        self.0.folder.path_of(SHARDS_FOLDER).join(shard)
    }

    /// Runs a blocking operation on the folder of a further shard, or on that of this store.
    fn in_folder_of<T: Send + 'static, F>(
        &self,
        shard: Option<&str>,
        operation: F,
    ) -> impl Future<Output = Result<T, StoreError>> + use<'_, T, F>
    where
        F: FnOnce(&Folder) -> Result<T, OpenRaftError> + Send + 'static,
    {
        let path = shard.map_or_else(|| self.0.folder.path().to_owned(), |shard| self.folder_of(shard));
        async move {
            let folder = Folder::of_node(self.0.node(), &path).map_err(StoreError::unavailable)?;
            match self.0.folder.run(move || operation(&folder)).await {
                Some(result) => result.map_err(StoreError::unavailable),
                // The node stops, and its next start repeats the operation.
                None => pending().await,
            }
        }
    }
}

impl VoterHooks for LayoutHooks {
    fn survey(&self) -> BoxFuture<'_, BTreeMap<String, NodeAnswer>> {
        Box::pin(self.0.survey())
    }

    fn refused_nodes(&self) -> Vec<String> {
        self.0.port.refused_nodes()
    }

    fn set_creation_check(&self, check: CreationCheck) {
        self.0.creation_check.get_or_init(|| check);
    }

    fn set_following(&self, following: Following) {
        self.0.role.set_following(following);
        self.0.standing_changed.notify_one();
    }

    fn note_layout(&self) {
        self.0.role.note_layout();
    }

    fn open_shard(&self, name: &str, voters: Names, id: Option<StoreId>) -> BackendFuture<'_, Store> {
        let folder = self.folder_of(name);
        let mut options = self.0.options.clone();
        options.name = format!("shard-{name}");
        options.expect_id = id;
        let home = Arc::downgrade(&self.0);
        let role = Role::of_shard(move || home.upgrade().is_some_and(|home| home.is_upgraded()));
        Box::pin(async move {
            let opened = RaftBackend::open(&self.0.cluster, &folder, voters, options, role).await;
            opened.map_err(StoreError::unavailable)
        })
    }

    fn read_closed(
        &self,
        shard: Option<&str>,
        space: Space,
        key: &'static [u8],
    ) -> BackendFuture<'_, Option<Vec<u8>>> {
        Box::pin(self.in_folder_of(shard, move |folder| Files::read_closed(folder, &space, key)))
    }

    fn delete_files(
        &self,
        shard: Option<&str>,
        id: Option<StoreId>,
        doubt: Option<&'static str>,
    ) -> BackendFuture<'_, ()> {
        let (name, location) = (self.0.name().to_owned(), self.0.location.clone());
        let delete = move |folder: &Folder| match doubt {
            Some(doubt) if Files::exist(folder) => {
                Files::mark_voters_changed(folder)?;
                let kept_in = set_aside(folder, Some(doubt))?;
                let detail = format!("{doubt}; see README.txt in {kept_in:?}");
                warn_limited(&location, "the files of a retired shard were set aside", &detail);
                Ok(())
            }
            _ => Files::delete(folder, &name, |found| id.is_none_or(|id| id == found.store)),
        };
        Box::pin(self.in_folder_of(shard, delete))
    }
}
