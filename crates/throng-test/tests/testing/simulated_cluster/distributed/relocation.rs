//! Processes whose node fails or shuts down, and processes that crash.

use std::time::Duration;

use throng::prelude::*;
use tokio::time::sleep;

use super::{MINUTE, NotebookCluster, eventually, notebook::RemoteNotebookClient};

const NODES: [&str; 3] = ["a", "b", "c"];

/// Swarm #93: the second failover moved nothing.
#[tokio::test(start_paused = true)]
async fn k20_permanent_processes_are_relocated_after_each_failure() {
    let mut fixture = NotebookCluster::of(&NODES, |notebooks| notebooks).await;
    fixture.start_permanent("a", 90).await;
    for (node, loads) in [("a", &[45, 45][..]), ("b", &[90])] {
        fixture.crash(node).await;
        assert!(fixture.settled(90).await < Duration::from_millis(50));
        assert!(fixture.journal.loads().iter().zip(loads).all(|(load, share)| load.abs_diff(*share) <= 1));
    }
    assert_eq!(fixture.journal.lock().duplicates_max, 0);
}

#[tokio::test(start_paused = true)]
async fn k20_no_process_is_forgotten_when_a_second_node_fails_during_the_relocation() {
    for delay in 0..10 {
        let mut fixture = NotebookCluster::of(&NODES, |notebooks| notebooks).await;
        fixture.start_permanent("a", 12).await;
        fixture.crash("a").await;
        sleep(Duration::from_millis(delay)).await;
        fixture.crash("b").await;
        fixture.settled(12).await;
    }
}

#[tokio::test(start_paused = true)]
async fn k20_an_acknowledged_permanent_process_survives_a_crash_at_once() {
    for node in NODES {
        let mut fixture = NotebookCluster::of(&NODES, |notebooks| notebooks).await;
        let host = fixture.on(node).start_permanent(0).await.unwrap().node().to_owned();
        fixture.crash(&host).await;
        fixture.settled(1).await;
    }
}

#[tokio::test(start_paused = true)]
async fn k20_a_node_that_is_back_before_its_failure_is_noticed_loses_no_process() {
    let mut fixture = NotebookCluster::of(&NODES, |notebooks| notebooks).await;
    fixture.start_permanent("a", 30).await;
    fixture.cluster.partition(&["c"]);
    fixture.crash("c").await;
    fixture.cluster.repair().await;
    fixture.start("c").await;
    fixture.settled(30).await;
}

#[tokio::test(start_paused = true)]
async fn k10_a_process_is_not_relocated_while_its_node_is_up() {
    let fixture = NotebookCluster::of(&NODES, |notebooks| notebooks).await;
    fixture.start_permanent("a", 30).await;
    fixture.cluster.cut("a", "c");
    sleep(MINUTE).await;
    let reads =
        futures_util::future::join_all((0..30).map(|key| fixture.on("a").via(key).read().into_future()))
            .await;
    assert_eq!(reads.iter().filter(|read| matches!(read, Err(CallError::NoConnection { .. }))).count(), 10);
    assert_eq!(fixture.journal.lock().starts, 30);
}

#[tokio::test(start_paused = true)]
async fn the_next_call_starts_a_process_whose_node_has_failed_on_another_one() {
    let mut fixture = NotebookCluster::of(&NODES, |notebooks| notebooks).await;
    let host = fixture.on("a").via(0).resolve().await.unwrap().node().to_owned();
    let caller = NODES.into_iter().find(|node| *node != host).unwrap();
    fixture.settled(1).await;
    fixture.crash(&host).await;
    sleep(Duration::from_secs(2)).await;
    assert!(fixture.journal.running().is_empty());
    assert_eq!(fixture.on(caller).via(0).write(1).await.unwrap(), 1);
}

/// Horde #91 and #94: the processes of a node that left in order were lost.
#[tokio::test(start_paused = true)]
async fn k20_permanent_processes_of_a_node_that_shuts_down_are_relocated() {
    let mut fixture = NotebookCluster::of(&NODES, |notebooks| notebooks).await;
    fixture.start_permanent("a", 30).await;
    fixture.shut_down("a").await;
    assert!(fixture.settled(30).await < Duration::from_millis(50));
    assert_eq!(fixture.journal.lock().events, ["a ends: Shutdown"; 10]);
}

#[tokio::test(start_paused = true)]
async fn k20_permanent_processes_survive_a_kill_of_their_supervisors() {
    for name in ["registry", "processes"] {
        let fixture = NotebookCluster::of(&NODES, |notebooks| notebooks).await;
        fixture.start_permanent("a", 30).await;
        let node = fixture.node("b");
        let is_named = |process: &ProcessId| {
            node.process_info(*process).is_some_and(|info| info.label.as_deref() == Some(name))
        };
        node.exit(node.processes().find(is_named).unwrap(), Exit::Kill);
        eventually(|| fixture.journal.lock().starts >= 40).await.unwrap();
        fixture.settled(30).await;
    }
}

/// Horde #231 and kameo #213: the entries of dead processes remained.
#[tokio::test(start_paused = true)]
async fn k20_a_crashed_process_is_restarted_if_it_is_permanent_and_forgotten_otherwise() {
    let fixture = NotebookCluster::of(&NODES, |notebooks| notebooks).await;
    fixture.start_permanent("a", 1).await;
    for key in [0, 1] {
        let error = fixture.on("b").via(key).crash().await.unwrap_err();
        assert!(
            error.to_string().starts_with("notebooks[") && error.to_string().ends_with("torn"),
            "{error}"
        );
    }
    fixture.settled(1).await;
    eventually(|| NODES.iter().all(|node| fixture.on(node).keys() == [0])).await.unwrap();
    assert_eq!(fixture.journal.lock().starts, 3);
    for node in NODES {
        fixture.on(node).via(0).crash().await.unwrap_err();
        assert_eq!(fixture.on(node).via(0).write(1).await.unwrap(), 1, "the next call waits for the restart");
    }
}

#[tokio::test(start_paused = true)]
async fn k20_a_stopped_process_stays_stopped_when_its_node_fails() {
    let mut fixture = NotebookCluster::of(&NODES, |notebooks| notebooks).await;
    fixture.start_permanent("a", 6).await;
    for key in 0..7 {
        fixture.on("b").stop(key).await.unwrap();
    }
    assert!(fixture.journal.running().is_empty());
    fixture.crash("a").await;
    sleep(Duration::from_secs(5)).await;
    assert_eq!((fixture.journal.lock().starts, fixture.on("c").count()), (6, 0));
}

#[tokio::test(start_paused = true)]
async fn k20_a_process_whose_relocation_fails_outlives_all_nodes_that_saw_it_run() {
    let mut fixture = NotebookCluster::of(&["a", "b"], |notebooks| notebooks).await;
    fixture.start_permanent("a", 4).await;
    fixture.journal.lock().failing_nodes = vec!["b", "c"];
    fixture.crash("a").await;
    sleep(MINUTE).await;
    assert!(fixture.journal.lock().starts < 50, "the pauses grow");
    fixture.start("c").await;
    fixture.crash("b").await;
    sleep(Duration::from_secs(1)).await;
    fixture.journal.lock().failing_nodes.clear();
    fixture.settled(4).await;
}

#[tokio::test(start_paused = true)]
async fn k20_a_process_that_is_stopped_during_its_relocation_stays_stopped() {
    for delay in 0..8 {
        let mut fixture = NotebookCluster::of(&NODES, |notebooks| notebooks).await;
        fixture.start_permanent("a", 9).await;
        fixture.crash("a").await;
        sleep(Duration::from_millis(delay)).await;
        let stop = async |key| while fixture.on("b").stop(key).await.is_err() {};
        futures_util::future::join_all((0..9).map(stop)).await;
        sleep(Duration::from_secs(3)).await;
        assert!(fixture.journal.running().is_empty(), "after {delay} ms: {:?}", fixture.journal.running());
    }
}

#[tokio::test(start_paused = true)]
async fn k20_a_permanent_process_that_has_finished_is_neither_restarted_nor_relocated() {
    let mut fixture = NotebookCluster::of(&NODES, |notebooks| notebooks).await;
    let host = fixture.on("a").start_permanent(0).await.unwrap().node().to_owned();
    fixture.on("b").via(0).close().await.unwrap();
    sleep(MINUTE).await;
    assert_eq!(NODES.map(|node| fixture.on(node).count()), [0; 3]);
    fixture.crash(&host).await;
    sleep(MINUTE).await;
    assert!(fixture.journal.running().is_empty());
    assert_eq!(fixture.journal.lock().starts, 1);
}
