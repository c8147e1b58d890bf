//! §18.6: a node that has missed broadcasts of other nodes reports a gap, and one that has not reports none.

use std::{
    sync::{
        Arc, Mutex, Weak,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::Duration,
};

use bytes::Bytes;
use serde_json::json;
use throng_pubsub::{
    Broadcast, History, HistoryOptions, HistoryStore, MemoryTransport, Network, OtherProcess, PubSub,
    Receiver, Since, StoreError, Transport, TransportError,
};
use throng_runtime::Node;
use tokio::{sync::mpsc, time::sleep};

const ROOM: &str = "room:1";
/// Two checks of the keeper, in virtual time.
const TWO_CHECKS: Duration = Duration::from_millis(4_100);

/// A transport that can drop what it sends without telling anyone, and lets the test report to its receiver.
#[derive(Clone)]
struct Lossy {
    inner: MemoryTransport,
    is_dropping: Arc<AtomicBool>,
    receiver: Arc<Mutex<Option<Weak<dyn Receiver>>>>,
}

impl Transport for Lossy {
    fn node(&self) -> &str {
        self.inner.node()
    }

    fn broadcast(&self, message: Bytes) -> Result<(), TransportError> {
        if self.is_dropping.load(Ordering::SeqCst) { Ok(()) } else { self.inner.broadcast(message) }
    }

    fn send(&self, node: &str, message: Bytes) -> Result<(), TransportError> {
        self.inner.send(node, message)
    }

    fn attach(&self, receiver: Weak<dyn Receiver>) {
        *self.receiver.lock().unwrap() = Some(receiver.clone());
        self.inner.attach(receiver);
    }
}

#[derive(Clone, Default)]
struct Store(Arc<Mutex<Option<Vec<u8>>>>);

impl HistoryStore for Store {
    fn save(&self, snapshot: &[u8]) -> Result<(), StoreError> {
        *self.0.lock().unwrap() = Some(snapshot.to_vec());
        Ok(())
    }

    fn take(&self) -> Result<Option<Vec<u8>>, StoreError> {
        Ok(self.0.lock().unwrap().take())
    }
}

struct Peer {
    pubsub: PubSub,
    history: History,
    transport: Lossy,
}

impl Peer {
    fn join(network: &Network, name: &str) -> Peer {
        let transport =
            Lossy { inner: network.join(name), is_dropping: Arc::default(), receiver: Arc::default() };
        let history = history(&Store::default());
        Peer { pubsub: PubSub::over(transport.clone()).with_history(&history), history, transport }
    }

    fn say(&self) {
        self.pubsub.broadcast(ROOM, "said", json!({})).unwrap();
    }

    fn say_unheard(&self) {
        self.transport.is_dropping.store(true, Ordering::SeqCst);
        self.say();
        self.transport.is_dropping.store(false, Ordering::SeqCst);
    }

    fn position(&self, topic: &str) -> Since {
        Since::Position(self.history.read(topic, Since::Start).position)
    }

    fn has_gap(&self, since: Since) -> bool {
        self.history.read(ROOM, since).gap
    }

    fn receiver(&self) -> Arc<dyn Receiver> {
        self.transport.receiver.lock().unwrap().as_ref().unwrap().upgrade().unwrap()
    }
}

fn history(store: &Store) -> History {
    History::builder().topics("room:*", HistoryOptions::default()).store(store.clone()).build()
}

fn two_peers() -> (Peer, Peer) {
    let network = Network::new();
    (Peer::join(&network, "a"), Peer::join(&network, "b"))
}

#[test]
fn c18_6_a_restart_is_a_gap_unless_the_node_runs_alone_before_and_after() {
    for (was_shared, is_shared) in [(false, false), (true, true), (true, false), (false, true)] {
        let store = Store::default();
        let start = |is_shared| {
            let pubsub = if is_shared { PubSub::over(Network::new().join("a")) } else { PubSub::new() };
            let history = history(&store);
            let pubsub = pubsub.with_history(&history);
            history.load().unwrap();
            (pubsub, history)
        };
        let (pubsub, before) = start(was_shared);
        let since = Since::Position(before.read(ROOM, Since::Start).position);
        pubsub.broadcast(ROOM, "said", json!({})).unwrap();
        before.save().unwrap();
        let missed = start(is_shared).1.read(ROOM, since);
        assert_eq!((missed.gap, missed.messages.len()), (was_shared || is_shared, 1));
    }
}

#[test]
fn c18_6_the_next_broadcast_reveals_a_loss_and_other_topics_have_no_gap() {
    let (a, b) = two_peers();
    b.say();
    let (before, elsewhere) = (a.position(ROOM), a.position("room:2"));
    b.say_unheard();
    b.say();
    let missed = a.history.read(ROOM, before);
    assert_eq!((missed.gap, missed.messages.len()), (true, 2));
    assert!(!a.history.read("room:2", elsewhere).gap);
    b.say();
    assert!(!a.has_gap(Since::Position(missed.position)), "a loss is reported once");
}

#[tokio::test(start_paused = true)]
async fn c18_6_a_loss_that_no_broadcast_follows_is_found_by_the_keeper() {
    let ((a, b), node) = (two_peers(), Node::new("a"));
    node.start(&a.history).await.unwrap();
    let since = a.position(ROOM);
    b.say();
    sleep(TWO_CHECKS).await;
    assert!(!a.has_gap(since));
    b.say_unheard();
    sleep(TWO_CHECKS).await;
    assert!(a.has_gap(since));
}

#[test]
fn c18_6_a_new_connection_is_a_gap_only_if_the_node_had_broadcast_without_it() {
    let (a, b) = two_peers();
    let since = a.position(ROOM);
    b.say();
    a.receiver().node_connected("b");
    assert!(!a.has_gap(since));
    b.say_unheard();
    a.receiver().node_connected("b");
    assert!(a.has_gap(since));
}

#[tokio::test(start_paused = true)]
async fn c18_6_a_connection_with_a_node_that_does_not_count_is_a_gap() {
    let ((a, _), node) = (two_peers(), Node::new("a"));
    node.start(&a.history).await.unwrap();
    let before = a.position(ROOM);
    a.receiver().node_connected("released");
    assert!(a.has_gap(before), "while the answer is awaited");
    let meanwhile = a.position(ROOM);
    sleep(TWO_CHECKS).await;
    assert!(a.has_gap(meanwhile));
    assert!(!a.has_gap(a.position(ROOM)));
}

#[test]
fn c18_6_a_failed_node_and_a_loss_that_the_transport_reports_are_gaps() {
    let (a, _) = two_peers();
    let since = a.position(ROOM);
    a.receiver().node_failed("b");
    assert!(a.has_gap(since));
    let since = a.position(ROOM);
    a.receiver().messages_lost();
    assert!(a.has_gap(since));
}

#[test]
fn c18_6_concurrent_broadcasts_are_no_gap() {
    let (a, b) = two_peers();
    let epoch = || a.history.read(ROOM, Since::Start).position.epoch;
    let before = epoch();
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| (0..2_000).for_each(|_| b.say()));
        }
        (0..200).for_each(|_| b.receiver().node_connected("a"));
    });
    assert_eq!(epoch(), before);
}

#[tokio::test(start_paused = true)]
async fn c18_6_a_subscriber_is_told_once_and_its_later_positions_do_not_hide_the_gap() {
    let ((a, b), node) = (two_peers(), Node::new("a"));
    node.start(&a.history).await.unwrap();
    let owner = OtherProcess::new(&node, node.spawn(async |_| std::future::pending::<()>().await));
    let subscribe = || {
        let (events, received) = mpsc::unbounded_channel();
        let gaps = events.clone();
        let deliver = move |said: &Broadcast| events.send(said.position()).unwrap();
        let (subscription, missed) = a.pubsub.subscribe_since(&owner, ROOM, None, deliver);
        a.pubsub.on_gap(&owner, ROOM, &missed.unwrap(), move || gaps.send(None).unwrap());
        (subscription, received)
    };
    let (_early, mut early) = subscribe();
    b.say_unheard();
    b.say();
    let (_late, mut late) = subscribe();
    assert!(a.has_gap(Since::Position(early.try_recv().unwrap().unwrap())));
    sleep(TWO_CHECKS).await;
    assert_eq!(early.try_recv(), Ok(None));
    b.say();
    assert!(a.has_gap(Since::Position(early.try_recv().unwrap().unwrap())));
    assert!(!a.has_gap(Since::Position(late.try_recv().unwrap().unwrap())));
    a.receiver().messages_lost();
    sleep(TWO_CHECKS).await;
    assert_eq!((early.try_recv().ok(), late.try_recv()), (None, Ok(None)));
}
