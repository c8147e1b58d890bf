//! Nodes that start, pause and leave: when they are ready, and what the others conclude.

use std::time::Duration;

use throng::{prelude::*, pubsub::Transport};
use throng_cluster::{
    Authority, Cluster, ClusterOptions, ClusterProcess, DownReason, NodeEvent, SimulatedNetwork,
};
use throng_runtime::{Raw, readiness};
use throng_test_support::{Log, Rng, eventually};
use tokio::{
    sync::mpsc,
    time::{Instant, sleep},
};

const fn milliseconds(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// Nodes that start without waiting for each other.
struct TestNetwork {
    network: SimulatedNetwork,
    authority: Authority,
    sender: mpsc::UnboundedSender<NodeEvent>,
    received: mpsc::UnboundedReceiver<NodeEvent>,
}

struct Member {
    node: Node,
    cluster: Cluster,
    process: Pid<ClusterProcess>,
}

impl TestNetwork {
    fn new(seed: u64) -> TestNetwork {
        let (sender, received) = mpsc::unbounded_channel();
        let authority = Authority::new(Duration::from_secs(365 * 24 * 3_600)).unwrap();
        TestNetwork { network: SimulatedNetwork::new(milliseconds(1), seed), authority, sender, received }
    }

    async fn start(&self, name: &str, seeds: &[&str]) -> Member {
        self.start_with(name, seeds, |_| {}).await
    }

    async fn start_with(
        &self,
        name: &str,
        seeds: &[&str],
        change: impl FnOnce(&mut ClusterOptions),
    ) -> Member {
        let node = Node::new(name);
        let seeds = seeds.iter().map(|seed| self.network.address(seed).to_string()).collect();
        let options = ClusterOptions::default().with(|options| options.seeds = seeds).with(change);
        let cluster = Cluster::simulated(&node, &self.network, &self.authority, options).unwrap();
        let sender = self.sender.clone();
        let subscriber: Pid<Raw<NodeEvent>> =
            node.spawn_receiver(async move |mut mailbox| while sender.send(mailbox.recv().await).is_ok() {});
        cluster.subscribe(subscriber);
        let process = node.start(&cluster).await.unwrap();
        Member { node, cluster, process }
    }

    /// Starts `node-0` and further nodes at once, and waits until all know each other.
    async fn form(&self, count: usize) -> Vec<Member> {
        let mut members = Vec::new();
        for number in 0..count {
            members.push(self.start(&format!("node-{number}"), &["node-0"]).await);
        }
        let is_formed = || members.iter().all(|member| member.cluster.nodes().len() == count - 1);
        eventually("all nodes know each other", is_formed).await;
        members
    }

    /// The nodes that any node has reported as down since the last call.
    fn downs(&mut self) -> Vec<(String, DownReason)> {
        let down = |event| match event {
            NodeEvent::Down { node, reason, .. } => Some((node, reason)),
            _ => None,
        };
        std::iter::from_fn(|| self.received.try_recv().ok()).filter_map(down).collect()
    }

    fn delay(&self, a: &str, b: &str, delay: Duration) {
        self.network.delay_one_way(a, b, delay);
        self.network.delay_one_way(b, a, delay);
    }
}

impl Member {
    fn is_ready(&self) -> bool {
        readiness::failing(&self.node).is_empty()
    }

    /// The virtual time until it is ready.
    async fn time_to_ready(&self) -> Duration {
        let began = Instant::now();
        eventually("the node is ready", || self.is_ready()).await;
        began.elapsed()
    }

    async fn pause(&self, time: Duration) {
        self.node.set_paused(true);
        sleep(time).await;
        self.node.set_paused(false);
    }
}

#[tokio::test(start_paused = true)]
async fn k9_a_hundred_short_pauses_expel_no_node() {
    let mut rng = Rng::new("k9_a_hundred_short_pauses_expel_no_node");
    let mut fixture = TestNetwork::new(rng.below(1_000));
    let members = fixture.form(3).await;
    for _ in 0..100 {
        rng.pick(&members).unwrap().pause(milliseconds(700)).await;
        sleep(milliseconds(rng.between(10, 800))).await;
    }
    sleep(milliseconds(5_000)).await;
    assert_eq!(fixture.downs(), []);
}

#[tokio::test(start_paused = true)]
async fn k9_slow_links_expel_no_node() {
    for (nodes, delay) in [(2, 220), (3, 220), (3, 400)] {
        let mut fixture = TestNetwork::new(delay);
        let members = fixture.form(nodes).await;
        for other in members.iter() {
            fixture.delay("node-0", other.node.name(), milliseconds(delay));
        }
        sleep(milliseconds(20_000)).await;
        assert_eq!(fixture.downs(), [], "{nodes} nodes, {delay} ms in each direction");
    }
}

/// A virtual machine with all nodes is suspended, while they suspect the node that stopped first.
#[tokio::test(start_paused = true)]
async fn k9_a_paused_node_declares_no_other_node_down() {
    let mut fixture = TestNetwork::new(1);
    let members = fixture.form(3).await;
    for _ in 0..10 {
        let later = async |member: &Member| {
            sleep(milliseconds(900)).await;
            member.pause(milliseconds(10_000)).await;
        };
        tokio::join!(members[0].pause(milliseconds(11_000)), later(&members[1]), later(&members[2]));
        sleep(milliseconds(1_130)).await;
    }
    assert_eq!(fixture.downs(), []);
}

#[tokio::test(start_paused = true)]
async fn k9_the_options_set_how_long_a_node_may_be_silent() {
    let mut fixture = TestNetwork::new(1);
    let patient = |options: &mut ClusterOptions| options.suspicion_timeout = milliseconds(10_000);
    let (a, b) =
        (fixture.start_with("a", &[], patient).await, fixture.start_with("b", &["a"], patient).await);
    a.cluster.wait_for("b").await;
    b.pause(milliseconds(9_000)).await;
    sleep(milliseconds(5_000)).await;
    assert_eq!(fixture.downs(), []);
    b.pause(milliseconds(11_000)).await;
    assert_eq!(fixture.downs(), [("b".to_owned(), DownReason::Failed)]);
}

#[tokio::test(start_paused = true)]
async fn fifty_nodes_that_start_at_once_form_one_stable_cluster() {
    let (mut fixture, began) = (TestNetwork::new(1), Instant::now());
    let members = fixture.form(50).await;
    println!("50 nodes formed a cluster in {:?} of virtual time", began.elapsed());
    for member in &members[..5] {
        member.pause(milliseconds(700)).await;
    }
    sleep(milliseconds(4_000)).await;
    assert_eq!(fixture.downs(), []);
    assert!(members.iter().all(Member::is_ready));
}

/// The nodes that got the goodbye first gossiped it as a failure.
#[tokio::test(start_paused = true)]
async fn all_nodes_report_that_a_node_has_left_however_late_its_goodbye_arrives() {
    for delay in [1, 50, 300, 900] {
        let mut fixture = TestNetwork::new(delay);
        let members = fixture.form(4).await;
        fixture.network.delay_one_way("node-0", "node-1", milliseconds(delay));
        members[0].node.stop(members[0].process, Exit::Shutdown, None).await.unwrap();
        sleep(milliseconds(5_000)).await;
        assert_eq!(fixture.downs(), vec![("node-0".to_owned(), DownReason::Left); 3], "{delay} ms");
    }
}

#[tokio::test(start_paused = true)]
async fn the_first_node_of_a_cluster_becomes_ready_and_says_why_its_seeds_do_not_answer() {
    let (log, _guard) = Log::capture();
    let fixture = TestNetwork::new(1);
    assert!(fixture.start("single", &[]).await.is_ready());
    assert!(fixture.start("first", &["first"]).await.time_to_ready().await < milliseconds(100));

    let absent = fixture.network.address("absent");
    let seeds = vec![format!(" {absent}\n"), String::new(), "nowhere:7400".to_owned()];
    let alone = fixture.start_with("alone", &[], |options| options.seeds = seeds).await;
    assert_eq!(readiness::failing(&alone.node), ["cluster"]);
    assert_eq!(alone.time_to_ready().await.as_secs(), 5);
    sleep(milliseconds(1_000)).await;
    let [warning] = &*log.lines_with("cannot connect to any cluster seed") else { panic!("{}", log.text()) };
    let errors = format!("{absent}: connection refused; nowhere:7400: host name not found");
    assert!(warning.contains(&errors), "{warning}");
}

#[tokio::test(start_paused = true)]
async fn a_node_is_not_ready_before_it_has_met_its_late_seed_and_the_nodes_behind_it() {
    for late in [100, 1_500, 4_000] {
        let fixture = TestNetwork::new(late);
        let _members = fixture.form(3).await;
        fixture.network.cut_one_way("new", "node-0");
        let new = fixture.start("new", &["node-0"]).await;
        sleep(milliseconds(late)).await;
        assert!(!new.is_ready());
        fixture.network.repair();
        fixture.delay("new", "node-2", milliseconds(50));
        assert!(new.time_to_ready().await < milliseconds(1_000));
        assert_eq!(new.cluster.nodes().len(), 3, "{late} ms");
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_is_ready_only_while_enough_nodes_are_up() {
    let fixture = TestNetwork::new(1);
    let a = fixture.start_with("a", &[], |options| options.nodes_min = 2).await;
    sleep(milliseconds(10_000)).await;
    assert!(!a.is_ready());
    let b = fixture.start("b", &["a"]).await;
    a.time_to_ready().await;
    b.node.stop(b.process, Exit::Shutdown, None).await.unwrap();
    eventually("the node is not ready", || !a.is_ready()).await;
}

#[tokio::test(start_paused = true)]
async fn a_slow_dns_lookup_delays_no_other_seed_and_is_awaited_for_the_only_seed() {
    let fixture = TestNetwork::new(1);
    let _a = fixture.start("a", &[]).await;
    fixture.network.add_host_name("slow:7400", "a", milliseconds(10_000));
    fixture.network.add_host_name("swift:7400", "a", milliseconds(10));
    let both = vec!["slow:7400".to_owned(), "swift:7400".to_owned()];
    let b = fixture.start_with("b", &[], |options| options.seeds = both).await;
    sleep(milliseconds(100)).await;
    assert_eq!(b.cluster.nodes().len(), 1);
    assert!(b.time_to_ready().await < milliseconds(1_100));

    let c = fixture.start_with("c", &[], |options| options.seeds = vec!["slow:7400".to_owned()]).await;
    assert_eq!(c.time_to_ready().await.as_secs(), 10);
    assert!(!c.cluster.nodes().is_empty());
}

#[tokio::test(start_paused = true)]
async fn members_that_cannot_reach_each_other_log_the_address_and_stay_up_for_the_others() {
    let (log, _guard) = Log::capture();
    let mut fixture = TestNetwork::new(1);
    let a = fixture.start("a", &[]).await;
    let wrong =
        |port: u16| move |options: &mut ClusterOptions| options.advertise = Some(format!("10.9.9.9:{port}"));
    // Also the addresses from which they connect lead nowhere.
    let _b = fixture.start_with("b", &["a"], wrong(1)).await;
    let _c = fixture.start_with("c", &["a"], wrong(2)).await;
    sleep(milliseconds(10_000)).await;
    let warnings = log.lines_with("is unreachable from this node");
    let is_logged = |error: &str| warnings.iter().any(|line| line.contains(error));
    assert!(
        is_logged("10.9.9.9:1: connection refused") && is_logged("10.9.9.9:2: connection"),
        "{}",
        log.text()
    );
    fixture.network.reset("a", "b");
    sleep(milliseconds(10_000)).await;
    assert_eq!((fixture.downs(), a.cluster.nodes().len()), (vec![], 2));
}

#[tokio::test(start_paused = true)]
async fn k9_the_crash_of_a_node_with_an_advertised_name_is_known_at_once() {
    let mut fixture = TestNetwork::new(1);
    let a = fixture.start("a", &[]).await;
    fixture.network.add_host_name("b.internal:7400", "b", milliseconds(1));
    let b =
        fixture.start_with("b", &["a"], |options| options.advertise = Some("b.internal:7400".into())).await;
    sleep(milliseconds(100)).await;
    assert_eq!(a.cluster.nodes()[0].address, fixture.network.address("b"));
    b.node.set_paused(true);
    fixture.network.crash("b");
    sleep(milliseconds(50)).await;
    assert_eq!(fixture.downs(), [("b".to_owned(), DownReason::Failed)]);
}

#[tokio::test(start_paused = true)]
async fn k5_the_messages_that_were_kept_for_a_failed_node_are_counted_when_they_are_dropped() {
    let (log, _guard) = Log::capture();
    let fixture = TestNetwork::new(1);
    let members = fixture.form(2).await;
    members[1].node.set_paused(true);
    fixture.network.crash("node-1");
    sleep(milliseconds(1_000)).await;
    for bytes in [10, 10, 1 << 20, 10] {
        members[0].cluster.broadcast(vec![0; bytes].into()).unwrap();
    }
    sleep(milliseconds(12_000)).await;
    let [warning] = &*log.lines_with("messages for a failed node") else { panic!("{}", log.text()) };
    assert!(warning.contains("dropped=4"), "{warning}");
}
