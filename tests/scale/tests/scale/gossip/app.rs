//! A node with presences, groups and distributed processes.

use std::{future::pending, time::Duration};

use serde_json::json;
use throng_cluster::{AcceptedMessages, Distributed, ProcessGroups, RemoteServer};
use throng_pubsub::{OtherProcess, Presence, PresenceOptions, PubSub};
use throng_runtime::{Ctx, GenServer, Init, Node};
use throng_test::{SimulatedCluster, SimulatedNode};

pub(crate) const SECOND: Duration = Duration::from_secs(1);

pub(crate) struct Room;

impl GenServer for Room {
    type Args = u32;

    async fn init(_: u32, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Room)
    }
}

impl RemoteServer for Room {
    const NAME: &'static str = "room";

    fn accept(_: &mut AcceptedMessages<Self>) {}
}

pub(crate) struct App {
    pub(crate) node: SimulatedNode,
    pub(crate) presence: Presence,
    pub(crate) rooms: Distributed<Room>,
    pub(crate) groups: ProcessGroups,
    pub(crate) user: OtherProcess,
}

impl App {
    pub(crate) async fn start(cluster: &mut SimulatedCluster, index: usize, keeps_all_topics: bool) -> App {
        let seeds: Vec<_> = cluster.nodes().map(|node| node.name().to_owned()).collect();
        let node = cluster.start_with_seeds(&name(index), &seeds).await;
        let pubsub = PubSub::over(node.cluster().clone());
        let presence = Presence::with_options("users", &pubsub, options(keeps_all_topics));
        let rooms = Distributed::<Room>::available("rooms", node.cluster());
        let groups = ProcessGroups::new(node.cluster(), &pubsub);
        node.start(&presence).await.unwrap();
        node.start(&groups).await.unwrap();
        node.start(&rooms).await.unwrap();
        App { user: user(&node), node, presence, rooms, groups }
    }

    pub(crate) fn track(&self, topic: &str, key: &str) {
        self.presence.track(&self.user, topic, key, json!({})).unwrap();
    }
}

pub(crate) fn name(index: usize) -> String {
    format!("node-{index:02}")
}

pub(crate) fn options(keeps_all_topics: bool) -> PresenceOptions {
    PresenceOptions::default().with(|options| options.keeps_all_topics = keeps_all_topics)
}

pub(crate) fn user(node: &Node) -> OtherProcess {
    OtherProcess::new(node, node.spawn(async |_| pending::<()>().await))
}
