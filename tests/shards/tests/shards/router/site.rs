//! Shards in memory, and programs that reach them over slow links that can fail.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicI64, Ordering::Relaxed},
    },
    time::Duration,
};

use parking_lot::Mutex;
use rand::{RngExt, SeedableRng, rngs::StdRng};
use throng::{
    Node,
    store::{Store, StoreError, StoreId, backend::*, shards::Sharding},
};
use throng_test_support::backend::{AnswerFuture, Hooks, Request, TestBackend};
use tokio::time::sleep;

#[derive(Clone)]
pub(crate) struct Site(pub(crate) BTreeMap<&'static str, Disk>);

#[derive(Clone, Debug)]
pub(crate) struct Disk {
    pub(crate) id: StoreId,
    pub(crate) data: MemoryBackend,
    pub(crate) is_down: Arc<AtomicBool>,
}

pub(crate) struct Program {
    pub(crate) store: Store,
    pub(crate) sharding: Sharding,
    /// After this many batches with writes, the program reaches no shard.
    pub(crate) commits_left: Arc<AtomicI64>,
}

#[derive(Debug)]
struct Link {
    disk: Disk,
    commits_left: Arc<AtomicI64>,
    random: Mutex<StdRng>,
}

impl Site {
    /// The home, and these shards.
    pub(crate) fn new(shards: &[&'static str]) -> Site {
        Site(["home"].iter().chain(shards).zip(1..).map(|(name, id)| (*name, Disk::new(id))).collect())
    }

    pub(crate) async fn program(&self, seed: u64) -> Program {
        let node = Node::new(format!("node-{seed}"));
        let commits_left = Arc::new(AtomicI64::new(i64::MAX));
        let store_on = |disk: &Disk| {
            let random = Mutex::new(StdRng::seed_from_u64(seed + disk.id.0 as u64));
            let link = Link { disk: disk.clone(), commits_left: commits_left.clone(), random };
            Store::new(&node, TestBackend::new(link))
        };
        let mut builder = Store::sharded(store_on(&self.0["home"]));
        for (name, disk) in self.0.iter().filter(|(name, _)| **name != "home") {
            builder = builder.shard(*name, store_on(disk));
        }
        let store = builder.open().await.unwrap();
        Program { sharding: store.sharding().unwrap(), store, commits_left }
    }
}

impl Disk {
    pub(crate) fn new(id: u128) -> Disk {
        Disk { id: StoreId(id), data: MemoryBackend::new(), is_down: Arc::default() }
    }
}

impl Program {
    pub(crate) async fn until_rebalanced(&self) {
        while self.sharding.progress().await.unwrap().is_some() {
            sleep(Duration::from_millis(100)).await;
        }
    }
}

impl Hooks for Link {
    fn inner(&self) -> &dyn Backend {
        &self.disk.data
    }

    fn around<'a>(&'a self, _: Request<'a>, answer: AnswerFuture<'a>) -> AnswerFuture<'a> {
        let [there, back] = [(); 2].map(|()| Duration::from_millis(self.random.lock().random_range(1..4)));
        Box::pin(async move {
            sleep(there).await;
            self.outage().map_or(Ok(()), Err)?;
            let result = answer.await;
            sleep(back).await;
            result
        })
    }

    fn has_only_scans(&self) -> bool {
        true
    }

    fn id(&self) -> StoreId {
        self.disk.id
    }

    fn location(&self) -> String {
        format!("disk {}", self.disk.id.0)
    }

    fn commit(&self, batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>> {
        self.commits_left.fetch_sub(i64::from(!batch.iter().all(Transaction::is_check)), Relaxed);
        self.disk.data.commit(batch)
    }

    fn outage(&self) -> Option<StoreError> {
        let is_cut = self.disk.is_down.load(Relaxed) || self.commits_left.load(Relaxed) <= 0;
        is_cut.then(|| StoreError::unavailable("the link is cut"))
    }
}
