//! The places of each back end's data.

use std::{env, fs, path::PathBuf, time::Duration};

use throng::{
    Node,
    cluster::{Authority, Cluster, ClusterOptions, Identity},
    sql::Database,
    store::{
        folder, postgres,
        replicated::{self, RaftOptions},
    },
};
use throng_durable::{MemoryBackend, Store, StoreId};
use throng_test_support::{HANG, Postgres, soon, store::Storage};

const DAY: Duration = Duration::from_secs(86_400);

pub(crate) struct Memory(MemoryBackend);

/// It is removed when this is dropped.
pub(crate) struct Folder(pub(crate) PathBuf);

/// The folder of the only voter of a store.
pub(crate) struct Voter(pub(crate) Folder);

pub(crate) struct Server(pub(crate) Postgres);

impl Storage for Memory {
    async fn create() -> Memory {
        Memory(MemoryBackend::new())
    }

    async fn open_store(&self, node: &Node) -> Store {
        Store::new(node, self.0.clone())
    }
}

impl Storage for Folder {
    async fn create() -> Folder {
        let path = env::temp_dir().join(format!("shards-{:08x}", StoreId::random().0 as u32));
        fs::create_dir(&path).unwrap();
        Folder(path)
    }

    async fn open_store(&self, node: &Node) -> Store {
        folder::open(node, self.data()).await.unwrap()
    }
}

impl Folder {
    pub(crate) fn data(&self) -> PathBuf {
        self.0.join("data")
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

impl Storage for Voter {
    async fn create() -> Voter {
        Voter(Folder::create().await)
    }

    async fn open_store(&self, _: &Node) -> Store {
        let node = Node::new("a");
        let authority = Authority::new(DAY).unwrap();
        let issued = authority.issue("a", DAY).unwrap();
        let identity = Identity::from_pem("a", authority.certificate(), &issued.certificate, &issued.key);
        let cluster = Cluster::with_identity(&node, identity.unwrap(), ClusterOptions::default()).unwrap();
        node.start(&cluster).await.unwrap();
        let store = replicated::open_with(&cluster, self.0.data(), ["a"], patient()).await.unwrap();
        soon("the voter leads", store.wait_until_available()).await;
        store
    }
}

impl Storage for Server {
    async fn create() -> Server {
        Server(Postgres::start().await)
    }

    async fn open_store(&self, node: &Node) -> Store {
        let database = Database::builder(self.0.url()).connect_timeout(HANG).open(node).await.unwrap();
        postgres::open(node, &database).await.unwrap()
    }
}

/// Operations wait 10 s for a leader, which is enough on a busy machine.
pub(crate) fn patient() -> RaftOptions {
    RaftOptions::default().with(|options| options.election_timeout = Duration::from_secs(1))
}
