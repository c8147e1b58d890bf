//! The measured application on one node.

use std::{future::pending, time::Duration};

use serde_json::json;
use throng_cluster::Distributed;
use throng_durable::{Durable, MemoryBackend, Store};
use throng_jobs::Worker;
use throng_pubsub::{OtherProcess, Presence, PubSub};
use throng_runtime::{CallError, ProcessId, Supervisor, readiness};
use throng_test::SimulatedNode;

use crate::{
    deployment::node_name,
    servers::{Counter, DurableCounterClient, Nap, RemoteRoomClient, Room},
};

/// The topic of all presence entries.
pub const PRESENCE_TOPIC: &str = "lobby";

/// The first nodes are the voters of a Raft store.
pub(crate) const VOTERS: usize = 3;

/// A part of the application. A part comes after the parts that it uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// Topics with routing.
    Topics,
    /// A presence on the topics, with an entry for each node.
    Presence,
    /// A `Distributed`.
    Distributed,
    /// A Raft store. Without it, all nodes share a store in memory, which sends no frames.
    Raft,
    /// This number of `Durable`s.
    Durables(usize),
    /// Makes the store a home, as in new projects.
    Home,
    /// A worker for one queue.
    Worker,
}

/// A node with its application. Cloning gives another handle.
#[derive(Clone, Debug)]
pub struct Host {
    /// The node.
    pub node: SimulatedNode,
    /// A process of the node, for subscriptions and presence entries.
    pub owner: OtherProcess,
    pub(crate) supervisor: ProcessId,
    pub(crate) store: Store,
    pubsub: Option<PubSub>,
    presence: Option<Presence>,
    rooms: Option<Distributed<Room>>,
    pub(crate) counters: Vec<Durable<Counter>>,
}

impl Host {
    pub(crate) async fn start(node: SimulatedNode, parts: &[Part], memory: &MemoryBackend) -> Host {
        let cluster = node.cluster();
        let mut tree = Supervisor::rest_for_one("application");
        let mut store = Store::new(&node, memory.clone());
        let mut pubsub = None;
        let mut presence = None;
        let mut rooms = None;
        let mut counters = Vec::new();
        for part in parts {
            match part {
                Part::Topics => pubsub = Some(PubSub::over(cluster.clone()).with_routing()),
                Part::Presence => {
                    let users = Presence::new("users", pubsub.as_ref().expect("topics come first"));
                    tree = tree.child(&users);
                    presence = Some(users);
                }
                Part::Distributed => {
                    let distributed = Distributed::<Room>::available("rooms", cluster);
                    tree = tree.child(&distributed);
                    rooms = Some(distributed);
                }
                Part::Raft => {
                    let voters = (0..VOTERS).map(node_name);
                    store = throng_raft::open(cluster, "/data", voters).await.expect("the store opens");
                    tree = tree.child(&store);
                }
                Part::Home => store = Store::sharded(store).open().await.expect("the store is plain"),
                Part::Worker => tree = tree.child(Worker::new(&store).job::<Nap>(())),
                Part::Durables(count) => {
                    for number in 0..*count {
                        let name = format!("counters-{number}");
                        let durable = Durable::<Counter>::new(&name, &store).distributed(cluster);
                        tree = tree.child(&durable);
                        counters.push(durable);
                    }
                }
            }
        }
        let supervisor = node.start(tree).await.expect("the application starts").into();
        let owner = OtherProcess::new(&node, node.spawn(async |_| pending::<()>().await));
        let host = Host { node, owner, supervisor, store, pubsub, presence, rooms, counters };
        if host.presence.is_some() {
            host.track(host.node.name());
        }
        host
    }

    /// The topics of [`Part::Topics`].
    pub fn pubsub(&self) -> &PubSub {
        self.pubsub.as_ref().expect("the application has topics")
    }

    /// The presence of [`Part::Presence`].
    pub fn presence(&self) -> &Presence {
        self.presence.as_ref().expect("the application has a presence")
    }

    /// Adds a presence entry.
    pub fn track(&self, key: &str) {
        self.presence().track(&self.owner, PRESENCE_TOPIC, key, json!({})).expect("the key is new");
    }

    /// Adds to a counter of the first `Durable`, and returns the sum.
    ///
    /// # Errors
    ///
    /// The error of the durable call.
    pub async fn add(&self, key: usize, amount: u64) -> Result<u64, CallError> {
        self.counters[0].via(key).add(amount).await
    }

    pub(crate) async fn increment_after(&self, key: usize, delay: Duration) {
        self.counters[0].via(key).increment_after(delay).await.expect("the timer is stored");
    }

    pub(crate) async fn start_room(&self, key: &str) {
        let rooms = self.rooms.as_ref().expect("the application has a `Distributed`");
        rooms.via(key.to_owned()).enter().await.expect("the room starts");
    }

    pub(crate) fn is_ready(&self) -> bool {
        readiness::failing(&self.node).is_empty()
    }
}
