//! Nodes that keep only the presence topics that they use, on the transport in memory.

use serde_json::{Value, json};
use throng_pubsub::{LoadError, Network, OtherProcess, Presence, PresenceDiff, PubSub, Tracker};
use throng_runtime::{Ctx, Exit, GenServer, Handled, Handler, Init, Node, Pid};
use tokio::{
    sync::{mpsc, oneshot},
    time::{Instant, sleep},
};

use super::app::{SECOND, options, user};

/// Ann is in the room, on the node `a`.
struct Fixture {
    node: Node,
    network: Network,
    user: OtherProcess,
    a: Presence,
    b: Presence,
    tracker_of_b: Pid<Tracker>,
}

async fn fixture() -> Fixture {
    let node = Node::new("test");
    let network = Network::new();
    let [a, b] = ["a", "b"]
        .map(|name| Presence::with_options("users", &PubSub::over(network.join(name)), options(false)));
    node.start(&a).await.unwrap();
    let tracker_of_b = node.start(&b).await.unwrap();
    let user = user(&node);
    a.track(&user, "room", "ann", json!({})).unwrap();
    sleep(5 * SECOND).await;
    assert_eq!(b.count("room"), 0);
    Fixture { node, network, user, a, b, tracker_of_b }
}

struct Watcher(mpsc::UnboundedSender<usize>);

impl GenServer for Watcher {
    type Args = (Presence, mpsc::UnboundedSender<usize>);

    async fn init((presence, counts): Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        presence.watch(ctx, "room");
        Ok(Watcher(counts))
    }
}

impl Handler<PresenceDiff> for Watcher {
    async fn handle(&mut self, diff: PresenceDiff, _: &mut Ctx<Self>) -> Handled<PresenceDiff> {
        Ok(self.0.send(diff.presences().len())?)
    }
}

#[tokio::test(start_paused = true)]
async fn k37_any_node_lists_a_topic_and_drops_it_when_it_is_unused() {
    let Fixture { a, b, .. } = &fixture().await;
    for _ in 0..2 {
        let began = Instant::now();
        assert_eq!(b.load("room").await.unwrap(), a.list("room"));
        assert!(began.elapsed() < SECOND / 10);
        sleep(31 * SECOND).await;
        assert_eq!((a.count("room"), b.count("room")), (1, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn k37_the_first_client_of_a_node_gets_the_whole_state_and_the_later_diffs() {
    let Fixture { a, b, user, .. } = &fixture().await;
    let (send_diff, mut diffs) = mpsc::unbounded_channel::<Value>();
    let subscription =
        b.pubsub().subscribe_with(user, "room", move |diff| drop(send_diff.send(diff.parse().unwrap())));
    b.track(user, "room", "bob", json!({})).unwrap();
    let (send_state, state) = oneshot::channel::<Value>();
    b.send_state_to(&subscription, |state| drop(send_state.send(state.parse().unwrap())));
    assert_eq!(state.await.unwrap().as_object().unwrap().keys().collect::<Vec<_>>(), ["ann", "bob"]);

    b.untrack(user, "room", "bob");
    sleep(60 * SECOND).await;
    assert_eq!(b.count("room"), 1, "the subscriber keeps the topic");
    a.untrack(user, "room", "ann");
    while diffs.recv().await.unwrap()["leaves"].get("ann").is_none() {}
}

#[tokio::test(start_paused = true)]
async fn k37_a_watcher_keeps_its_topic() {
    let Fixture { node, b, .. } = &fixture().await;
    let (sender, mut counts) = mpsc::unbounded_channel();
    node.start(Watcher::child((b.clone(), sender))).await.unwrap();
    sleep(60 * SECOND).await;
    assert_eq!((counts.try_recv(), b.count("room")), (Ok(1), 1));
}

#[tokio::test(start_paused = true)]
async fn k37_the_topic_of_a_subscriber_is_kept_from_its_next_join() {
    let Fixture { a, b, user, .. } = &fixture().await;
    let _subscription = b.pubsub().subscribe_with(user, "room", |_| ());
    a.track(user, "room", "amy", json!({})).unwrap();
    sleep(2 * SECOND).await;
    assert_eq!(b.count("room"), 2);
}

#[tokio::test(start_paused = true)]
async fn k37_more_topics_than_fit_into_a_request_are_loaded() {
    let Fixture { a, b, user, .. } = &fixture().await;
    let topics: Vec<_> = (0..600).map(|number| number.to_string()).collect();
    for presence in [a, b] {
        for topic in &topics {
            presence.track(user, &**topic, presence.pubsub().node_name(), json!({})).unwrap();
        }
        sleep(2 * SECOND).await;
    }
    assert!(topics.iter().all(|topic| a.count(topic) == 2 && b.count(topic) == 2));
}

#[tokio::test(start_paused = true)]
async fn k37_a_silent_node_delays_one_load_and_its_presences_follow() {
    let Fixture { network, b, .. } = &fixture().await;
    network.split(&["a"], &["b"]);
    let began = Instant::now();
    for topic in ["room", "hall", "yard"] {
        let error = b.load(topic).await.unwrap_err();
        assert_eq!(error.to_string(), "timed out waiting for the presences of a");
    }
    assert!(began.elapsed() <= 3 * SECOND);
    network.heal();
    sleep(2 * SECOND).await;
    assert_eq!(b.count("room"), 1);
}

#[tokio::test(start_paused = true)]
async fn k37_a_load_ends_with_its_tracker_and_the_next_tracker_completes_it() {
    let Fixture { node, b, tracker_of_b, .. } = &fixture().await;
    let (listed, _) = tokio::join!(b.load("room"), async { node.exit(*tracker_of_b, Exit::Kill) });
    assert!(matches!(listed, Err(LoadError::NoTracker)));
    node.start(b).await.unwrap();
    assert_eq!(b.load("room").await.unwrap().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn k37_a_node_that_has_shut_down_fails_no_load() {
    let mut cluster = throng_test::SimulatedCluster::new();
    let mut presences = Vec::new();
    for name in ["a", "b"] {
        let node = cluster.start(name).await;
        let presence = Presence::with_options("users", &PubSub::over(node.cluster().clone()), options(false));
        presences.push((node.start(&presence).await.unwrap(), presence));
    }
    sleep(5 * SECOND).await;
    cluster.stop("a", &[presences[0].0.into()]).await;
    assert!(presences[1].1.load("room").await.unwrap().is_empty());
}
