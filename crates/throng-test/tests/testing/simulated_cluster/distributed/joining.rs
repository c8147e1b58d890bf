//! Nodes that join late, slowly, or before enough others are up.

use std::time::Duration;

use throng::{prelude::*, readiness};
use throng_cluster::{Authority, Cluster, ClusterOptions, Distributed, SimulatedNetwork};
use tokio::time::sleep;

use super::{
    NotebookCluster, eventually,
    notebook::{Journal, Notebook, RemoteNotebookClient},
};

fn is_ready(node: &Node) -> bool {
    !readiness::failing(node).contains(&"distributed notebooks".to_owned())
}

/// The epochs of a new node used to begin at 1, so its empty processes won.
#[tokio::test(start_paused = true)]
async fn k19_a_node_whose_seed_answers_late_replaces_no_running_process() {
    let mut fixture = NotebookCluster::of(&["b"], |notebooks| notebooks).await;
    fixture.write_keys("b", 0..10).await;
    fixture.cluster.cut("a", "b");
    fixture.start("a").await;
    for key in (0..10).rev() {
        fixture.on("a").start_permanent(key).await.unwrap();
    }
    assert_eq!(fixture.journal.loads(), [10, 10]);
    fixture.cluster.repair().await;
    fixture.settled(10).await;
    assert_eq!(fixture.lost_keys("a", 0..10).await, [0; 0]);
}

#[tokio::test(start_paused = true)]
async fn k18_a_node_places_no_key_and_is_not_ready_until_the_table_has_arrived_once() {
    const KEYS: u32 = 5_000;
    let mut fixture = NotebookCluster::of(&["b"], |notebooks| notebooks).await;
    fixture.write_keys("b", 0..KEYS).await;
    fixture.cluster.delay("a", "b", Duration::from_millis(150));
    let frames_before = fixture.cluster.frames().len();
    fixture.start("a").await;
    assert!(fixture.on("a").count() < KEYS as usize, "the table takes longer than the start");
    assert_eq!([is_ready(fixture.node("a")), is_ready(fixture.node("b"))], [false, true]);

    assert_eq!(fixture.lost_keys("a", KEYS - 200..KEYS).await, [0; 0]);
    eventually(|| is_ready(fixture.node("a"))).await.unwrap();
    assert_eq!((fixture.on("a").count(), fixture.journal.lock().starts), (KEYS as usize, KEYS as usize));
    sleep(Duration::from_secs(10)).await;
    let frames = fixture.cluster.frames().split_off(frames_before);
    let bytes: usize = frames.iter().filter(|frame| frame.to == "a").map(|frame| frame.bytes).sum();
    assert!(bytes < 300 * KEYS as usize, "an entry has some 230 bytes, and {bytes} have arrived");
}

#[tokio::test(start_paused = true)]
async fn k18_a_new_node_waits_for_the_entries_of_a_node_that_is_linked_later() {
    let mut fixture = NotebookCluster::of(&["b", "c"], |notebooks| notebooks).await;
    fixture.write_keys("b", 0..60).await;
    fixture.cluster.cut("a", "c");
    fixture.start("a").await;
    let repair = async {
        sleep(Duration::from_millis(500)).await;
        fixture.cluster.repair().await;
    };
    let (lost, ()) = tokio::join!(fixture.lost_keys("a", 0..60), repair);
    assert_eq!((lost, fixture.journal.lock().starts), (vec![], 60));
}

#[tokio::test(start_paused = true)]
async fn k21_no_key_is_placed_before_the_least_number_of_nodes_is_up() {
    let network = SimulatedNetwork::new(Duration::from_millis(1), 0);
    let (authority, journal) = (Authority::new(Duration::from_secs(3_600)).unwrap(), Journal::default());
    let start = async |name: &str, seed: &str| {
        let (node, journal) = (Node::new(name), journal.clone());
        let seeds = vec![network.address(seed).to_string()];
        let options =
            ClusterOptions::default().with(|options| (options.seeds, options.nodes_min) = (seeds, 2));
        let cluster = Cluster::simulated(&node, &network, &authority, options).unwrap();
        let child = move |key: u32| Notebook::child((key, journal.clone()));
        let notebooks = Distributed::available_with("notebooks", &cluster, child);
        node.start(Supervisor::rest_for_one("office").child(&cluster).child(&notebooks)).await.unwrap();
        (node, notebooks)
    };
    let (_a, notebooks) = start("a", "b").await;
    let error = notebooks.via(0).read().await.unwrap_err().to_string();
    assert!(error.ends_with("a is waiting for the cluster to form (`nodes_min` is 2)"), "{error}");

    let second = async {
        sleep(Duration::from_secs(10)).await;
        assert_eq!(journal.lock().starts, 0);
        start("b", "a").await
    };
    let (started, _b) = tokio::join!(notebooks.start_permanent(0), second);
    started.unwrap();
}
