//! Nodes on which `init` fails or hangs, as after a bad release. They have few processes, and so attracted
//! all others.

use std::time::Duration;

use tokio::time::sleep;

use super::{NotebookCluster, Notebooks, notebook::RemoteNotebookClient};

/// Two healthy nodes with 200 written keys.
async fn healthy_cluster() -> NotebookCluster {
    let fixture = NotebookCluster::of(&["a", "b"], Notebooks::merging).await;
    fixture.write_keys("a", 0..200).await;
    fixture
}

#[tokio::test(start_paused = true)]
async fn k22_a_drain_finds_the_healthy_node_among_those_whose_init_fails_or_hangs() {
    for (failing, hanging) in [(vec!["c", "d"], vec![]), (vec!["c"], vec!["d"]), (vec![], vec!["c", "d"])] {
        let fixture = healthy_cluster().await;
        fixture.journal.lock().failing_nodes = failing;
        fixture.journal.lock().hanging_nodes = hanging;
        let mut fixture = fixture.with(&["c", "d"]).await;
        fixture.shut_down("a").await;
        assert_eq!(fixture.lost_keys("b", 0..200).await, [0; 0]);
    }
}

#[tokio::test(start_paused = true)]
async fn k22_a_drain_ends_in_time_if_init_is_slow_on_all_nodes() {
    let mut fixture = NotebookCluster::of(&["a", "b", "c", "d"], Notebooks::merging).await;
    fixture.write_keys("a", 0..40).await;
    fixture.journal.lock().init_time = Duration::from_secs(8);
    fixture.shut_down("a").await;
    fixture.settled(40).await;
    assert_eq!(fixture.lost_keys("b", 0..40).await, [0; 0]);
}

#[tokio::test(start_paused = true)]
async fn k22_a_process_with_a_steady_backlog_moves() {
    let mut fixture = NotebookCluster::of(&["a"], Notebooks::merging).await;
    fixture.write_keys("a", 0..1).await;
    fixture.start("b").await;
    let (notebook, step) = (fixture.on("b").via(0), Duration::from_millis(100));
    (0..65).for_each(|_| notebook.stall(step).unwrap());
    let sender = tokio::spawn(async move {
        while notebook.stall(step).is_ok() {
            sleep(step).await;
        }
    });
    fixture.shut_down("a").await;
    sender.abort();
    assert_eq!(fixture.lost_keys("b", 0..1).await, [0; 0]);
}

#[tokio::test(start_paused = true)]
async fn k21_new_keys_start_on_the_healthy_nodes() {
    let fixture = healthy_cluster().await;
    fixture.journal.lock().failing_nodes = vec!["c", "d"];
    let fixture = fixture.with(&["c", "d"]).await;
    let before = fixture.journal.lock().starts;
    for key in 200..300 {
        fixture.write_keys("a", key..key + 1).await;
    }
    assert!(fixture.journal.lock().starts - before <= 100 + 4 * 2, "each coordinator tries a node once");
}

#[tokio::test(start_paused = true)]
async fn k20_a_permanent_process_leaves_a_node_that_cannot_start_it() {
    let fixture = NotebookCluster::of(&["a"], Notebooks::merging).await;
    fixture.start_permanent("a", 20).await;
    fixture.journal.lock().failing_nodes = vec!["c"];
    let mut fixture = fixture.with(&["b", "c"]).await;
    fixture.crash("a").await;
    fixture.settled(20).await;
    fixture.journal.lock().failing_nodes.clear();
    fixture.crash("b").await;
    fixture.settled(20).await;
}

#[tokio::test(start_paused = true)]
async fn k22_a_joining_node_whose_init_hangs_blocks_only_one_process() {
    let fixture = healthy_cluster().await;
    fixture.journal.lock().hanging_nodes = vec!["c"];
    let fixture = fixture.with(&["c"]).await;
    let mut failed = 0;
    for _ in 0..3 {
        sleep(Duration::from_secs(20)).await;
        for key in 0..200 {
            failed += usize::from(fixture.on("a").via(key).read().await.is_err());
        }
    }
    assert_eq!(failed, 1);
}
