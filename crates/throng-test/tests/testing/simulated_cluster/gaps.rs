//! A client that returns to a node of a cluster gets all broadcasts that it missed, or is told of a gap.

use std::time::Duration;

use serde_json::json;
use throng::pubsub::{History, HistoryOptions, PubSub, Since};
use throng_cluster::ClusterOptions;
use throng_test::SimulatedCluster;
use tokio::time::sleep;

const ROOM: &str = "room:1";
/// Longer than the detection of a failure or of a loss takes, in virtual time.
const SETTLED: Duration = Duration::from_secs(30);

struct Chat {
    pubsub: PubSub,
    history: History,
}

impl Chat {
    async fn start(cluster: &mut SimulatedCluster, name: &str) -> Chat {
        let node = cluster.start(name).await;
        let options = HistoryOptions::default().with(|options| options.bytes_max = usize::MAX);
        let history = History::builder().topics("room:*", options).bytes_max(usize::MAX).build();
        let pubsub = PubSub::over(node.cluster().clone()).with_history(&history);
        node.start(&history).await.unwrap();
        Chat { pubsub, history }
    }

    fn say(&self) {
        self.pubsub.broadcast(ROOM, "said", json!({})).unwrap();
    }

    fn position(&self) -> Since {
        Since::Position(self.history.read(ROOM, Since::Start).position)
    }

    /// The number of messages that a returning client gets, or `None` if it is told of a gap.
    fn recovered(&self, since: Since) -> Option<usize> {
        let missed = self.history.read(ROOM, since);
        (!missed.gap).then_some(missed.messages.len())
    }
}

async fn two_nodes() -> (SimulatedCluster, Chat, Chat) {
    let mut cluster = SimulatedCluster::new();
    let (a, b) = (Chat::start(&mut cluster, "a").await, Chat::start(&mut cluster, "b").await);
    sleep(SETTLED).await;
    (cluster, a, b)
}

#[tokio::test(start_paused = true)]
async fn c18_6_a_partition_of_any_length_hides_no_broadcast() {
    for milliseconds in [10, 300, 1_500, 5_000, 120_000] {
        let (cluster, a, b) = two_nodes().await;
        let before = a.position();
        cluster.cut("a", "b");
        b.say();
        sleep(Duration::from_millis(milliseconds)).await;
        let during = a.position();
        b.say();
        cluster.repair().await;
        sleep(SETTLED).await;
        assert!(matches!(a.recovered(before), None | Some(2)), "{milliseconds} ms");
        assert!(matches!(a.recovered(during), None | Some(1 | 2)), "{milliseconds} ms");
        let after = a.position();
        b.say();
        sleep(SETTLED).await;
        assert_eq!(a.recovered(after), Some(1), "{milliseconds} ms");
    }
}

#[tokio::test(start_paused = true)]
async fn c18_6_a_lost_link_is_a_gap_only_if_it_has_lost_a_broadcast() {
    let (cluster, a, b) = two_nodes().await;
    let since = a.position();
    b.say();
    // Shortly before the nodes dial again, so that neither suspects the other.
    sleep(SETTLED + Duration::from_millis(900)).await;
    cluster.reset("a", "b");
    sleep(SETTLED).await;
    assert_eq!(a.recovered(since), Some(1));

    cluster.delay("a", "b", Duration::from_millis(20));
    b.say();
    sleep(Duration::from_millis(10)).await;
    cluster.reset("a", "b");
    sleep(SETTLED).await;
    assert_eq!(a.recovered(since), None);
}

#[tokio::test(start_paused = true)]
async fn c18_6_a_broadcast_that_finds_the_send_queue_full_is_a_gap() {
    let (_cluster, a, b) = two_nodes().await;
    let since = a.position();
    // Bytes fill the queue, in ever smaller pieces. They are not recorded, so their loss is no gap.
    let mut bytes = 1 << 20;
    let mut count = ClusterOptions::default().queue_bytes_max / bytes;
    while bytes > 0 {
        let filler = throng::pubsub::Payload::bytes(vec![0; bytes]);
        (0..count).for_each(|_| b.pubsub.broadcast("other", "filler", filler.clone()).unwrap());
        (bytes, count) = (bytes / 2, 3);
    }
    b.say();
    sleep(SETTLED).await;
    assert_eq!(a.recovered(since), None);
}

#[tokio::test(start_paused = true)]
async fn c18_6_a_node_that_was_not_yet_connected_reports_a_gap_and_the_others_do_not() {
    let (mut cluster, a, b) = two_nodes().await;
    cluster.cut("c", "a");
    cluster.cut("c", "b");
    let c = Chat::start(&mut cluster, "c").await;
    let (on_a, on_c) = (a.position(), c.position());
    b.say();
    cluster.repair().await;
    assert_eq!(c.recovered(on_c), None);
    sleep(SETTLED).await;
    assert_eq!(a.recovered(on_a), Some(1));
}

#[tokio::test(start_paused = true)]
async fn c18_6_the_crash_of_another_node_is_a_gap() {
    let (mut cluster, a, b) = two_nodes().await;
    let since = a.position();
    b.say();
    cluster.crash("b").await;
    sleep(SETTLED).await;
    assert_eq!(a.recovered(since), None);
}

#[tokio::test(start_paused = true)]
async fn c18_6_the_orderly_stop_of_another_node_is_no_gap() {
    let (cluster, a, b) = two_nodes().await;
    let since = a.position();
    b.say();
    cluster.stop("b", &[]).await;
    sleep(SETTLED).await;
    assert_eq!(a.recovered(since), Some(1));
}
