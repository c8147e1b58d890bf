//! Lets a test with a paused clock use real shards.
//!
//! The shards run on another thread, with a real clock. Each operation blocks the test's thread, so it takes
//! no virtual time. A Raft group has one voter here.

use std::{
    collections::BTreeSet,
    future::ready,
    sync::{Arc, Mutex, mpsc},
    thread::{self, JoinHandle},
};

use throng::{
    Node,
    durable::{
        Backend, BackendFuture, Condition, Entry, FeedPage, KeyRange, MemoryBackend, Outcome, Revision,
        Snapshot, Space, Store, StoreError, StoreId, Transaction,
    },
};
use throng_test::TestNode;
use tokio::{
    runtime::{Builder, Handle},
    sync::oneshot,
};

use super::{Kind, Servers, open_sharded, spread};

/// The spaces of durable processes without indexes.
pub const PROCESS_SPACES: [&str; 5] =
    ["throng.expiry", "throng.failing", "throng.messages", "throng.processes", "throng.replies"];

/// Three shards, which outlive the nodes of a test.
#[derive(Clone, Debug)]
pub struct Shards {
    pub bridges: [Bridge; 3],
    spread_names: Arc<Mutex<BTreeSet<String>>>,
    _thread: Arc<ServerThread>,
}

#[derive(Clone, Debug)]
pub struct Bridge {
    store: Store,
    runtime: Handle,
}

/// Dropping it stops the servers, and waits for that.
#[derive(Debug)]
struct ServerThread(Option<(oneshot::Sender<()>, JoinHandle<()>)>);

impl Shards {
    /// Starts the shards that `THRONG_SHARDS` asks for.
    pub fn from_env() -> Option<Shards> {
        let kind = Kind::from_env()?;
        let (started, bridges) = mpsc::channel();
        let (stop, stopped) = oneshot::channel();
        let thread = thread::spawn(move || {
            Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
                let (servers, mut stores) = Servers::start(kind, &[Node::new("servers")]).await;
                let bridges = stores.remove(0).map(|store| Bridge { store, runtime: Handle::current() });
                started.send(bridges).unwrap();
                let _ = stopped.await;
                drop(servers);
            });
        });
        let _thread = Arc::new(ServerThread(Some((stop, thread))));
        Some(Shards { bridges: bridges.recv().unwrap(), spread_names: Arc::default(), _thread })
    }

    /// Opens the store on a node, with the slots of a name spread. `wrap` adds the test's faults to a shard.
    pub async fn open<B: Backend>(&self, node: &Node, name: &str, wrap: impl Fn(Bridge) -> B) -> Store {
        if self.spread_names.lock().unwrap().insert(name.to_owned()) {
            let operator = TestNode::new();
            let store = open_sharded(self.bridges.clone().map(|bridge| Store::new(&operator, bridge))).await;
            let server = operator.supervise(&store).await;
            spread(&store, name).await;
            operator.stop_supervised(server).await;
            operator.crash().await;
        }
        open_sharded(self.bridges.clone().map(|bridge| Store::new(node, wrap(bridge)))).await
    }
}

impl Bridge {
    fn run<T, F>(&self, operation: impl FnOnce(Store) -> F) -> BackendFuture<'_, T>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, StoreError>> + Send + 'static,
    {
        let (answer, answered) = mpsc::channel();
        let operation = operation(self.store.clone());
        self.runtime.spawn(async move { drop(answer.send(operation.await)) });
        Box::pin(ready(
            answered.recv().unwrap_or_else(|_| Err(StoreError::unavailable("the test has ended"))),
        ))
    }
}

impl Backend for Bridge {
    fn id(&self) -> StoreId {
        self.store.id()
    }

    fn location(&self) -> String {
        format!("bridge to {}", self.store.location())
    }

    fn commit(&self, batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>> {
        self.run(|store| async move { store.own_backend().commit(batch).await })
    }

    fn get<'a>(&'a self, space: &'a Space, key: &'a [u8]) -> BackendFuture<'a, Option<Entry>> {
        let space = space.clone();
        let key = key.to_vec();
        self.run(|store| async move { store.get(&space, &key).await })
    }

    fn scan<'a>(&'a self, space: &'a Space, range: KeyRange, limit: usize) -> BackendFuture<'a, Vec<Entry>> {
        let space = space.clone();
        self.run(|store| async move { store.scan(&space, range, limit).await })
    }

    fn read_feeds(&self, feeds: Vec<(Space, Revision)>, limit: usize) -> BackendFuture<'_, Vec<FeedPage>> {
        self.run(|store| async move { store.read_feeds(feeds, limit).await })
    }

    fn export(&self) -> BackendFuture<'_, Box<dyn Snapshot>> {
        self.run(|store| async move {
            let copy = MemoryBackend::new();
            copy.import(store.export().await?).await?;
            copy.export().await
        })
    }

    fn import(&self, snapshot: Box<dyn Snapshot>) -> BackendFuture<'_, ()> {
        self.run(|store| async move { store.import(snapshot).await })
    }

    fn accept_shards(&self, is_home: bool) {
        self.store.own_backend().accept_shards(is_home);
    }

    fn require_shards(&self) -> BackendFuture<'_, ()> {
        self.run(|store| async move { store.own_backend().require_shards().await })
    }
}

impl Drop for ServerThread {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.0.take() {
            drop(stop);
            let _ = thread.join();
        }
    }
}

/// Whether a process has made a transaction, and not the relay or a lease. Tests hold and count only those.
pub fn is_of_process(transaction: &Transaction) -> bool {
    transaction.conditions.iter().any(|condition| match condition {
        Condition::Key { space, .. } => PROCESS_SPACES.contains(&space.name()),
        _ => false,
    })
}
