//! Simulated nodes with three shards in memory, which each node can lose separately.

use std::sync::Arc;

use parking_lot::Mutex;
use throng::durable::{MemoryBackend, SharedTable};
use throng_shard_tests::access::Access;
use throng_test::{SimulatedCluster, SimulatedNode};

use super::{
    wallet::{Env, Step, Wallet},
    *,
};

pub(crate) struct Bank {
    cluster: SimulatedCluster,
    data: [MemoryBackend; 3],
    notes: Arc<Mutex<Vec<u32>>>,
    pub(crate) is_distributed: bool,
    pub(crate) hosts: Vec<Host>,
}

pub(crate) struct Host {
    pub(crate) node: SimulatedNode,
    pub(crate) store: Store,
    pub(crate) env: Env,
    /// It is sharded.
    pub(crate) wallets: Durable<Wallet, u32>,
    /// It is not sharded.
    pub(crate) tills: Durable<Wallet, u32>,
    accesses: [Access; 3],
}

impl Bank {
    pub(crate) fn empty() -> Bank {
        let cluster = SimulatedCluster::new();
        Bank {
            cluster,
            data: Default::default(),
            notes: Arc::default(),
            is_distributed: true,
            hosts: Vec::new(),
        }
    }

    /// Three nodes, with all slots at the home.
    pub(crate) async fn at_home() -> Bank {
        let mut bank = Bank::empty();
        for name in ["a", "b", "c"] {
            bank.start_node(name, &SHARDS).await;
        }
        bank
    }

    pub(crate) async fn spread() -> Bank {
        let bank = Bank::at_home().await;
        bank.rebalance(RebalanceOptions::default()).await;
        bank
    }

    /// Starts a node whose settings have these shards. Without any, its store is plain.
    pub(crate) async fn start_node(&mut self, name: &str, shards: &[&str]) {
        let node = self.cluster.start(name).await;
        let accesses = self.data.each_ref().map(|data| Access::new(data, None));
        let mut store = Store::new(&node, accesses[0].backend());
        if let [_, further @ ..] = shards {
            let mut builder = Store::sharded(store);
            for shard in further {
                builder = builder.shard(*shard, Store::new(&node, accesses[number_of(shard)].backend()));
            }
            store = builder.open().await.unwrap();
        }
        node.start(&store).await.unwrap();
        let table = SharedTable::builder("totals").open(&store).await.unwrap();
        let env = Env { table, notes: self.notes.clone() };
        let [wallets, tills] = ["wallets", "tills"].map(|name| {
            let durable = durable(name, &store, &env);
            if self.is_distributed { durable.distributed(node.cluster()) } else { durable }
        });
        let wallets = wallets.sharded();
        node.start(Supervisor::one_for_one("bank").child(&wallets).child(&tills)).await.unwrap();
        self.hosts.push(Host { node, store, env, wallets, tills, accesses });
        sleep(SECOND).await;
    }

    /// Also lets all nodes hear of the result.
    pub(crate) async fn rebalance(&self, options: RebalanceOptions) {
        soon("the rebalance ends", self.hosts[0].store.sharding().unwrap().rebalance(&options))
            .await
            .unwrap();
        sleep(2 * SECOND).await;
    }

    pub(crate) fn set_outage(&self, shard: &str, has_outage: bool) {
        for host in &self.hosts {
            host.access(shard).set_outage(has_outage);
        }
    }

    pub(crate) fn keys_on(&self, shard: &str) -> impl Iterator<Item = u32> {
        let sharding = self.hosts[0].store.sharding().unwrap();
        (0..10_000).filter(move |key: &u32| *sharding.shard_of("wallets", &key.to_string()) == *shard)
    }

    pub(crate) fn key_on(&self, shard: &str) -> u32 {
        self.keys_on(shard).next().unwrap()
    }

    pub(crate) fn owner(&self, key: u32) -> Option<String> {
        self.hosts[0].wallets.node_of(&key)
    }

    /// Returns the balance.
    pub(crate) async fn run(&self, key: u32, steps: impl Into<Vec<Step>>) -> u32 {
        self.hosts[0].wallets.via(key).run(steps.into()).await.unwrap()
    }

    pub(crate) fn sorted_notes(&self) -> Vec<u32> {
        let mut notes = self.notes.lock().clone();
        notes.sort_unstable();
        notes
    }
}

impl Host {
    pub(crate) fn access(&self, shard: &str) -> &Access {
        &self.accesses[number_of(shard)]
    }
}

pub(crate) fn durable(name: &str, store: &Store, env: &Env) -> Durable<Wallet, u32> {
    let env = env.clone();
    Durable::with_args(name, store, move |_| env.clone())
}

fn number_of(shard: &str) -> usize {
    SHARDS.iter().position(|name| *name == shard).unwrap()
}
