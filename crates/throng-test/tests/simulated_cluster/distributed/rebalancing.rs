//! Processes that move with their state: to a node that has joined, and from one that shuts down.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{Instant, sleep};

use super::{Notebooks, Office, eventually, notebook::RemoteNotebookClient};

const KEYS: u32 = 60;

/// Casts and calls in turn until the time is over. Each call must succeed, and find all earlier messages.
async fn write_in_order(notebooks: Notebooks, key: u32, time: Duration) {
    let (notebook, began) = (notebooks.via(key), Instant::now());
    let mut count = notebook.read().await.unwrap().len() as u64;
    while began.elapsed() < time {
        for _ in 0..9 {
            notebook.jot(count).unwrap();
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
    let mut office = Office::of(&["b", "c"], |notebooks| notebooks.merging().max_moves(3)).await;
    office.start_permanent("b", KEYS).await;
    sleep(Duration::from_secs(5)).await;
    office.journal.lock().merge_time = Duration::from_millis(20);
    office.start("a").await;
    sleep(Duration::from_millis(1_900)).await;
    assert_eq!(office.journal.loads(), [30, 30], "nothing moves before the members are stable");
    let writers = (0..KEYS).map(|key| {
        write_in_order(office.on(["a", "b", "c"][key as usize % 3]).clone(), key, Duration::from_secs(2))
    });
    join_all(writers).await;
    assert_eq!(office.journal.loads(), [20, 20, 20]);
    office.settled(KEYS).await;
    let records = office.journal.lock();
    assert_eq!((records.duplicates_max, records.starts), (3, 80));
}

#[tokio::test(start_paused = true)]
async fn k22_only_movable_processes_move() {
    let mut office = Office::of(&["a"], Notebooks::merging).await;
    for key in 0..20 {
        let notebook = office.on("a").via(key);
        if key < 15 { notebook.pin().await.unwrap() } else { drop(notebook.read().await.unwrap()) }
    }
    office.start("b").await;
    sleep(Duration::from_secs(10)).await;
    assert!(
        office.journal.running().iter().all(|(key, nodes)| nodes == &[if *key < 15 { "a" } else { "b" }])
    );
}

#[tokio::test(start_paused = true)]
async fn k22_processes_that_do_not_merge_stay() {
    let mut office = Office::of(&["a"], |notebooks| notebooks).await;
    office.start_permanent("a", 20).await;
    office.start("b").await;
    sleep(Duration::from_secs(10)).await;
    assert_eq!(office.journal.loads(), [20]);
}

#[tokio::test(start_paused = true)]
async fn k22_a_process_stays_when_its_new_node_fails_during_the_move() {
    let mut office = Office::of(&["a"], Notebooks::merging).await;
    join_all((0..4).map(|key| write_in_order(office.on("a").clone(), key, Duration::from_millis(1)))).await;
    office.journal.lock().merge_time = Duration::from_secs(1);
    office.start("b").await;
    eventually(|| office.journal.loads() == [4, 1]).await.unwrap();
    office.crash("b").await;
    office.settled(4).await;
    for key in 0..4 {
        assert_eq!(office.on("a").via(key).read().await.unwrap().len(), 10);
    }
}

#[tokio::test(start_paused = true)]
async fn k20_a_process_that_is_stopped_during_its_move_does_not_continue() {
    for delay in 0..12 {
        let mut office = Office::of(&["a"], Notebooks::merging).await;
        office.start_permanent("a", 2).await;
        office.start("b").await;
        while office.node("a").distributions()[0].moving_count == 0 {
            sleep(Duration::from_millis(1)).await;
        }
        sleep(Duration::from_millis(delay)).await;
        office.on("b").stop(0).await.unwrap();
        sleep(Duration::from_secs(3)).await;
        assert!(!office.journal.running().contains_key(&0), "after {delay} ms");
    }
}

/// Horde #195: a handoff crashed during a deploy.
#[tokio::test(start_paused = true)]
async fn k22_a_rolling_deploy_loses_no_state_and_fails_no_call() {
    let mut office = Office::of(&["a", "b"], Notebooks::merging).await;
    office.configure = |notebooks| notebooks.merging().weight(0);
    office.start("web").await;
    office.configure = Notebooks::merging;
    let writers =
        (0..8).map(|key| tokio::spawn(write_in_order(office.on("web").clone(), key, Duration::from_secs(2))));
    let writers: Vec<_> = writers.collect();
    for node in ["a", "b"] {
        sleep(Duration::from_millis(300)).await;
        office.shut_down(node).await;
        office.crash(node).await;
        office.start(node).await;
    }
    join_all(writers).await.into_iter().for_each(Result::unwrap);
    office.settled(8).await;
}

/// The waiting messages used to be sent to the new process before its `init` was done.
#[tokio::test(start_paused = true)]
async fn k22_no_message_is_lost_when_the_new_process_of_a_move_does_not_start() {
    let mut office = Office::of(&["a"], Notebooks::merging).await;
    office.start_permanent("a", 4).await;
    office.journal.lock().failing_nodes = vec!["b"];
    office.start("b").await;
    join_all((0..4).map(|key| write_in_order(office.on("b").clone(), key, Duration::from_secs(4)))).await;
    assert_eq!((office.journal.loads(), office.journal.lock().starts), (vec![4], 8));
}
