//! Distributed processes. Numbers such as "Horde #250" are failures of other projects, from their issue
//! trackers.

mod conflicts;
mod drain;
mod failing_nodes;
mod joining;
mod notebook;
mod partitions;
mod passivation;
mod placement;
mod rebalancing;
mod registry;
mod relocation;

use std::{collections::BTreeMap, ops::Range, time::Duration};

use futures_util::future::join_all;
use throng::prelude::*;
use throng_cluster::Distributed;
use throng_test::SimulatedCluster;
use tokio::{
    task::JoinHandle,
    time::{Instant, sleep},
};

use self::notebook::{Journal, Notebook, RemoteNotebookClient};

type Notebooks = Distributed<Notebook, u32>;

const MINUTE: Duration = Duration::from_secs(60);

/// Nodes that run notebooks.
struct NotebookCluster {
    cluster: SimulatedCluster,
    nodes: BTreeMap<&'static str, (Notebooks, Pid<Supervisor>)>,
    journal: Journal,
    configure: fn(Notebooks) -> Notebooks,
}

impl NotebookCluster {
    fn new(cluster: SimulatedCluster, configure: fn(Notebooks) -> Notebooks) -> NotebookCluster {
        NotebookCluster { cluster, nodes: BTreeMap::new(), journal: Journal::default(), configure }
    }

    async fn of(names: &[&'static str], configure: fn(Notebooks) -> Notebooks) -> NotebookCluster {
        NotebookCluster::new(SimulatedCluster::new(), configure).with(names).await
    }

    async fn with(mut self, names: &[&'static str]) -> NotebookCluster {
        for name in names {
            self.start(name).await;
        }
        self
    }

    async fn start(&mut self, name: &'static str) {
        let (node, journal) = (self.cluster.start(name).await, self.journal.clone());
        let notebooks = Distributed::available_with("notebooks", node.cluster(), move |key| {
            Notebook::child((key, journal.clone()))
        });
        let notebooks = (self.configure)(notebooks);
        let supervisor = node.start(&notebooks).await.unwrap();
        self.nodes.insert(name, (notebooks, supervisor));
    }

    fn on(&self, node: &str) -> &Notebooks {
        &self.nodes[node].0
    }

    fn node(&self, name: &str) -> &Node {
        self.cluster.nodes().find(|node| node.name() == name).unwrap()
    }

    async fn start_permanent(&self, node: &str, keys: u32) {
        for key in 0..keys {
            self.on(node).start_permanent(key).await.unwrap();
        }
    }

    async fn crash(&mut self, node: &str) {
        self.nodes.remove(node);
        self.cluster.crash(node).await;
    }

    /// Stops the notebooks of a node as its supervisor would.
    async fn shut_down(&mut self, node: &str) {
        self.begin_shutdown(node).await.unwrap();
    }

    fn begin_shutdown(&mut self, node: &str) -> JoinHandle<()> {
        let ((_, supervisor), node) = (self.nodes.remove(node).unwrap(), self.node(node).clone());
        tokio::spawn(async move { node.stop(supervisor, Exit::Shutdown, None).await.map(drop).unwrap() })
    }

    /// Starts processes at once, and writes its key to each.
    async fn write_keys(&self, node: &str, keys: Range<u32>) {
        let writes = keys.map(|key| self.on(node).via(key).write(key.into()).timeout(MINUTE).into_future());
        join_all(writes).await.into_iter().for_each(|written| assert_eq!(written.unwrap(), 1));
    }

    /// The keys whose processes lack what [`write_keys`](Office::write_keys) wrote.
    async fn lost_keys(&self, node: &str, keys: impl IntoIterator<Item = u32>) -> Vec<u32> {
        let is_lost = async |key: u32| {
            let notes = self.on(node).via(key).read().timeout(MINUTE).await.unwrap();
            (!notes.contains(&key.into())).then_some(key)
        };
        join_all(keys.into_iter().map(is_lost)).await.into_iter().flatten().collect()
    }

    /// Whether the keys below `keys`, and no others, have one process each, and all nodes know where.
    fn is_settled(&self, keys: u32) -> bool {
        let running = self.journal.running();
        let is_known = |(key, nodes): (&u32, &Vec<String>)| {
            nodes.len() == 1
                && self
                    .nodes
                    .values()
                    .all(|(notebooks, _)| notebooks.via(*key).node().as_ref() == nodes.first())
        };
        running.keys().copied().eq(0..keys) && running.iter().all(is_known)
    }

    async fn settled(&self, keys: u32) -> Duration {
        eventually(|| self.is_settled(keys))
            .await
            .unwrap_or_else(|| panic!("not one process each: {:?}", self.journal.running()))
    }
}

/// Returns how long it took, or `None` after a minute.
async fn eventually(is_true: impl Fn() -> bool) -> Option<Duration> {
    let began = Instant::now();
    while !is_true() {
        if began.elapsed() > MINUTE {
            return None;
        }
        sleep(Duration::from_millis(1).max(began.elapsed() / 50)).await;
    }
    Some(began.elapsed())
}
