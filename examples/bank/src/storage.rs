//! Opens the store: in a folder, replicated on three nodes, or in PostgreSQL. No other module depends on that
//! choice.

use std::{
    error::Error,
    hash::{DefaultHasher, Hash, Hasher},
    path,
};

use throng::{
    cluster::{Cluster, ClusterOptions},
    prelude::*,
    sql::Database,
    store::Store,
};

use crate::options::{Options, node_name};

const VOTERS: u16 = 3;

pub(crate) struct Storage {
    pub(crate) store: Store,
    pub(crate) cluster: Option<Cluster>,
    /// A description of the store, for the page.
    pub(crate) source: String,
}

pub(crate) async fn open(node: &Node, options: &Options) -> Result<Storage, Box<dyn Error>> {
    let cluster = options.cluster.map(|_| join(node, options)).transpose()?;
    let (store, source) = match (&options.database_url, &cluster) {
        (Some(url), _) => {
            let database = Database::builder(url).open(node).await?;
            (
                throng::store::postgres::open(node, &database).await?,
                format!("the database {}", database.name()),
            )
        }
        (None, Some(cluster)) => {
            let (folder, voters) = (options.folder.join(node.name()), (1..=VOTERS).map(node_name));
            (
                throng::store::replicated::open(cluster, folder, voters).await?,
                "the replicated store".to_owned(),
            )
        }
        (None, None) => {
            let folder = options.folder.join("single");
            (throng::store::folder::open(node, &folder).await?, format!("the folder {}", folder.display()))
        }
    };
    Ok(Storage { store, cluster, source })
}

/// Joins the nodes on this machine that have the same store.
fn join(node: &Node, options: &Options) -> Result<Cluster, Box<dyn Error>> {
    let mut hasher = DefaultHasher::new();
    match &options.database_url {
        Some(url) => url.hash(&mut hasher),
        None => path::absolute(&options.folder)?.hash(&mut hasher),
    }
    let name = format!("bank-{:016x}", hasher.finish());
    Ok(Cluster::new(node, ClusterOptions::default().with(|options| options.name = name))?)
}
