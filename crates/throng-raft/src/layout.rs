//! What the layout of a sharded store needs of its voters: it asks the nodes, and opens and deletes shards.

use std::{collections::BTreeMap, path::PathBuf, sync::Arc, time::Duration};

use futures_util::future::{BoxFuture, join_all};
use throng_cluster::__private::{Lane, PortError};
use throng_durable::{
    __private::{Following, NodeAnswer, VoterHooks},
    BackendFuture, Store, StoreError, StoreId,
};
use throng_store::__private::Folder;
use tokio::time::timeout;

use crate::{
    backend::RaftBackend,
    format::{self, Message, Reply},
    member::Member,
    options::Names,
    role::Role,
    storage::Files,
};

const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) struct LayoutHooks(pub(crate) Arc<Member>);

impl LayoutHooks {
    /// Returns `None` for a node that has not opened the store.
    async fn ask(&self, node: String) -> Option<(String, NodeAnswer)> {
        let response = self.0.port.request(&node, Lane::Urgent, &format::encode_message(&Message::AskNode));
        let answer = match timeout(ANSWER_TIMEOUT, response).await {
            Ok(Ok(reply)) => match format::decode_message(&reply) {
                Ok(Reply::Node(report)) => NodeAnswer::Report(report),
                _ => NodeAnswer::EarlierRelease,
            },
            Ok(Err(PortError::NoListener | PortError::NotConnected)) => return None,
            _ => NodeAnswer::Silent,
        };
        Some((node, answer))
    }

    /// New projects use the same folder for the shards in their settings.
    fn folder_of(&self, shard: &str) -> PathBuf {
        self.0.folder.path_of("shards").join(shard)
    }
}

impl VoterHooks for LayoutHooks {
    fn survey(&self) -> BoxFuture<'_, BTreeMap<String, NodeAnswer>> {
        let mut nodes = Vec::from_iter(self.0.cluster.nodes().into_iter().map(|node| node.name));
        nodes.push(self.0.name().to_owned());
        let answers = join_all(nodes.into_iter().map(|node| self.ask(node)));
        Box::pin(async { answers.await.into_iter().flatten().collect() })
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
        let role = Role::default();
        role.accept_shards(false);
        role.note_layout();
        Box::pin(async move {
            let opened = RaftBackend::open(&self.0.cluster, &folder, voters, options, role).await;
            opened.map_err(StoreError::unavailable)
        })
    }

    fn delete_files(&self, shard: Option<&str>, id: Option<StoreId>) -> BackendFuture<'_, ()> {
        let path = shard.map_or_else(|| self.0.folder.path().to_owned(), |shard| self.folder_of(shard));
        let name = self.0.name().to_owned();
        Box::pin(async move {
            let folder = Folder::of_node(self.0.node(), &path).map_err(StoreError::unavailable)?;
            let delete = move || Files::delete(&folder, &name, |found| id.is_none_or(|id| id == found.store));
            // The next start repeats a deletion that a shutdown has prevented.
            self.0.folder.run(delete).await.unwrap_or(Ok(())).map_err(StoreError::unavailable)
        })
    }
}
