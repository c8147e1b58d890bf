//! Three nodes with one store.

use std::{
    fs,
    path::{Path, PathBuf},
    process,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
    time::Duration,
};

use throng::{
    Node,
    cluster::{Authority, Cluster, ClusterOptions, Identity},
    durable::{MemoryBackend, SharedKey, SharedTable, SharedValue, Store},
    raft::RaftOptions,
    sql::Database,
};
use throng_test_support::{HANG, Postgres};

const NAMES: [&str; 3] = ["a", "b", "c"];
const DAY: Duration = Duration::from_secs(86_400);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Memory,
    /// Its three nodes are the same node.
    Folder,
    Voters,
    Postgres,
}

/// Its files are removed when it is dropped.
pub(crate) struct Site {
    pub(crate) nodes: Vec<Node>,
    pub(crate) stores: Vec<Store>,
    pub(crate) folder: PathBuf,
    pub(crate) server: Option<Postgres>,
}

impl Site {
    pub(crate) async fn new(kind: Kind) -> Site {
        static SITES: AtomicUsize = AtomicUsize::new(0);
        let name = format!("stores-{}-{}", process::id(), SITES.fetch_add(1, Relaxed));
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
        fs::create_dir_all(&folder).unwrap();
        let (mut nodes, mut stores, mut server) = (NAMES.map(Node::new).to_vec(), Vec::new(), None);
        match kind {
            Kind::Memory => {
                let memory = MemoryBackend::new();
                stores.extend(nodes.iter().map(|node| Store::new(node, memory.clone())));
            }
            Kind::Folder => {
                nodes = vec![nodes[0].clone(); 3];
                stores = vec![throng::store::open(&nodes[0], folder.join("store")).await.unwrap(); 3];
            }
            Kind::Voters => stores = open_voters(&nodes, &folder).await,
            Kind::Postgres => {
                let url = server.insert(Postgres::start().await).url();
                for node in &nodes {
                    stores.push(open_database(node, url.clone()).await);
                }
            }
        }
        Site { nodes, stores, folder, server }
    }

    /// The copies of a table on all nodes.
    pub(crate) async fn tables<K: SharedKey, V: SharedValue>(&self, name: &str) -> [SharedTable<K, V>; 3] {
        let [a, b, c] = [0, 1, 2].map(|node| table(&self.stores[node], name));
        <[_; 3]>::from(tokio::join!(a, b, c))
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.folder);
    }
}

pub(crate) async fn table<K: SharedKey, V: SharedValue>(store: &Store, name: &str) -> SharedTable<K, V> {
    SharedTable::builder(name).open(store).await.unwrap()
}

pub(crate) async fn open_database(node: &Node, url: String) -> Store {
    let database = Database::builder(url).connect_timeout(HANG).open(node).await.unwrap();
    throng::sql::open_store(node, &database).await.unwrap()
}

/// The time limits are long enough for a busy machine.
async fn open_voters(nodes: &[Node], folder: &Path) -> Vec<Store> {
    let (authority, mut seeds, mut stores) = (Authority::new(DAY).unwrap(), Vec::new(), Vec::new());
    for node in nodes {
        let issued = authority.issue(node.name(), DAY).unwrap();
        let identity =
            Identity::from_pem(node.name(), authority.certificate(), &issued.certificate, &issued.key)
                .unwrap();
        let options = ClusterOptions::default()
            .with(|options| (options.seeds, options.suspicion_timeout) = (seeds.clone(), HANG));
        let cluster = Cluster::with_identity(node, identity, options).unwrap();
        node.start(&cluster).await.unwrap();
        seeds.push(cluster.address().unwrap().to_string());
        let options =
            RaftOptions::default().with(|options| options.election_timeout = Duration::from_secs(1));
        stores
            .push(throng::raft::open_with(&cluster, folder.join(node.name()), NAMES, options).await.unwrap());
    }
    for store in &stores {
        store.wait_until_available().await;
    }
    stores
}
