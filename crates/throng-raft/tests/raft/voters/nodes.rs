//! Three voters in this program, on loopback.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process,
    sync::{
        Mutex,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use futures_util::future::join_all;
use throng_cluster::{Authority, Cluster, ClusterOptions, Identity};
use throng_durable::Store;
use throng_raft::{OpenRaftError, RaftOptions};
use throng_runtime::{Node, readiness};
use throng_test_support::{eventually, store::Storage};

pub(crate) const VOTERS: [&str; 3] = ["a", "b", "c"];
const DAY: Duration = Duration::from_secs(86_400);

/// Their folders are removed when this is dropped.
pub(crate) struct Voters {
    pub(crate) root: PathBuf,
    authority: Authority,
    nodes: BTreeMap<&'static str, (Node, Cluster)>,
    stores: Mutex<BTreeMap<String, Store>>,
}

impl Voters {
    /// Starts the nodes, without their stores.
    pub(crate) async fn new() -> Voters {
        Voters::named(&VOTERS).await
    }

    pub(crate) async fn named(names: &[&'static str]) -> Voters {
        static ROOTS: AtomicUsize = AtomicUsize::new(0);
        let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!(
            "raft-{}-{}",
            process::id(),
            ROOTS.fetch_add(1, Relaxed)
        ));
        let (nodes, stores) = Default::default();
        let mut voters = Voters { root, authority: Authority::new(DAY).unwrap(), nodes, stores };
        for &name in names {
            let node = Node::new(name);
            let cluster = voters.join(&node).await;
            voters.nodes.insert(name, (node, cluster));
        }
        voters
    }

    pub(crate) async fn running() -> Voters {
        let voters = Voters::new().await;
        voters.open_all().await;
        voters
    }

    pub(crate) fn folder(&self, name: &str) -> PathBuf {
        self.root.join(name)
    }

    pub(crate) fn store(&self, name: &str) -> Store {
        self.stores.lock().unwrap()[name].clone()
    }

    pub(crate) async fn open(&self, name: &str) -> Result<Store, OpenRaftError> {
        self.open_in(name, &self.folder(name)).await
    }

    pub(crate) async fn open_in(&self, name: &str, folder: &Path) -> Result<Store, OpenRaftError> {
        let store = throng_raft::open_with(&self.nodes[name].1, folder, VOTERS, options()).await?;
        self.stores.lock().unwrap().insert(name.to_owned(), store.clone());
        Ok(store)
    }

    pub(crate) fn cluster(&self, name: &str) -> &Cluster {
        &self.nodes[name].1
    }

    pub(crate) async fn open_as_only_voter(&self, name: &str, folder: &Path) -> Result<Store, OpenRaftError> {
        throng_raft::open_with(self.cluster(name), folder, [name], options()).await
    }

    pub(crate) async fn open_all(&self) {
        for name in VOTERS {
            self.open(name).await.unwrap();
        }
        self.until_ready().await;
    }

    pub(crate) async fn until_ready(&self) {
        eventually("the voters are ready", || {
            self.nodes.values().all(|(node, _)| readiness::failing(node).is_empty())
        })
        .await;
    }

    pub(crate) async fn close(&self, name: &str) {
        let store = self.stores.lock().unwrap().remove(name);
        if let Some(store) = store {
            store.close().await.unwrap();
        }
    }

    pub(crate) async fn close_all(&self) {
        join_all(VOTERS.map(|name| self.close(name))).await;
    }

    /// The stores end as in a crash.
    pub(crate) async fn drop_all(&self) {
        self.stores.lock().unwrap().clear();
        let is_free =
            |name| fs::File::open(self.folder(name).join("log.redb")).is_ok_and(|log| log.try_lock().is_ok());
        eventually("the files are released", || VOTERS.into_iter().all(is_free)).await;
    }

    async fn join(&self, node: &Node) -> Cluster {
        let (name, issued) = (node.name(), self.authority.issue(node.name(), DAY).unwrap());
        let identity =
            Identity::from_pem(name, self.authority.certificate(), &issued.certificate, &issued.key).unwrap();
        let options = ClusterOptions::default().with(|options| {
            options.seeds =
                self.nodes.values().map(|(_, cluster)| cluster.address().unwrap().to_string()).collect();
            // Most tests run all nodes on one thread, which large values keep busy.
            options.suspicion_timeout = Duration::from_secs(60);
        });
        let cluster = Cluster::with_identity(node, identity, options).unwrap();
        node.start(&cluster).await.unwrap();
        cluster
    }
}

/// The store under test is a client. Opening it again also restarts all voters.
impl Storage for Voters {
    async fn create() -> Voters {
        Voters::new().await
    }

    async fn open_store(&self, node: &Node) -> Store {
        self.close_all().await;
        self.open_all().await;
        let store =
            throng_raft::open_with(&self.join(node).await, "unused", VOTERS, options()).await.unwrap();
        throng_test_support::soon("the client finds the store", store.wait_until_available()).await;
        store
    }
}

impl Drop for Voters {
    fn drop(&mut self) {
        self.stores.lock().unwrap().clear();
        let _ = fs::remove_dir_all(&self.root);
    }
}

/// Operations wait 10 s for a leader, which is enough on a busy machine.
fn options() -> RaftOptions {
    RaftOptions::default().with(|options| options.election_timeout = Duration::from_secs(1))
}

pub(crate) fn copy_folder(from: &Path, to: &Path) {
    let _ = fs::remove_dir_all(to);
    fs::create_dir_all(to).unwrap();
    for file in fs::read_dir(from).unwrap().map(Result::unwrap) {
        fs::copy(file.path(), to.join(file.file_name())).unwrap();
    }
}
