//! Three shards on real back ends, for running the tests of plain stores on a sharded store.
//!
//! The variable `THRONG_SHARDS` chooses the back ends: `memory`, `raft`, `postgres` or `mixed`.

pub mod bridge;

use std::{
    env, fs,
    path::PathBuf,
    process,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
    time::Duration,
};

use futures_util::future::{BoxFuture, LocalBoxFuture};
use throng::{
    cluster::{Authority, Cluster, ClusterOptions, Identity},
    durable::MemoryBackend,
    prelude::*,
    raft::RaftOptions,
    sql::Database,
    store::{
        Store, StoreError,
        shards::{HOME, RebalanceOptions},
    },
};
use throng_test_support::{HANG, Postgres};

pub const SHARDS: [&str; 3] = [HOME, "two", "three"];
const DAY: Duration = Duration::from_secs(86_400);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Memory,
    Raft,
    Postgres,
    /// The shard `two` is in PostgreSQL, and the others are Raft groups.
    Mixed,
}

/// Dropping it stops PostgreSQL, and removes the files.
#[derive(Debug)]
pub struct Servers {
    folder: PathBuf,
    postgres: Option<Postgres>,
    clusters: Vec<Cluster>,
}

/// It only registers a name.
struct Placeholder;

impl Kind {
    pub fn from_env() -> Option<Kind> {
        Some(match &*env::var("THRONG_SHARDS").ok()? {
            "memory" => Kind::Memory,
            "raft" => Kind::Raft,
            "postgres" => Kind::Postgres,
            "mixed" => Kind::Mixed,
            other => panic!("THRONG_SHARDS is {other:?}; expected memory, raft, postgres or mixed"),
        })
    }
}

impl Servers {
    /// Also returns the shards of each node. All nodes are voters.
    pub fn start(kind: Kind, nodes: &[Node]) -> LocalBoxFuture<'_, (Servers, Vec<[Store; 3]>)> {
        Box::pin(Servers::open(kind, nodes))
    }

    async fn open(kind: Kind, nodes: &[Node]) -> (Servers, Vec<[Store; 3]>) {
        static STARTS: AtomicUsize = AtomicUsize::new(0);
        let name = format!("throng-shard-servers-{}-{}", process::id(), STARTS.fetch_add(1, Relaxed));
        let folder = env::temp_dir().join(name);
        let mut servers = Servers { folder, postgres: None, clusters: Vec::new() };
        let mut shards = Vec::new();
        for shard in SHARDS {
            shards.push(match (kind, shard) {
                (Kind::Memory, _) => open_memory(nodes),
                (Kind::Postgres, _) | (Kind::Mixed, "two") => servers.open_database(shard, nodes).await,
                _ => servers.open_voters(shard, nodes).await,
            });
        }
        for store in shards.iter().flatten() {
            store.wait_until_available().await;
        }
        let of_node = |node: usize| [0, 1, 2].map(|shard| shards[shard][node].clone());
        (servers, (0..nodes.len()).map(of_node).collect())
    }

    async fn open_database(&mut self, shard: &str, nodes: &[Node]) -> Vec<Store> {
        if self.postgres.is_none() {
            self.postgres = Some(Postgres::start().await);
        }
        let server = self.postgres.as_ref().unwrap();
        server.execute(format!("CREATE DATABASE {shard}").leak()).await;
        let url = server.direct_url().replace("/postgres?", &format!("/{shard}?"));
        let mut stores = Vec::new();
        for node in nodes {
            let database = Database::builder(url.clone()).connect_timeout(HANG).open(node).await.unwrap();
            stores.push(throng::sql::open_store(node, &database).await.unwrap());
        }
        stores
    }

    async fn open_voters(&mut self, shard: &str, nodes: &[Node]) -> Vec<Store> {
        if self.clusters.is_empty() {
            self.clusters = connect(nodes).await;
        }
        let mut stores = Vec::new();
        for (node, cluster) in nodes.iter().zip(&self.clusters) {
            let options = RaftOptions::default().with(|options| {
                options.name = shard.to_owned();
                options.election_timeout = Duration::from_secs(1);
            });
            let folder = self.folder.join(shard).join(node.name());
            let voters = nodes.iter().map(Node::name);
            stores.push(throng::raft::open_with(cluster, folder, voters, options).await.unwrap());
        }
        stores
    }
}

impl Drop for Servers {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.folder);
    }
}

impl GenServer for Placeholder {
    type Args = u8;

    async fn init(_: u8, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.load().await?;
        Ok(Placeholder)
    }
}

impl Persist for Placeholder {
    type State = ();

    fn state(&self) -> &() {
        &()
    }
}

#[server(durable = "test.placeholder")]
impl Placeholder {
    #[call]
    fn start(&self) {}
}

pub async fn open_sharded([home, two, three]: [Store; 3]) -> Store {
    Store::sharded(home).shard("two", two).shard("three", three).open().await.unwrap()
}

/// Gives each shard a third of the slots of a `Durable` that has no data yet.
pub fn spread<'a>(store: &'a Store, name: &'a str) -> BoxFuture<'a, ()> {
    Box::pin(async move {
        let placeholders = Durable::<Placeholder>::new(name, store).sharded();
        let host = store.node().start(&placeholders).await.unwrap();
        placeholders.via(0).start().timeout(HANG).await.unwrap();
        store.node().stop(host, Exit::Shutdown, None).await.unwrap();
        let sharding = store.sharding().unwrap();
        sharding.rebalance(&RebalanceOptions::default()).await.unwrap();
        for shard in sharding.status().await.unwrap() {
            assert!(shard.slots[name].len() > 300, "{shard:?}");
        }
    })
}

/// Removes the name of the shard, which an error has to have if `THRONG_SHARDS` is set.
pub fn without_shard(mut error: StoreError) -> StoreError {
    if let StoreError::Unavailable(cause) | StoreError::Unconfirmed(cause) = &mut error
        && Kind::from_env().is_some()
    {
        let rest = SHARDS.iter().find_map(|shard| cause.strip_prefix(&format!("shard {shard:?}: ")));
        *cause = rest.expect("the error names its shard").into();
    }
    error
}

fn open_memory(nodes: &[Node]) -> Vec<Store> {
    let memory = MemoryBackend::new();
    nodes.iter().map(|node| Store::new(node, memory.clone())).collect()
}

async fn connect(nodes: &[Node]) -> Vec<Cluster> {
    let authority = Authority::new(DAY).unwrap();
    let mut clusters = Vec::<Cluster>::new();
    for node in nodes {
        let issued = authority.issue(node.name(), DAY).unwrap();
        let identity =
            Identity::from_pem(node.name(), authority.certificate(), &issued.certificate, &issued.key);
        let options = ClusterOptions::default().with(|options| {
            options.seeds = clusters.iter().map(|cluster| cluster.address().unwrap().to_string()).collect();
            options.suspicion_timeout = HANG;
        });
        let cluster = Cluster::with_identity(node, identity.unwrap(), options).unwrap();
        node.start(&cluster).await.unwrap();
        clusters.push(cluster);
    }
    clusters
}
