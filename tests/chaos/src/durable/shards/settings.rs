//! The shards of a run, and how a node opens them.

use std::{collections::BTreeMap, path::Path, time::Duration};

use serde::{Deserialize, Serialize};
use throng::{Node, raft::RaftOptions, sql::Database, store::Store};
use throng_cluster::Cluster;

/// The shards besides the home.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ShardSettings {
    /// The voters of each replicated shard.
    pub voters: BTreeMap<String, Vec<String>>,
    /// The URL of each shard in PostgreSQL.
    pub urls: BTreeMap<String, String>,
    /// The folder of a replicated shard is this text, followed by its name.
    pub folder_prefix: String,
    /// A part of all keys.
    pub salt: u32,
    /// Whether the nodes also run records with references. The nodes of releases have none.
    #[serde(default)]
    pub has_families: bool,
}

impl ShardSettings {
    /// Adds the shards to a store.
    ///
    /// # Errors
    ///
    /// A folder cannot be opened.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, folders may still be created.
    pub async fn open(&self, cluster: &Cluster, home: Store, options: RaftOptions) -> Result<Store, String> {
        let node = home.node().clone();
        let mut builder = Store::sharded(home);
        for (name, voters) in &self.voters {
            let options = options.clone().with(|options| options.name.clone_from(name));
            let folder = format!("{}{name}", self.folder_prefix);
            let shard = throng::raft::open_with(cluster, Path::new(&folder), voters, options).await;
            builder = builder.shard(name.as_str(), shard.map_err(|error| error.to_string())?);
        }
        for (name, url) in self.urls.clone() {
            let node = node.clone();
            builder = builder.shard_with(name.as_str(), move || open_database(node.clone(), url.clone()));
        }
        builder.open().await.map_err(|error| error.to_string())
    }
}

async fn open_database(node: Node, url: String) -> Result<Store, String> {
    let database = Database::builder(url.as_str()).connect_timeout(Duration::from_secs(3)).open(&node).await;
    let database = database.map_err(|error| error.to_string())?;
    throng::sql::open_store(&node, &database).await.map_err(|error| error.to_string())
}
