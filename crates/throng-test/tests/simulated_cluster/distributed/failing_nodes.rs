//! Nodes on which `init` fails or hangs, as after a bad release. They have few processes, and so attracted all others.

use std::time::Duration;

use tokio::time::sleep;

use super::{Notebooks, Office, notebook::RemoteNotebookClient};

/// Two healthy nodes with 200 written keys.
async fn healthy_office() -> Office {
    let office = Office::of(&["a", "b"], Notebooks::merging).await;
    office.write_keys("a", 0..200).await;
    office
}

#[tokio::test(start_paused = true)]
async fn k22_a_drain_finds_the_healthy_node_among_those_whose_init_fails_or_hangs() {
    for (failing, hanging) in [(vec!["c", "d"], vec![]), (vec!["c"], vec!["d"]), (vec![], vec!["c", "d"])] {
        let office = healthy_office().await;
        office.journal.lock().failing_nodes = failing;
        office.journal.lock().hanging_nodes = hanging;
        let mut office = office.with(&["c", "d"]).await;
        office.shut_down("a").await;
        assert_eq!(office.lost_keys("b", 0..200).await, [0; 0]);
    }
}

#[tokio::test(start_paused = true)]
async fn k22_a_drain_ends_in_time_if_init_is_slow_on_all_nodes() {
    let mut office = Office::of(&["a", "b", "c", "d"], Notebooks::merging).await;
    office.write_keys("a", 0..40).await;
    office.journal.lock().init_time = Duration::from_secs(8);
    office.shut_down("a").await;
    office.settled(40).await;
    assert_eq!(office.lost_keys("b", 0..40).await, [0; 0]);
}

#[tokio::test(start_paused = true)]
async fn k22_a_process_with_a_steady_backlog_moves() {
    let mut office = Office::of(&["a"], Notebooks::merging).await;
    office.write_keys("a", 0..1).await;
    office.start("b").await;
    let (notebook, step) = (office.on("b").via(0), Duration::from_millis(100));
    (0..65).for_each(|_| notebook.ponder(step).unwrap());
    let sender = tokio::spawn(async move {
        while notebook.ponder(step).is_ok() {
            sleep(step).await;
        }
    });
    office.shut_down("a").await;
    sender.abort();
    assert_eq!(office.lost_keys("b", 0..1).await, [0; 0]);
}

#[tokio::test(start_paused = true)]
async fn k21_new_keys_start_on_the_healthy_nodes() {
    let office = healthy_office().await;
    office.journal.lock().failing_nodes = vec!["c", "d"];
    let office = office.with(&["c", "d"]).await;
    let before = office.journal.lock().starts;
    for key in 200..300 {
        office.write_keys("a", key..key + 1).await;
    }
    assert!(office.journal.lock().starts - before <= 100 + 4 * 2, "each coordinator tries a node once");
}

#[tokio::test(start_paused = true)]
async fn k20_a_permanent_process_leaves_a_node_that_cannot_start_it() {
    let office = Office::of(&["a"], Notebooks::merging).await;
    office.start_permanent("a", 20).await;
    office.journal.lock().failing_nodes = vec!["c"];
    let mut office = office.with(&["b", "c"]).await;
    office.crash("a").await;
    office.settled(20).await;
    office.journal.lock().failing_nodes.clear();
    office.crash("b").await;
    office.settled(20).await;
}

#[tokio::test(start_paused = true)]
async fn k22_a_node_whose_init_hangs_holds_up_one_process_by_joining() {
    let office = healthy_office().await;
    office.journal.lock().hanging_nodes = vec!["c"];
    let office = office.with(&["c"]).await;
    let mut failed = 0;
    for _ in 0..3 {
        sleep(Duration::from_secs(20)).await;
        for key in 0..200 {
            failed += usize::from(office.on("a").via(key).read().await.is_err());
        }
    }
    assert_eq!(failed, 1);
}
