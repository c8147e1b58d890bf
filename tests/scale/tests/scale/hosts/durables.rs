//! Hosts send heartbeats while nothing changes, and repair what they have missed.

use std::collections::{BTreeMap, BTreeSet};

use rand::{RngExt, SeedableRng, rngs::SmallRng};
use throng_durable::{Durable, DurableCtx, MemoryBackend, Persist, Store};
use throng_macros::server;
use throng_runtime::{Ctx, Exit, GenServer, Init, ProcessId};
use throng_scale::{node_name, wait_until};
use throng_test::{SimulatedCluster, SimulatedNode};
use tokio::time::sleep;

use super::{SECOND, bytes_per_second, port_frames};

/// The size of a heartbeat without a list, as a message of a port.
const HEARTBEAT_BYTES: usize = 46;
const LINK_BYTES_MAX: usize = 60;
const KEYS: usize = 100;

struct Counter(u64);

impl GenServer for Counter {
    type Args = usize;

    async fn init(_: usize, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Counter(ctx.load().await?))
    }
}

impl Persist for Counter {
    type State = u64;

    fn state(&self) -> &u64 {
        &self.0
    }
}

#[server(durable = "counter", crate = throng_runtime)]
impl Counter {
    #[call]
    fn increment(&mut self) -> u64 {
        self.0 += 1;
        self.0
    }
}

/// Nodes with several `Durable`s. The tests use the first of them.
pub(crate) struct Nodes {
    pub(crate) cluster: SimulatedCluster,
    data: MemoryBackend,
    durables: usize,
    hosts: BTreeMap<usize, Host>,
}

struct Host {
    node: SimulatedNode,
    counters: Durable<Counter>,
    processes: Vec<ProcessId>,
}

impl Nodes {
    pub(crate) async fn start(count: usize, durables: usize) -> Nodes {
        let cluster = SimulatedCluster::new();
        let mut nodes = Nodes { cluster, data: MemoryBackend::new(), durables, hosts: BTreeMap::new() };
        for number in 0..count {
            nodes.join(number).await;
        }
        sleep(4 * SECOND).await;
        nodes
    }

    pub(crate) async fn join(&mut self, number: usize) {
        let node = self.cluster.start(&node_name(number)).await;
        self.start_host(number, node).await;
    }

    async fn start_host(&mut self, number: usize, node: SimulatedNode) {
        let store = Store::new(&node, self.data.clone());
        let mut durables = Vec::new();
        let mut processes = Vec::new();
        for index in 0..self.durables {
            let durable =
                Durable::<Counter>::new(&format!("counters-{index}"), &store).distributed(node.cluster());
            processes.push(node.start(&durable).await.unwrap().into());
            durables.push(durable);
        }
        self.hosts.insert(number, Host { node, counters: durables.remove(0), processes });
    }

    /// The nodes that own keys, as one node sees them.
    pub(crate) fn owners(&self, number: usize) -> BTreeSet<String> {
        (0..KEYS).filter_map(|key| self.hosts[&number].counters.node_of(&key)).collect()
    }

    async fn call_all_keys(&self, from: usize) {
        for key in 0..KEYS {
            self.hosts[&from].counters.via(key).increment().timeout(3 * SECOND).await.unwrap();
        }
    }

    async fn bytes_per_link(&self) -> usize {
        let nodes = self.cluster.nodes().count();
        bytes_per_second(&self.cluster, |_| true).await / (self.hosts.len() * (nodes - 1))
    }

    /// The frames besides heartbeats that a change causes.
    async fn cost_of(&mut self, change: impl AsyncFnOnce(&mut Nodes)) -> usize {
        let before = self.cluster.frames().len();
        change(self).await;
        sleep(8 * SECOND).await;
        port_frames(&self.cluster, before).filter(|frame| frame.bytes != HEARTBEAT_BYTES).count()
    }
}

#[tokio::test(start_paused = true)]
async fn k32_an_idle_link_carries_one_heartbeat_for_any_number_of_nodes_and_durables() {
    for (count, durables) in [(3, 1), (3, 10), (12, 3)] {
        let mut nodes = Nodes::start(count, durables).await;
        nodes.cluster.start("without-hosts").await;
        sleep(4 * SECOND).await;
        let bytes = nodes.bytes_per_link().await;
        println!("{count} nodes, {durables} Durables: {bytes} bytes/s on a link");
        assert!(bytes <= LINK_BYTES_MAX);
    }
}

#[tokio::test(start_paused = true)]
async fn k33_a_host_that_joins_stops_or_crashes_costs_each_host_with_processes_a_few_frames() {
    for count in [6, 24] {
        let mut nodes = Nodes::start(count, 1).await;
        nodes.call_all_keys(0).await;
        let join = nodes.cost_of(async |nodes| nodes.join(count).await).await;
        let processes = nodes.hosts[&1].processes.clone();
        let stop = nodes.cost_of(async |nodes| nodes.cluster.stop(&node_name(1), &processes).await).await;
        let crash = nodes.cost_of(async |nodes| nodes.cluster.crash(&node_name(2)).await).await;
        println!("{count} nodes: {join} frames for a join, {stop} for a stop, {crash} for a crash");
        assert!(join.max(stop).max(crash) <= 20 * count);
    }
}

#[tokio::test(start_paused = true)]
async fn k32_an_idle_link_that_is_cut_in_one_direction_is_bypassed_from_both_ends() {
    let nodes = Nodes::start(4, 1).await;
    nodes.cluster.cut_one_way(&node_name(0), &node_name(1));
    tokio::join!(nodes.call_all_keys(0), nodes.call_all_keys(1));
}

#[tokio::test(start_paused = true)]
async fn k32_hosts_find_the_only_relay_to_a_node_that_they_have_never_reached() {
    let mut nodes = Nodes::start(4, 1).await;
    for number in 0..3 {
        nodes.cluster.cut(&node_name(number), &node_name(4));
    }
    nodes.join(4).await;
    wait_until("all hosts see all owners", || (0..5).all(|number| nodes.owners(number).len() == 5)).await;
    tokio::join!(nodes.call_all_keys(0), nodes.call_all_keys(4));
}

/// The other `Durable` of the node keeps its heartbeats steady.
#[tokio::test(start_paused = true)]
async fn k32_a_drain_and_an_end_are_noticed_although_their_announcements_were_lost() {
    for is_killed in [false, true] {
        let nodes = Nodes::start(3, 2).await;
        let Host { node, counters, processes } = &nodes.hosts[&0];
        nodes.cluster.cut(&node_name(0), &node_name(1));
        if is_killed {
            node.exit(processes[0], Exit::Kill);
        } else {
            counters.drain().await;
        }
        sleep(SECOND / 50).await;
        nodes.cluster.reset(&node_name(0), &node_name(1));
        nodes.cluster.repair().await;
        sleep(SECOND / 50).await;
        assert_eq!(nodes.owners(1).len(), 3, "the announcement was not lost");
        sleep(2 * SECOND).await;
        assert_eq!(nodes.owners(1).len(), 2);
    }
}

#[tokio::test(start_paused = true)]
async fn k32_after_random_faults_the_hosts_agree_and_fall_silent() {
    let seeds = std::env::var("THRONG_SEEDS").map_or(6, |seeds| seeds.parse().unwrap());
    for seed in 0..seeds {
        let mut random = SmallRng::seed_from_u64(seed);
        let mut nodes = Nodes::start(5, 2).await;
        nodes.call_all_keys(0).await;
        let all = Vec::from_iter((0..5).map(node_name));
        let mut ended = BTreeSet::new();
        for _ in 0..15 {
            let number = random.random_range(1..5);
            let name = &all[number];
            let other = &all[(number + random.random_range(1..5)) % 5];
            let time = SECOND * random.random_range(0..40_u32).pow(2) / 400;
            match random.random_range(0..7) {
                0 => nodes.cluster.cut(name, other),
                1 => nodes.cluster.cut_one_way(name, other),
                2 => nodes.cluster.reset(name, other),
                3 => nodes.cluster.pause(name),
                4 => nodes.cluster.repair().await,
                5 => {
                    let Host { node, processes, .. } = &nodes.hosts[&number];
                    node.exit(processes[0], Exit::Kill);
                    ended.insert(number);
                }
                _ => {
                    nodes.cluster.crash(name).await;
                    let node = nodes.cluster.start_with_seeds(name, &all).await;
                    nodes.start_host(number, node).await;
                    ended.remove(&number);
                }
            }
            sleep(time).await;
            nodes.cluster.resume(name);
        }
        nodes.cluster.repair().await;
        sleep(10 * SECOND).await;
        let running = || (0..5).filter(|number| !ended.contains(number));
        for number in running() {
            assert_eq!(nodes.owners(number), running().map(node_name).collect(), "seed {seed}");
        }
        assert!(nodes.bytes_per_link().await <= LINK_BYTES_MAX, "seed {seed}");
    }
}
