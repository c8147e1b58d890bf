//! Processes that move with their state: to a node that has joined, and from one that shuts down.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{Instant, sleep};

use super::{NotebookCluster, Notebooks, eventually, notebook::RemoteNotebookClient};

const KEYS: u32 = 60;

/// Casts and calls in turn until the time is over. Each call must succeed, and find all earlier messages.
async fn write_in_order(notebooks: Notebooks, key: u32, time: Duration) {
    let (notebook, began) = (notebooks.via(key), Instant::now());
    let mut count = notebook.read().await.unwrap().len() as u64;
    while began.elapsed() < time {
        for _ in 0..9 {
            notebook.cast_note(count).unwrap();
            count += 1;
            sleep(Duration::from_millis(3)).await;
        }
        count += 1;
        assert_eq!(notebook.write(count - 1).await.unwrap() as u64, count);
    }
    assert!(notebook.read().await.unwrap().into_iter().eq(0..count));
}

/// Horde #207 and #226: a process that had moved multiplied.
#[tokio::test(start_paused = true)]
async fn k22_a_new_node_gets_its_share_a_few_at_a_time_and_no_message_fails() {
    let mut fixture = NotebookCluster::of(&["b", "c"], |notebooks| notebooks.merging().max_moves(3)).await;
    fixture.start_permanent("b", KEYS).await;
    sleep(Duration::from_secs(5)).await;
    fixture.journal.lock().merge_time = Duration::from_millis(20);
    fixture.start("a").await;
    sleep(Duration::from_millis(1_900)).await;
    assert_eq!(fixture.journal.loads(), [30, 30], "nothing moves before the members are stable");
    let writers = (0..KEYS).map(|key| {
        write_in_order(fixture.on(["a", "b", "c"][key as usize % 3]).clone(), key, Duration::from_secs(2))
    });
    join_all(writers).await;
    assert_eq!(fixture.journal.loads(), [20, 20, 20]);
    fixture.settled(KEYS).await;
    let records = fixture.journal.lock();
    assert_eq!((records.duplicates_max, records.starts), (3, 80));
}

#[tokio::test(start_paused = true)]
async fn k22_only_movable_processes_move() {
    let mut fixture = NotebookCluster::of(&["a"], Notebooks::merging).await;
    for key in 0..20 {
        let notebook = fixture.on("a").via(key);
        if key < 15 { notebook.pin().await.unwrap() } else { drop(notebook.read().await.unwrap()) }
    }
    fixture.start("b").await;
    sleep(Duration::from_secs(10)).await;
    assert!(
        fixture.journal.running().iter().all(|(key, nodes)| nodes == &[if *key < 15 { "a" } else { "b" }])
    );
}

#[tokio::test(start_paused = true)]
async fn k22_processes_that_do_not_merge_stay() {
    let mut fixture = NotebookCluster::of(&["a"], |notebooks| notebooks).await;
    fixture.start_permanent("a", 20).await;
    fixture.start("b").await;
    sleep(Duration::from_secs(10)).await;
    assert_eq!(fixture.journal.loads(), [20]);
}

#[tokio::test(start_paused = true)]
async fn k22_a_process_stays_when_its_new_node_fails_during_the_move() {
    let mut fixture = NotebookCluster::of(&["a"], Notebooks::merging).await;
    join_all((0..4).map(|key| write_in_order(fixture.on("a").clone(), key, Duration::from_millis(1)))).await;
    fixture.journal.lock().merge_time = Duration::from_secs(1);
    fixture.start("b").await;
    eventually(|| fixture.journal.loads() == [4, 1]).await.unwrap();
    fixture.crash("b").await;
    fixture.settled(4).await;
    for key in 0..4 {
        assert_eq!(fixture.on("a").via(key).read().await.unwrap().len(), 10);
    }
}

#[tokio::test(start_paused = true)]
async fn k20_a_process_that_is_stopped_during_its_move_does_not_continue() {
    for delay in 0..12 {
        let mut fixture = NotebookCluster::of(&["a"], Notebooks::merging).await;
        fixture.start_permanent("a", 2).await;
        fixture.start("b").await;
        while fixture.node("a").distributions()[0].moving_count == 0 {
            sleep(Duration::from_millis(1)).await;
        }
        sleep(Duration::from_millis(delay)).await;
        fixture.on("b").stop(0).await.unwrap();
        sleep(Duration::from_secs(3)).await;
        assert!(!fixture.journal.running().contains_key(&0), "after {delay} ms");
    }
}

/// Horde #195: a handoff crashed during a deploy.
#[tokio::test(start_paused = true)]
async fn k22_a_rolling_deploy_loses_no_state_and_fails_no_call() {
    let mut fixture = NotebookCluster::of(&["a", "b"], Notebooks::merging).await;
    fixture.configure = |notebooks| notebooks.merging().weight(0);
    fixture.start("web").await;
    fixture.configure = Notebooks::merging;
    let writers = (0..8)
        .map(|key| tokio::spawn(write_in_order(fixture.on("web").clone(), key, Duration::from_secs(2))));
    let writers: Vec<_> = writers.collect();
    for node in ["a", "b"] {
        sleep(Duration::from_millis(300)).await;
        fixture.shut_down(node).await;
        fixture.crash(node).await;
        fixture.start(node).await;
    }
    join_all(writers).await.into_iter().for_each(Result::unwrap);
    fixture.settled(8).await;
}

/// The waiting messages used to be sent to the new process before its `init` was done.
#[tokio::test(start_paused = true)]
async fn k22_no_message_is_lost_when_the_new_process_of_a_move_does_not_start() {
    let mut fixture = NotebookCluster::of(&["a"], Notebooks::merging).await;
    fixture.start_permanent("a", 4).await;
    fixture.journal.lock().failing_nodes = vec!["b"];
    fixture.start("b").await;
    join_all((0..4).map(|key| write_in_order(fixture.on("b").clone(), key, Duration::from_secs(4)))).await;
    assert_eq!((fixture.journal.loads(), fixture.journal.lock().starts), (vec![4], 8));
}
