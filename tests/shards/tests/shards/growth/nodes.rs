//! Simulated nodes under calls and jobs. A node's name is one letter, and all settings name only the voter
//! `a`.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use throng::{
    ProcessId, Supervisor, readiness,
    store::replicated::{self, RaftOptions},
};
use throng_durable::{
    __private::{Layout, LayoutGoal},
    Revision, Space, Store, StoreId, Transaction,
};
use throng_test::SimulatedCluster;
use tokio::time::{Instant, sleep};

use super::ledger::Bank;

pub(super) const GROW: LayoutGoal = LayoutGoal::Grow { spares: 0 };
/// In virtual time.
const DEADLINE: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const CALL_INTERVAL: Duration = Duration::from_secs(1);
const CALL_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct Nodes {
    pub(super) cluster: SimulatedCluster,
    /// The options of the nodes that start next.
    pub(super) options: RaftOptions,
    pub(super) history: Arc<Mutex<History>>,
    running: BTreeMap<String, (Bank, ProcessId)>,
}

#[derive(Default)]
pub(super) struct History {
    pub(super) is_idle: bool,
    /// The node and the error of each failed call.
    pub(super) failures: Vec<(String, String)>,
    last_id: u64,
    acknowledged: BTreeSet<u64>,
    /// The store of each shard, and its acknowledged revisions.
    shards: BTreeMap<Arc<str>, (StoreId, BTreeSet<Revision>)>,
    forks: Vec<String>,
}

pub(super) fn names(letters: &str) -> BTreeSet<String> {
    letters.chars().map(String::from).collect()
}

pub(super) fn decommission(letters: &str) -> LayoutGoal {
    LayoutGoal::Decommission(names(letters))
}

impl Nodes {
    pub(super) fn new(seed: u64) -> Nodes {
        let cluster = SimulatedCluster::with_seed(seed);
        cluster.observe_frames(|_, _, _, _| ());
        Nodes { cluster, options: RaftOptions::default(), history: Arc::default(), running: BTreeMap::new() }
    }

    pub(super) async fn grown(letters: &str) -> Nodes {
        let mut nodes = Nodes::new(0);
        nodes.start(letters).await;
        nodes.change(&GROW).await;
        nodes
    }

    pub(super) async fn start(&mut self, letters: &str) {
        for name in names(letters) {
            let seeds = Vec::from_iter(self.running.keys().cloned());
            let node = self.cluster.start_with_seeds(&name, &seeds).await;
            let home =
                replicated::open_with(node.cluster(), "/data", ["a"], self.options.clone()).await.unwrap();
            let bank = Bank::open(home, node.cluster()).await;
            let tree = node.start(bank.add_to(Supervisor::rest_for_one("bank"))).await.unwrap();
            let load = keep_calling(bank.clone(), self.history.clone());
            node.spawn(async |_| load.await);
            self.running.insert(name, (bank, tree.into()));
        }
        self.until_ready().await;
    }

    pub(super) async fn crash(&mut self, letters: &str) {
        for name in names(letters) {
            self.running.remove(&name);
            self.cluster.crash(&name).await;
        }
    }

    /// A stopping node would get no further requests, so its own calls may fail.
    pub(super) async fn stop(&mut self, letters: &str) {
        for name in names(letters) {
            let before = self.history.lock().failures.len();
            let (_, tree) = self.running.remove(&name).unwrap();
            self.cluster.stop(&name, &[tree]).await;
            let failures = &mut self.history.lock().failures;
            let since = failures.split_off(before);
            failures.extend(since.into_iter().filter(|(node, _)| *node != name));
        }
    }

    pub(super) fn banks(&self) -> Vec<Bank> {
        self.running.values().map(|(bank, _)| bank.clone()).collect()
    }

    pub(super) fn letters(&self) -> String {
        self.running.keys().cloned().collect()
    }

    pub(super) fn store(&self) -> Store {
        self.banks().swap_remove(0).store
    }

    pub(super) fn layout(&self) -> Layout {
        Layout::of(&self.store()).unwrap()
    }

    pub(super) async fn begin(&self, goal: &LayoutGoal) -> u64 {
        let steps = self.layout().plan(goal).await.unwrap().steps;
        self.layout().start(goal, &steps, None).await.unwrap()
    }

    pub(super) async fn change(&self, goal: &LayoutGoal) {
        self.until_complete(self.begin(goal).await).await;
    }

    pub(super) async fn refusal(&self, goal: &LayoutGoal) -> String {
        self.layout().plan(goal).await.unwrap_err().to_string()
    }

    pub(super) async fn until_complete(&self, id: u64) {
        self.until_step(id, usize::MAX).await;
    }

    /// Waits until this number of steps has finished, and returns whether the change still runs.
    pub(super) async fn until_step(&self, id: u64, finished: usize) -> bool {
        let began = Instant::now();
        loop {
            match self.layout().progress(id).await {
                Ok(None) => return false,
                Ok(Some(progress)) if progress.finished >= finished => return true,
                other if began.elapsed() > DEADLINE => {
                    let rebalance = self.store().sharding().unwrap().progress().await;
                    panic!("the change hangs: {other:?} {rebalance:?}");
                }
                _ => sleep(POLL_INTERVAL).await,
            }
        }
    }

    /// The voters of each shard, as one word each.
    pub(super) fn voters(&self) -> String {
        let word = |(_, shard): (_, Store)| {
            let voters = shard.replication().unwrap().voters.into_iter();
            String::from_iter(voters.filter(|voter| voter.is_voter).map(|voter| voter.name))
        };
        Vec::from_iter(shards(&self.store()).into_iter().map(word)).join(" ")
    }

    /// Waits until these are the voters, and no node has a warning.
    pub(super) async fn until_voters(&self, expected: &str) {
        self.until(expected, async || self.voters() == expected && self.warnings().is_empty()).await;
    }

    pub(super) async fn until_ready(&self) {
        let is_ready = |bank: &Bank| readiness::failing(bank.store.node()).is_empty();
        self.until("all nodes are ready", async || self.banks().iter().all(is_ready)).await;
    }

    pub(super) async fn until_empty(&mut self, letters: &str) {
        for name in names(letters) {
            let disk = self.cluster.disk(&name);
            let is_empty = async || disk.files().keys().all(|file| file.ends_with("voters-changed"));
            self.until(&format!("{name} has no data"), is_empty).await;
        }
    }

    pub(super) async fn until(&self, what: &str, holds: impl AsyncFn() -> bool) {
        let began = Instant::now();
        while !holds().await {
            assert!(
                began.elapsed() < DEADLINE,
                "timed out: {what}; {}: {:#?}",
                self.voters(),
                self.warnings()
            );
            sleep(POLL_INTERVAL).await;
        }
    }

    pub(super) async fn audit(&self) {
        self.history.lock().is_idle = true;
        let acknowledged = self.history.lock().acknowledged.clone();
        let bank = self.banks().swap_remove(0);
        self.until("all credits and receipts arrive", async || bank.books().await.audit(&acknowledged)).await;
        assert_eq!(self.history.lock().forks, [""; 0], "a shard had two majorities");
    }

    fn warnings(&self) -> Vec<String> {
        let all = self.banks().into_iter().flat_map(|bank| shards(&bank.store));
        all.filter_map(|(_, shard)| shard.replication()?.warning).collect()
    }
}

fn shards(store: &Store) -> Vec<(Arc<str>, Store)> {
    let sharding = store.sharding().unwrap();
    sharding.names().into_iter().filter_map(|name| Some((name.clone(), sharding.shard(&name)?))).collect()
}

async fn keep_calling(bank: Bank, history: Arc<Mutex<History>>) {
    let node = bank.store.node();
    while !readiness::failing(node).is_empty() {
        sleep(POLL_INTERVAL).await;
    }
    while !history.lock().is_idle {
        history.lock().last_id += 1;
        let id = history.lock().last_id;
        match bank.deposit(id, CALL_TIMEOUT).await {
            Ok(()) => drop(history.lock().acknowledged.insert(id)),
            Err(error) => history.lock().failures.push((node.name().to_owned(), error.to_string())),
        }
        for (name, shard) in shards(&bank.store) {
            look_for_fork(name, &shard, &history).await;
        }
        sleep(CALL_INTERVAL).await;
    }
}

/// Two majorities would count revisions separately, so one of them would repeat a revision or fall behind.
async fn look_for_fork(name: Arc<str>, shard: &Store, history: &Mutex<History>) {
    let before = history.lock().shards.get(&name).and_then(|(_, revisions)| revisions.last().copied());
    let Ok(written) = shard.commit(Transaction::new().remove(&Space::new("probes"), "probe")).await else {
        return;
    };
    let mut history = history.lock();
    let (id, revisions) = history.shards.entry(name.clone()).or_insert((shard.id(), BTreeSet::new()));
    if *id != shard.id() || Some(written[0]) <= before || !revisions.insert(written[0]) {
        history.forks.push(format!("{name}: {written:?} after {before:?}"));
    }
}
