//! Simulated nodes with routed topics, and subscribers that keep what they receive.

use std::{
    future::pending,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use parking_lot::Mutex;
use serde_json::{Value, json};
use throng_pubsub::{History, HistoryOptions, OtherProcess, PubSub, Since, Subscription};
use throng_test::{SimulatedCluster, SimulatedNode};
use tokio::time::sleep;

pub(crate) const ROOM: &str = "room:1";
/// Longer than the detection of a failure or of a loss, and than an unused topic stays wanted.
pub(crate) const SETTLED: Duration = Duration::from_secs(30);
/// Longer than a delivery takes.
pub(crate) const DELIVERED: Duration = Duration::from_millis(500);
pub(crate) const HISTORY_AGE: Duration = Duration::from_secs(100);

#[derive(Clone)]
pub(crate) struct Chat {
    pub(crate) node: SimulatedNode,
    pub(crate) pubsub: PubSub,
    pub(crate) history: History,
    arrived: Arc<AtomicUsize>,
}

pub(crate) struct Reader {
    numbers: Arc<Mutex<Vec<u64>>>,
    has_gap: Arc<AtomicBool>,
    pub(crate) subscription: Subscription,
}

impl Chat {
    pub(crate) async fn start(cluster: &mut SimulatedCluster, name: &str) -> Chat {
        Chat::on(cluster.start(name).await, PubSub::with_routing).await
    }

    pub(crate) async fn on(node: SimulatedNode, configure: fn(PubSub) -> PubSub) -> Chat {
        let age = |age| HistoryOptions::default().with(|options| options.age_max = age);
        let history = History::builder().topics("room:*", age(HISTORY_AGE));
        let history = history.topics("brief:*", age(Duration::from_secs(1))).build();
        let pubsub = configure(PubSub::over(node.cluster().clone()).with_history(&history));
        node.start(&history).await.unwrap();
        let arrived = Arc::new(AtomicUsize::new(0));
        let counter = arrived.clone();
        pubsub.observe(move |_, _| _ = counter.fetch_add(1, Relaxed));
        Chat { node, pubsub, history, arrived }
    }

    pub(crate) fn say(&self, topic: &str, number: u64) {
        self.pubsub.broadcast(topic, "said", json!({ "number": number })).unwrap();
    }

    pub(crate) async fn join(&self, topic: &str) -> Reader {
        self.pubsub.confirm_subscriptions(topic).await.unwrap();
        self.subscribe(topic)
    }

    pub(crate) fn owner(&self) -> OtherProcess {
        OtherProcess::new(&self.node, self.node.spawn(async |_| pending::<()>().await))
    }

    pub(crate) fn subscribe(&self, topic: &str) -> Reader {
        let owner = self.owner();
        let numbers = Arc::new(Mutex::new(Vec::new()));
        let received = numbers.clone();
        let (subscription, missed) = self.pubsub.subscribe_since(&owner, topic, None, move |said| {
            received.lock().extend(said.payload().parse::<Value>().unwrap()["number"].as_u64());
        });
        let has_gap = Arc::new(AtomicBool::new(false));
        if let Some(missed) = &missed {
            let has_gap = has_gap.clone();
            self.pubsub.on_gap(&owner, topic, missed, move || has_gap.store(true, Relaxed));
        }
        Reader { numbers, has_gap, subscription }
    }

    /// The broadcasts that have reached this node since the last call.
    pub(crate) fn take_arrived(&self) -> usize {
        self.arrived.swap(0, Relaxed)
    }

    pub(crate) fn position(&self) -> Since {
        Since::Position(self.history.read(ROOM, Since::Start).position)
    }

    /// The number of messages that a returning client gets, or `None` if it is told of a gap.
    pub(crate) async fn recovered(&self, since: Since) -> Option<usize> {
        self.pubsub.confirm_subscriptions(ROOM).await.unwrap();
        let missed = self.history.read(ROOM, since);
        (!missed.gap).then_some(missed.messages.len())
    }
}

impl Reader {
    pub(crate) fn numbers(&self) -> Vec<u64> {
        self.numbers.lock().clone()
    }

    pub(crate) fn has_gap(&self) -> bool {
        self.has_gap.load(Relaxed)
    }
}

pub(crate) async fn three_nodes() -> (SimulatedCluster, [Chat; 3]) {
    let mut cluster = SimulatedCluster::new();
    let a = Chat::start(&mut cluster, "a").await;
    let b = Chat::start(&mut cluster, "b").await;
    let c = Chat::start(&mut cluster, "c").await;
    sleep(SETTLED).await;
    (cluster, [a, b, c])
}
