//! Durable processes on several nodes (U13, U17 to U20), on one store in memory.
//!
//! A scenario that returns a `Verdict` also runs with a planted fault, as a negative control. With the
//! variable `THRONG_SHARDS`, the journals are sharded: see [`throng_shard_tests::servers`].

mod chaos;
mod clocks;
mod erasure;
mod indexes;
mod journal;
mod messages;
mod moves;
mod outages;
mod placement;
mod programs;
mod retries;
mod versions;
mod wire;

use std::{collections::BTreeMap, time::Duration};

use throng::{
    durable::{DurableOptions, MemoryBackend, PlantedFault, Store},
    prelude::*,
};
use throng_shard_tests::{
    access::{Access, Violation},
    servers::bridge::Shards,
};
use throng_test::{SimulatedCluster, SimulatedNode};
use tokio::time::{Instant, sleep};

use self::journal::{DurableJournalClient, Journal, Runs};

const MILLISECOND: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);
const NODES: [&str; 3] = ["a", "b", "c"];

/// The result of a scenario. An error describes the violation of the rule.
type Verdict = Result<(), String>;

/// Nodes with journals.
struct JournalCluster {
    cluster: SimulatedCluster,
    data: MemoryBackend,
    /// They replace the data if `THRONG_SHARDS` is set.
    shards: Option<Shards>,
    hosts: BTreeMap<String, Host>,
    runs: Runs,
    setup: Setup,
}

#[derive(Clone, Default)]
struct Setup {
    /// Status tables and events belong to the whole program, so a test that reads them has a name of its own.
    name: Option<&'static str>,
    seed: u64,
    options: DurableOptions,
    fault: Option<PlantedFault>,
    violation: Option<Violation>,
}

struct Host {
    node: SimulatedNode,
    access: Access,
    store: Store,
    journals: Durable<Journal, String>,
    process: ProcessId,
}

impl JournalCluster {
    fn empty(setup: Setup) -> JournalCluster {
        let (cluster, data) = (SimulatedCluster::with_seed(setup.seed), MemoryBackend::new());
        let shards = Shards::from_env();
        JournalCluster { cluster, data, shards, hosts: BTreeMap::new(), runs: Runs::default(), setup }
    }

    async fn start() -> JournalCluster {
        JournalCluster::with(Setup::default()).await
    }

    async fn with(setup: Setup) -> JournalCluster {
        let mut fixture = JournalCluster::empty(setup);
        for name in NODES {
            fixture.start_node(name).await;
        }
        fixture.wait_for_same_owners().await;
        fixture
    }

    async fn start_node(&mut self, name: &str) {
        let node = self.cluster.start(name).await;
        self.start_host(node, Access::new(&self.data, self.setup.violation)).await;
    }

    async fn start_host(&mut self, node: SimulatedNode, access: Access) {
        let name = self.setup.name.unwrap_or("journals");
        let store = match &self.shards {
            Some(shards) => Box::pin(shards.open(&node, name, |shard| access.to_shard(shard))).await,
            None => Store::new(&node, access.backend()),
        };
        let runs = self.runs.clone();
        let journals = Durable::with_args(name, &store, move |_| runs.clone())
            .options(self.setup.options)
            .plant(self.setup.fault)
            .distributed(node.cluster());
        let journals = if self.shards.is_some() { journals.sharded() } else { journals };
        let process = node.start(&journals).await.unwrap().into();
        self.hosts.insert(node.name().to_owned(), Host { node, access, store, journals, process });
    }

    /// Returns the handle of each node, and the node that runs the singleton.
    async fn start_singletons(&self) -> (BTreeMap<String, Singleton<Journal>>, String) {
        let mut singletons = BTreeMap::new();
        for (name, Host { node, store, .. }) in &self.hosts {
            let singleton = Singleton::new("leader", store, self.runs.clone()).distributed(node.cluster());
            node.start(&singleton).await.unwrap();
            singletons.insert(name.clone(), singleton);
        }
        sleep(5 * SECOND).await;
        let holder = singletons[NODES[0]].node().await.unwrap().unwrap();
        (singletons, holder)
    }

    async fn crash(&mut self, name: &str) -> Host {
        self.cluster.crash(name).await;
        self.hosts.remove(name).unwrap()
    }

    async fn stop(&mut self, name: &str) {
        let host = self.hosts.remove(name).unwrap();
        self.cluster.stop(name, &[host.process]).await;
    }

    /// Waits until all nodes see the same owners.
    async fn wait_for_same_owners(&self) {
        let owners =
            |host: &Host| Option::<Vec<_>>::from_iter(keys(100).map(|key| host.journals.node_of(&key)));
        let first = self.hosts.values().next().unwrap();
        until("the nodes agree", || {
            self.hosts.values().all(|host| owners(host).is_some() && owners(host) == owners(first))
        })
        .await;
    }

    /// The keys that a node owns by its own view.
    fn keys_of(&self, name: &'static str) -> impl Iterator<Item = String> {
        keys(10_000).filter(move |key| self.hosts[name].journals.node_of(key).as_deref() == Some(name))
    }

    fn key_of(&self, name: &'static str) -> String {
        self.keys_of(name).next().unwrap()
    }

    fn via(&self, from: &str, key: &str) -> DurableVia<Journal> {
        self.hosts[from].journals.via(key.to_owned())
    }

    async fn entries(&self, from: &str, key: &str) -> Vec<u32> {
        self.via(from, key).entries().await.unwrap()
    }

    fn access(&self, name: &str) -> &Access {
        &self.hosts[name].access
    }

    fn count(&self, name: &str) -> usize {
        self.hosts[name].journals.count()
    }

    fn conflicts(&self) -> usize {
        self.hosts.values().map(|host| host.access.state().conflicts).sum()
    }
}

fn keys(count: usize) -> impl Iterator<Item = String> {
    (0..count).map(|number| format!("key-{number}"))
}

/// Waits for a condition, in virtual time.
async fn until(what: &str, holds: impl Fn() -> bool) {
    let deadline = Instant::now() + 30 * SECOND;
    while !holds() {
        assert!(Instant::now() < deadline, "this never happened: {what}");
        sleep(MILLISECOND).await;
    }
}

fn expect<T: PartialEq + std::fmt::Debug>(what: &str, found: T, expected: T) -> Verdict {
    if found == expected { Ok(()) } else { Err(format!("{what} is {found:?}, and not {expected:?}")) }
}

/// The typed cause of a failed call.
fn cause<E: std::error::Error + Clone + 'static>(error: CallError) -> E {
    match &error {
        CallError::Exited { reason: Exit::Error(cause), .. } => cause.downcast_ref::<E>().cloned(),
        _ => None,
    }
    .unwrap_or_else(|| panic!("another cause: {error}"))
}

/// The sum of a column of the status table over all nodes.
fn counted(name: &str, column: &str) -> f64 {
    let table = throng::status::read().into_iter().find(|table| table.name == "durable").unwrap();
    let column = table.columns.iter().position(|found| found.name == column).unwrap();
    table.rows.iter().filter(|row| row.labels[0] == name).filter_map(|row| row.values[column]).sum()
}
