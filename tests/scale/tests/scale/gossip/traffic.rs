//! Counts the frames and bytes of the gossip.

use serde_json::json;
use throng_cluster::{Distributed, SimulatedFrame};
use throng_pubsub::Presence;
use throng_test::SimulatedCluster;
use tokio::time::sleep;

use super::app::{App, Room, SECOND, name};

/// The frame kinds of topics, parts, calls and replies.
const KINDS: [u8; 4] = [9, 10, 11, 12];
const HEADER_BYTES: usize = 5;

struct Fixture {
    cluster: SimulatedCluster,
    apps: Vec<App>,
    frames_taken: usize,
}

/// Bytes are for one link and direction, and frames for one other node.
#[derive(Debug)]
struct Costs {
    idle_bytes_per_second: f64,
    start_bytes: f64,
    track_bytes: f64,
    join_frames: f64,
    leave_frames: f64,
}

impl Fixture {
    async fn of(nodes: usize) -> Fixture {
        let mut cluster = SimulatedCluster::new();
        let mut apps = Vec::new();
        for index in 0..nodes {
            apps.push(App::start(&mut cluster, index, true).await);
            apps[index].track("lobby", &name(index));
        }
        Fixture { cluster, apps, frames_taken: 0 }
    }

    /// Waits, and returns the frames since the last call.
    async fn frames_after(&mut self, seconds: u32) -> Vec<SimulatedFrame> {
        sleep(seconds * SECOND).await;
        let mut frames = self.cluster.frames().split_off(self.frames_taken);
        self.frames_taken += frames.len();
        frames.retain(|frame| KINDS.contains(&frame.kind));
        frames
    }

    async fn idle_frames(&mut self) -> Vec<SimulatedFrame> {
        self.frames_after(25).await;
        self.frames_after(30).await
    }
}

fn bytes<'a>(frames: impl IntoIterator<Item = &'a SimulatedFrame>) -> f64 {
    frames.into_iter().map(|frame| frame.bytes + HEADER_BYTES).sum::<usize>() as f64
}

async fn costs(nodes: usize) -> Costs {
    let mut fixture = Fixture::of(nodes).await;
    let links = (nodes * (nodes - 1)) as f64;
    let idle = fixture.idle_frames().await;
    let extra_frames = |frames: Vec<_>| (frames.len() as f64 - idle.len() as f64) / nodes as f64;

    let _joiner = App::start(&mut fixture.cluster, nodes, true).await;
    let join_frames = extra_frames(fixture.frames_after(30).await);
    fixture.cluster.crash(&name(nodes)).await;
    let leave_frames = extra_frames(fixture.frames_after(30).await);

    fixture.apps[0].rooms.start_permanent(1).await.unwrap();
    let start_bytes = (bytes(&fixture.frames_after(30).await) - bytes(&idle)) / (nodes - 1) as f64;
    fixture.apps[0].track("lobby", "ann");
    let frames = fixture.frames_after(2).await;
    let sent = frames.iter().filter(|frame| frame.from == name(0));
    let track_bytes = sent.map(|frame| frame.bytes).max().unwrap() as f64;
    assert!(
        fixture.apps.iter().all(|app| app.presence.count("lobby") == nodes + 1 && app.rooms.count() == 1)
    );
    Costs {
        idle_bytes_per_second: bytes(&idle) / links / 30.0,
        start_bytes,
        track_bytes,
        join_frames,
        leave_frames,
    }
}

#[tokio::test(start_paused = true)]
async fn k32_k33_the_costs_for_a_link_do_not_depend_on_the_number_of_nodes() {
    let small = costs(6).await;
    let large = costs(18).await;
    println!("{small:?}\n{large:?}");
    assert!(large.idle_bytes_per_second < 60.0);
    assert!(large.idle_bytes_per_second < 1.1 * small.idle_bytes_per_second);
    assert!(large.start_bytes < 1.2 * small.start_bytes);
    assert!(large.track_bytes < 1.2 * small.track_bytes);
    assert!(large.join_frames < 1.2 * small.join_frames);
    assert!(large.leave_frames < 15.0);
}

#[tokio::test(start_paused = true)]
async fn k32_idle_traffic_does_not_depend_on_the_number_of_presences_and_registries() {
    let mut fixture = Fixture::of(3).await;
    let few = bytes(&fixture.idle_frames().await);
    for number in 0..10 {
        // The first node has none of them.
        for app in &fixture.apps[1..] {
            let name = format!("more-{number}");
            app.node.start(Presence::new(&name, app.presence.pubsub())).await.unwrap();
            app.node.start(&Distributed::<Room>::available(&name, app.node.cluster())).await.unwrap();
        }
        sleep(SECOND / 7).await;
    }
    let many = bytes(&fixture.idle_frames().await);
    println!("{few} bytes with one of each, and {many} with eleven");
    assert!(many < 1.1 * few);
}

#[tokio::test(start_paused = true)]
async fn k33_a_new_node_receives_each_presence_once() {
    const NODES: usize = 6;
    let mut fixture = Fixture::of(NODES).await;
    let text = "x".repeat(8_000);
    for app in &fixture.apps {
        for key in ["a", "b", "c", "d", "e"] {
            app.presence.track(&app.user, "large", key, json!({ "text": text })).unwrap();
        }
    }
    fixture.frames_after(5).await;
    let joiner = App::start(&mut fixture.cluster, NODES, true).await;
    let frames = fixture.frames_after(20).await;
    assert_eq!(joiner.presence.list("large").metas_len(), 5 * NODES);
    let copies =
        bytes(frames.iter().filter(|frame| frame.to == name(NODES))) / (5 * NODES * text.len()) as f64;
    assert!(copies < 1.5, "{copies} copies");
}
