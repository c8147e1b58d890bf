//! What the status says of a store that is not well, and a store whose disks fill up (U58, U61).

use std::time::Duration;

use throng_durable::{Replication, StoreId};
use throng_raft::RaftOptions;
use tokio::time::sleep;

use crate::simulated::{
    assert_names, count, fill, fill_the_disk_and_free_it,
    nodes::{Nodes, VOTERS},
    put, seconds,
};

fn status(nodes: &Nodes, name: &str) -> Replication {
    nodes.store(name).replication().unwrap()
}

async fn until_warning(nodes: &Nodes, name: &str, part: &str) {
    nodes
        .until(part, |nodes| status(nodes, name).warning.is_some_and(|warning| warning.contains(part)))
        .await;
    assert_eq!(status(nodes, name).spare_voters, 0);
}

async fn until_well(nodes: &Nodes, name: &str) {
    nodes.until("a voter is spare", |nodes| status(nodes, name).spare_voters == 1).await;
    assert_eq!(status(nodes, name).warning, None);
}

#[tokio::test(start_paused = true)]
async fn u61_a_voter_that_its_own_settings_do_not_list_votes_also_after_losing_its_folder() {
    let mut nodes = Nodes::three().await;
    nodes.stop("c").await;
    nodes.voters = vec!["a", "b", "d"];
    for _ in 0..2 {
        nodes.start_all(["c"]).await;
        for name in VOTERS {
            until_well(&nodes, name).await;
        }
        nodes.lose("c").await;
    }
}

#[tokio::test(start_paused = true)]
async fn u61_a_slow_disk_is_a_warning_also_while_the_store_is_idle() {
    let mut nodes = Nodes::three().await;
    let [leader, _, slow] = nodes.ranks().await;
    until_well(&nodes, leader).await;
    nodes.cluster.disk(slow).set_sync_time(seconds(1));
    until_warning(&nodes, leader, &format!("the disk of {slow} is slow")).await;
    nodes.cluster.disk(slow).set_sync_time(Duration::from_millis(1));
    until_well(&nodes, leader).await;
}

/// TCP turns lost packets into stalls.
#[tokio::test(start_paused = true)]
async fn u61_a_link_that_keeps_stalling_is_a_warning() {
    let nodes = Nodes::three().await;
    let [leader, _, lossy] = nodes.ranks().await;
    for _ in 0..6 {
        nodes.cluster.partition(&[lossy]);
        sleep(Duration::from_millis(600)).await;
        nodes.cluster.repair().await;
        sleep(Duration::from_millis(400)).await;
    }
    until_warning(&nodes, leader, &format!("messages between {lossy} and another voter are late")).await;
    until_well(&nodes, leader).await;
}

#[tokio::test(start_paused = true)]
async fn u61_a_lost_majority_names_the_way_out() {
    let mut nodes = Nodes::three().await;
    for name in ["b", "c"] {
        nodes.lose(name).await;
    }
    for name in ["b", "c"] {
        nodes.start(name).await;
    }
    for name in VOTERS {
        until_warning(&nodes, name, "b and c have lost their data").await;
        assert_names(status(&nodes, name).warning.unwrap(), "throng store recover");
    }
}

#[tokio::test(start_paused = true)]
async fn u61_a_restore_with_the_old_expected_id_names_the_setting() {
    let mut nodes =
        Nodes::new(0, RaftOptions::default().with(|options| options.expect_id = Some(StoreId(7))));
    let node = nodes.cluster.start("a").await;
    throng_store::open(&node, "/data").await.unwrap().close().await.unwrap();
    nodes.cluster.crash("a").await;
    for name in VOTERS {
        nodes.start(name).await;
    }
    for name in VOTERS {
        until_warning(&nodes, name, "a has a restored backup").await;
        assert_names(status(&nodes, name).warning.unwrap(), "remove `expect_id`");
    }
}

#[tokio::test(start_paused = true)]
async fn u61_a_voter_with_a_full_disk_keeps_its_size() {
    let mut nodes = Nodes::three().await;
    let [leader, full, _] = nodes.ranks().await;
    nodes.cluster.disk(full).set_full(true);
    fill(&nodes.store(leader), "key", 2, 10).await;
    until_warning(&nodes, leader, "no space left").await;
    assert!(status(&nodes, leader).voters.iter().all(|voter| voter.bytes > Some(0)));
}

#[tokio::test(start_paused = true)]
async fn u58_disks_that_fill_together_still_read_export_and_delete_and_compaction_frees_them() {
    let mut nodes = Nodes::new(0, RaftOptions::default());
    for name in VOTERS {
        nodes.cluster.disk(name).set_capacity(20 << 20);
    }
    nodes.start_all(VOTERS).await;
    let store = nodes.store("a");
    fill_the_disk_and_free_it(&store).await;
    for name in VOTERS {
        let bytes: u64 = nodes.cluster.disk(name).files().values().sum();
        assert!(bytes < 2 << 20, "{name} keeps {bytes} bytes");
    }
    until_well(&nodes, "a").await;
    put(&store, "more", vec![1; 60_000]).await.unwrap();
    assert_eq!(count(&store).await, 2);
}

#[tokio::test(start_paused = true)]
async fn u58_a_store_without_a_spare_voter_is_not_compacted() {
    let mut nodes = Nodes::three().await;
    let [leader, _, absent] = nodes.ranks().await;
    nodes.crash(absent).await;
    until_warning(&nodes, leader, "not responding").await;
    assert_names(nodes.store(leader).compact().await.unwrap_err(), "no majority meanwhile");
}
