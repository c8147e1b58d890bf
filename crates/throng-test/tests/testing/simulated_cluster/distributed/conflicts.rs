//! Duplicates that meet when a partition ends.

use std::time::Duration;

use throng::prelude::*;
use throng_cluster::PlantedFault;
use throng_test::SimulatedCluster;
use tokio::time::sleep;

use super::{MINUTE, NotebookCluster, Notebooks, eventually, notebook::RemoteNotebookClient};

/// Runs permanent processes on both sides of a partition, and writes to each. Process 0 began on the returned
/// node.
async fn split(
    keys: u32,
    fault: Option<PlantedFault>,
    configure: fn(Notebooks) -> Notebooks,
) -> (NotebookCluster, String) {
    let cluster = SimulatedCluster::new();
    if let Some(fault) = fault {
        cluster.plant(fault);
    }
    let fixture = NotebookCluster::new(cluster, configure).with(&["a", "b"]).await;
    fixture.start_permanent("a", keys).await;
    let first = fixture.on("a").via(0).node().unwrap();
    fixture.cluster.cut("a", "b");
    eventually(|| fixture.journal.loads() == [keys as usize; 2]).await.unwrap();
    for key in 0..keys {
        fixture.on("a").via(key).write(1).await.unwrap();
        fixture.on("b").via(key).write(2).await.unwrap();
    }
    (fixture, first)
}

/// Pitfall 10: both duplicates and their supervisors meet, and are counted a minute later.
async fn repair_and_count(fault: Option<PlantedFault>) {
    let (fixture, _) = split(10, fault, |notebooks| notebooks.merging().max_moves(0)).await;
    fixture.cluster.repair().await;
    sleep(Duration::from_secs(1)).await;
    assert_eq!(fixture.journal.lock().starts, 20, "a duplicate was restarted");
    sleep(MINUTE).await;
    assert!(fixture.is_settled(10), "not one process each: {:?}", fixture.journal.running());
    assert_eq!(fixture.journal.lock().starts, 20, "a duplicate was restarted");
}

/// Swarm #86 and kameo #131, #190: duplicates remained. Horde #250 and #186: both ended.
#[tokio::test(start_paused = true)]
async fn k19_k20_one_of_two_duplicates_remains_and_the_other_is_not_restarted() {
    repair_and_count(None).await;
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "not one process each")]
async fn control_a_winner_by_the_local_clock_leaves_two() {
    repair_and_count(Some(PlantedFault::WinnerByLocalClock)).await;
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "a duplicate was restarted")]
async fn control_a_supervisor_that_restarts_the_loser_is_noticed() {
    repair_and_count(Some(PlantedFault::LoserIsRestarted)).await;
}

/// Swarm #89 and #124: the callbacks were missing, or ran on one side only.
#[tokio::test(start_paused = true)]
async fn k19_the_loser_is_told_the_winner_merges_and_then_the_loser_ends() {
    let (fixture, first) = split(1, None, Notebooks::merging).await;
    let second = if first == "a" { "b" } else { "a" };
    fixture.journal.lock().merge_time = Duration::from_secs(2);
    fixture.cluster.repair().await;
    eventually(|| fixture.node(&first).distributions()[0].moving_count > 0).await.unwrap();
    let during = &fixture.node(&first).distributions()[0];
    assert_eq!((during.moving_count, &*during.moving[0].key, &*during.moving[0].from), (1, "0", second));

    fixture.settled(1).await;
    let expected =
        [format!("{second} loses to {first}"), format!("{first} merges"), format!("{second} ends: Shutdown")];
    assert_eq!(fixture.journal.lock().events, expected);
    let mut notes = fixture.on(second).via(0).read().await.unwrap();
    notes.sort_unstable();
    assert_eq!(notes, [1, 2]);
    for node in ["a", "b"] {
        let after = &fixture.node(node).distributions()[0];
        assert_eq!((after.moving_count, after.merged_count), (0, 1));
        assert_eq!((&*after.merged[0].from, &after.merged[0].into), (second, &first));
    }
}

#[tokio::test(start_paused = true)]
async fn k19_without_merge_the_older_process_stays_with_its_state() {
    let (fixture, first) = split(1, None, |notebooks| notebooks).await;
    fixture.cluster.repair().await;
    fixture.settled(1).await;
    assert_eq!(fixture.on("a").via(0).read().await.unwrap(), [if first == "a" { 1 } else { 2 }]);
}

#[tokio::test(start_paused = true)]
async fn k19_the_loser_goes_on_when_the_winner_fails_before_it_has_merged() {
    let (mut fixture, first) = split(1, None, Notebooks::merging).await;
    fixture.journal.lock().merge_time = Duration::from_secs(2);
    fixture.cluster.repair().await;
    eventually(|| !fixture.journal.lock().events.is_empty()).await.unwrap();
    fixture.crash(&first).await;
    fixture.settled(1).await;
    let (second, note) = if first == "a" { ("b", 2) } else { ("a", 1) };
    assert_eq!(fixture.on(second).via(0).read().await.unwrap(), [note]);
}

#[tokio::test(start_paused = true)]
async fn k20_a_winner_becomes_permanent_if_its_duplicate_was() {
    let mut fixture = NotebookCluster::of(&["a", "b"], Notebooks::merging).await;
    fixture.cluster.cut("a", "b");
    eventually(|| ["a", "b"].iter().all(|node| fixture.on(node).loads().len() == 1)).await.unwrap();
    fixture.on("a").via(0).write(1).await.unwrap();
    fixture.on("b").start_permanent(0).await.unwrap();
    fixture.cluster.repair().await;
    fixture.settled(1).await;
    assert!(matches!(fixture.on("b").via(0).whereis(), Some(winner) if winner.node() == "a"));
    fixture.crash("a").await;
    fixture.settled(1).await;
}

#[tokio::test(start_paused = true)]
async fn k19_a_monitor_of_the_loser_gets_shutdown() {
    let (fixture, first) = split(1, None, Notebooks::merging).await;
    let second = if first == "a" { "b" } else { "a" };
    let ended = fixture.node(second).wait(fixture.on(second).via(0).whereis().unwrap().local().unwrap());
    fixture.cluster.repair().await;
    assert!(matches!(ended.await, Exit::Shutdown));
}

/// Each failed attempt of a loser used to cause the next one of the other.
#[tokio::test(start_paused = true)]
async fn k19_handoffs_that_are_refused_are_repeated_once_a_second() {
    let mut fixture = NotebookCluster::of(&["a"], |notebooks| notebooks).await;
    fixture.start_permanent("a", 1).await;
    fixture.configure = Notebooks::merging;
    let fixture = fixture.with(&["b", "c"]).await;
    for node in ["a", "b"].iter() {
        fixture.cluster.partition(&[node]);
    }
    eventually(|| fixture.journal.loads() == [1; 3]).await.unwrap();
    fixture.cluster.repair().await;
    sleep(Duration::from_secs(10)).await;
    assert!((10..30).contains(&fixture.journal.lock().events.len()), "{:?}", fixture.journal.lock().events);
}
