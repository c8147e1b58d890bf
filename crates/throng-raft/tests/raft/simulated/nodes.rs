//! Simulated nodes with their stores.

use std::{collections::BTreeMap, time::Duration};

use throng_durable::{Store, VoterRole};
use throng_raft::{OpenRaftError, PlantedFault, RaftOptions};
use throng_runtime::{Node, ProcessId, readiness};
use throng_test::SimulatedCluster;
use tokio::time::{Instant, sleep};

pub(crate) const VOTERS: [&str; 3] = ["a", "b", "c"];
const SEEDS: [&str; 6] = ["a", "b", "c", "d", "e", "client"];
/// In virtual time.
const DEADLINE: Duration = Duration::from_secs(120);

pub(crate) struct Nodes {
    pub(crate) cluster: SimulatedCluster,
    /// The settings of the nodes that start next.
    pub(crate) voters: Vec<&'static str>,
    pub(crate) seeds: Vec<&'static str>,
    pub(crate) options: RaftOptions,
    running: BTreeMap<String, (Node, Store, ProcessId)>,
}

impl Nodes {
    pub(crate) fn new(seed: u64, options: RaftOptions) -> Nodes {
        Nodes {
            cluster: SimulatedCluster::with_seed(seed),
            voters: VOTERS.into(),
            seeds: SEEDS.into(),
            options,
            running: BTreeMap::new(),
        }
    }

    /// The store has one voter, `a`, which does not run yet.
    pub(crate) fn only_voter(seed: u64, options: RaftOptions) -> Nodes {
        Nodes { voters: vec!["a"], ..Nodes::new(seed, options) }
    }

    pub(crate) async fn three() -> Nodes {
        Nodes::three_with(0, RaftOptions::default()).await
    }

    pub(crate) async fn three_with_fault(fault: Option<PlantedFault>) -> Nodes {
        Nodes::three_with(0, RaftOptions::default().plant(fault)).await
    }

    pub(crate) async fn three_with(seed: u64, options: RaftOptions) -> Nodes {
        let mut nodes = Nodes::new(seed, options);
        nodes.start_all(VOTERS).await;
        nodes
    }

    pub(crate) async fn start_all(&mut self, names: impl IntoIterator<Item: AsRef<str>>) {
        for name in names {
            self.start(name.as_ref()).await;
        }
        self.until_ready().await;
    }

    pub(crate) async fn start(&mut self, name: &str) -> Store {
        self.try_start(name).await.unwrap()
    }

    /// After an error the node does not run.
    pub(crate) async fn try_start(&mut self, name: &str) -> Result<Store, OpenRaftError> {
        let seeds = Vec::from_iter(self.seeds.iter().filter(|seed| **seed != name));
        let node = self.cluster.start_with_seeds(name, &seeds).await;
        let store =
            match throng_raft::open_with(node.cluster(), "/data", &self.voters, self.options.clone()).await {
                Ok(store) => store,
                Err(error) => {
                    self.cluster.crash(name).await;
                    return Err(error);
                }
            };
        let server = node.start(&store).await.unwrap().into();
        self.running.insert(name.to_owned(), (Node::clone(&node), store.clone(), server));
        Ok(store)
    }

    pub(crate) async fn crash(&mut self, name: &str) {
        self.cluster.crash(name).await;
        self.running.remove(name);
    }

    /// The node crashes, and loses its disk.
    pub(crate) async fn lose(&mut self, name: &str) {
        self.crash(name).await;
        self.cluster.disk(name).wipe();
    }

    pub(crate) async fn crash_all(&mut self) {
        let names = Vec::from_iter(self.running.keys().cloned());
        for name in names.iter() {
            self.cluster.disk(name).lose_power();
        }
        for name in names {
            self.crash(&name).await;
        }
    }

    pub(crate) fn stop(&mut self, name: &str) -> impl Future<Output = ()> + use<> {
        let (.., server) = self.running.remove(name).unwrap();
        self.cluster.stop(name, &[server])
    }

    pub(crate) fn store(&self, name: &str) -> Store {
        self.running[name].1.clone()
    }

    pub(crate) fn node(&self, name: &str) -> &Node {
        &self.running[name].0
    }

    pub(crate) fn is_ready(&self, name: &str) -> bool {
        readiness::failing(self.node(name)).is_empty()
    }

    /// What `asked` knows of a voter.
    pub(crate) fn role(&self, asked: &str, voter: &str) -> Option<VoterRole> {
        let voters = self.store(asked).replication().unwrap().voters;
        voters.into_iter().find(|found| found.name == voter).map(|found| found.role)
    }

    /// The leader, and then the other two of three voters.
    pub(crate) async fn ranks(&self) -> [&'static str; 3] {
        let leads =
            |name: &str| self.running.contains_key(name) && self.role(name, name) == Some(VoterRole::Leader);
        self.until("one node leads", |_| VOTERS.into_iter().filter(|name| leads(name)).count() == 1).await;
        let mut ranks = VOTERS;
        ranks.sort_by_key(|name| !leads(name));
        ranks
    }

    /// Waits until each running node is ready, and knows a leader.
    pub(crate) async fn until_ready(&self) {
        let is_ready = |name: &String| self.is_ready(name) && self.store(name).outage().is_none();
        self.until("all nodes are ready", |nodes| nodes.running.keys().all(is_ready)).await;
    }

    pub(crate) async fn until(&self, what: &str, condition: impl Fn(&Nodes) -> bool) {
        let began = Instant::now();
        while !condition(self) {
            let views = || {
                Vec::from_iter(self.running.iter().map(|(name, (_, store, _))| (name, store.replication())))
            };
            assert!(began.elapsed() < DEADLINE, "it does not happen that {what}: {:#?}", views());
            sleep(Duration::from_millis(5)).await;
        }
    }

    /// Makes a voter the leader by restarts of the others. Reads then show the data of its own replica.
    pub(crate) async fn make_leader(&mut self, name: &str) {
        for _ in 0..10 {
            self.until_ready().await;
            let [leader, first, second] = self.ranks().await;
            if leader == name {
                return;
            }
            let other = if first == name { second } else { first };
            // The other follower misses a commit, so it cannot win.
            self.crash(other).await;
            let touch = throng_durable::Transaction::new().remove(&crate::simulated::space(), "nothing");
            self.store(leader).commit(touch).await.unwrap();
            self.crash(leader).await;
            self.start_all([other]).await;
            self.start_all([leader]).await;
        }
        panic!("{name} does not become the leader");
    }
}
