//! Groups of processes on several nodes.

use std::{
    collections::HashMap,
    sync::{
        Weak,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use throng::{
    prelude::*,
    pubsub::{OtherProcess, PresenceOptions, Receiver, Transport, TransportError},
};
use throng_cluster::{Cluster, ProcessGroups};
use throng_test::{SimulatedCluster, SimulatedNode};
use tokio::time::{Instant, sleep};

struct Printer;

impl GenServer for Printer {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Printer)
    }
}

#[server(remote = "printer")]
impl Printer {
    #[call]
    fn ink(&self) -> u64 {
        5
    }
}

async fn start(cluster: &mut SimulatedCluster, name: &str) -> (SimulatedNode, ProcessGroups) {
    let node = cluster.start(name).await;
    let groups = ProcessGroups::new(node.cluster(), &PubSub::over(node.cluster().clone()));
    node.start(&groups).await.unwrap();
    (node, groups)
}

fn sizes(groups: &[&ProcessGroups]) -> Vec<usize> {
    groups.iter().map(|groups| groups.members::<Printer>("office").len()).collect()
}

/// Waits until these are the numbers of members, and returns how long it took.
async fn wait_for(groups: &[&ProcessGroups], expected: &[usize]) -> Duration {
    let began = Instant::now();
    while sizes(groups) != expected {
        assert!(began.elapsed() < Duration::from_secs(60), "{:?} in place of {expected:?}", sizes(groups));
        sleep(Duration::from_millis(1)).await;
    }
    began.elapsed()
}

#[tokio::test(start_paused = true)]
async fn k18_a_member_is_seen_here_at_once_and_elsewhere_after_one_message() {
    let mut cluster = SimulatedCluster::new();
    let (a, on_a) = start(&mut cluster, "a").await;
    let (_b, on_b) = start(&mut cluster, "b").await;
    // The trackers know each other after their first heartbeats.
    sleep(Duration::from_secs(5)).await;

    let printer = a.start(Printer::child(())).await.unwrap();
    on_a.join("office", printer).unwrap();
    assert_eq!(sizes(&[&on_a]), [1]);
    assert!(wait_for(&[&on_b], &[1]).await < Duration::from_millis(10));
    assert_eq!(on_b.members::<Printer>("office")[0].ink().await.unwrap(), 5);

    a.exit(printer, Exit::Kill);
    assert!(wait_for(&[&on_a, &on_b], &[0, 0]).await < Duration::from_millis(100));
}

#[tokio::test(start_paused = true)]
async fn k18_the_sides_of_a_partition_have_their_own_members_and_agree_after_it() {
    let mut cluster = SimulatedCluster::new();
    let (a, on_a) = start(&mut cluster, "a").await;
    let (b, on_b) = start(&mut cluster, "b").await;
    let (_c, on_c) = start(&mut cluster, "c").await;
    on_a.join("office", a.start(Printer::child(())).await.unwrap()).unwrap();
    on_b.join("office", b.start(Printer::child(())).await.unwrap()).unwrap();
    let all = [&on_a, &on_b, &on_c];
    wait_for(&all, &[2, 2, 2]).await;

    cluster.partition(&["a"]);
    // A node that is cut off from all others has twice the suspicion timeout.
    assert!(wait_for(&all, &[1, 1, 1]).await < Duration::from_secs(5));
    on_a.join("office", a.start(Printer::child(())).await.unwrap()).unwrap();
    on_b.join("office", b.start(Printer::child(())).await.unwrap()).unwrap();
    sleep(Duration::from_secs(1)).await;
    assert_eq!(sizes(&all), [2, 2, 2]);

    cluster.repair().await;
    assert!(wait_for(&all, &[4, 4, 4]).await < Duration::from_secs(5));
}

/// Loses the first change of presences, and delivers everything else.
struct Lossy {
    cluster: Cluster,
    has_lost: AtomicBool,
}

impl Lossy {
    fn loses(&self, message: &[u8]) -> bool {
        let is_change = String::from_utf8_lossy(message).contains(r#""delta":["#);
        is_change && !self.has_lost.swap(true, Ordering::Relaxed)
    }
}

impl Transport for Lossy {
    fn node(&self) -> &str {
        self.cluster.node()
    }

    fn broadcast(&self, message: Bytes) -> Result<(), TransportError> {
        if self.loses(&message) { Ok(()) } else { self.cluster.broadcast(message) }
    }

    fn send(&self, node: &str, message: Bytes) -> Result<(), TransportError> {
        self.cluster.send(node, message)
    }

    fn attach(&self, receiver: Weak<dyn Receiver>) {
        self.cluster.attach(receiver);
    }
}

/// Whether a presence is known on the other node a minute after the message about it was lost.
async fn is_known_after_a_loss(options: PresenceOptions) -> bool {
    let mut cluster = SimulatedCluster::new();
    let (a, b) = (cluster.start("a").await, cluster.start("b").await);
    let lossy = Lossy { cluster: a.cluster().clone(), has_lost: AtomicBool::new(false) };
    let on_a = Presence::with_options("office", &PubSub::over(lossy), options.clone());
    let on_b = Presence::with_options("office", &PubSub::over(b.cluster().clone()), options);
    a.start(&on_a).await.unwrap();
    b.start(&on_b).await.unwrap();
    // The trackers know each other after their first heartbeats.
    sleep(Duration::from_secs(5)).await;

    let printer = a.start(Printer::child(())).await.unwrap();
    on_a.track(&OtherProcess::new(&a, printer), "room", "printer", HashMap::<String, String>::new()).unwrap();
    sleep(Duration::from_secs(1)).await;
    assert!(on_b.list("room").is_empty(), "the message was not lost");
    sleep(Duration::from_secs(60)).await;
    !on_b.list("room").is_empty()
}

#[tokio::test(start_paused = true)]
async fn k18_a_lost_change_is_repaired_because_nodes_compare_their_clocks() {
    let options = PresenceOptions::default().with(|options| options.sends_at_once = true);
    assert!(is_known_after_a_loss(options.clone()).await);
    // Nothing else repairs it.
    let without_comparisons = options.with(|options| options.clock_sample_periods = u32::MAX);
    assert!(!is_known_after_a_loss(without_comparisons).await);
}
