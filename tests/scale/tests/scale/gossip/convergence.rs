//! Presences, groups and names agree after partitions and restarts.

use std::collections::BTreeSet;

use rand::{RngExt, SeedableRng, rngs::SmallRng};
use throng_runtime::GenServer;
use throng_test::SimulatedCluster;
use tokio::time::sleep;

use super::app::{App, Room, SECOND, name};

const NODES: usize = 5;
const TOPICS: [&str; 4] = ["a", "b", "c", "d"];

/// The first two nodes keep all topics.
async fn start(cluster: &mut SimulatedCluster, index: usize) -> App {
    let app = App::start(cluster, index, index < 2).await;
    app.groups.join("all", app.node.start(Room::child(0)).await.unwrap()).unwrap();
    app
}

async fn run(seed: u64) {
    println!("replay with: THRONG_SEED={seed} cargo test -p throng-scale gossip::convergence");
    let mut rng = SmallRng::seed_from_u64(seed);
    let mut cluster = SimulatedCluster::with_seed(seed);
    let mut apps = Vec::new();
    for index in 0..NODES {
        apps.push(start(&mut cluster, index).await);
    }
    let mut present = BTreeSet::new();
    for step in 0..60 {
        let at = rng.random_range(0..NODES);
        let other = (at + rng.random_range(1..NODES)) % NODES;
        let topic = TOPICS[rng.random_range(0..TOPICS.len())];
        match rng.random_range(0..16) {
            0 => cluster.partition(&[&name(at), &name(other)]),
            1 => cluster.cut_one_way(&name(at), &name(other)),
            2 => cluster.reset(&name(at), &name(other)),
            3 => cluster.repair().await,
            4 => {
                cluster.crash(&name(at)).await;
                present.retain(|(_, node)| *node != at);
                apps[at] = start(&mut cluster, at).await;
            }
            5 | 6 => drop(apps[at].rooms.start_permanent(step).await),
            7 => drop(apps[at].presence.load(topic).await),
            _ if present.remove(&(topic, at)) => apps[at].presence.untrack(&apps[at].user, topic, name(at)),
            _ => {
                present.insert((topic, at));
                apps[at].track(topic, &name(at));
            }
        }
        sleep(SECOND * rng.random_range(0..200_u32) / 100).await;
    }
    cluster.repair().await;
    sleep(25 * SECOND).await;
    let places = |app: &App| (0..60).map(|key| app.rooms.via(key).node()).collect::<Vec<_>>();
    for app in &apps {
        for topic in TOPICS {
            let expected: Vec<_> =
                (0..NODES).filter(|at| present.contains(&(topic, *at))).map(name).collect();
            let listed = app.presence.load(topic).await.unwrap();
            assert_eq!(listed.keys().collect::<Vec<_>>(), expected);
            assert_eq!(listed.metas_len(), expected.len());
        }
        assert_eq!(app.groups.members::<Room>("all").len(), NODES);
        assert_eq!(places(app), places(&apps[0]));
    }
}

#[tokio::test(start_paused = true)]
async fn k32_k37_all_nodes_agree_after_partitions_and_restarts() {
    let seed = std::env::var("THRONG_SEED").ok().map(|seed| seed.parse::<u64>().unwrap());
    for seed in seed.map_or(0..=5, |seed| seed..=seed) {
        run(seed).await;
    }
}

#[tokio::test(start_paused = true)]
async fn k32_changes_reach_a_node_through_a_third_one_while_their_link_is_cut() {
    let mut cluster = SimulatedCluster::new();
    let mut apps = Vec::new();
    for index in 0..3 {
        apps.push(App::start(&mut cluster, index, true).await);
    }
    sleep(2 * SECOND).await;
    cluster.cut(&name(0), &name(2));
    apps[2].track("lobby", "ann");
    sleep(10 * SECOND).await;
    for key in 0..6 {
        apps[1].rooms.start_permanent(key).await.unwrap();
    }
    sleep(12 * SECOND).await;
    assert!(apps.iter().all(|app| app.presence.count("lobby") == 1 && app.rooms.count() == 6));
}
