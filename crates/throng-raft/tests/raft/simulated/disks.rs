//! Disks that are full or slow, and the sizes of files.

use std::path::Path;

use throng_durable::VoterRole;
use throng_raft::RaftOptions;
use tokio::time::{Instant, sleep};

use crate::simulated::{
    assert_names, count, fill,
    nodes::{Nodes, VOTERS},
    put, seconds,
};

#[tokio::test(start_paused = true)]
async fn u5_a_voter_with_a_full_disk_goes_on_as_a_client_and_returns_by_itself() {
    let mut nodes = Nodes::three().await;
    let [leader, follower, _] = nodes.ranks().await;
    nodes.cluster.disk(leader).set_full(true);
    fill(&nodes.store(leader), "key", 10, 10).await;
    nodes.until("it has failed", |nodes| nodes.role(follower, leader) == Some(VoterRole::Failed)).await;
    assert_names(nodes.store(follower).replication().unwrap().warning.unwrap(), "no space left");
    assert!(!nodes.is_ready(leader));
    nodes.cluster.disk(leader).set_full(false);
    nodes.make_leader(leader).await;
    assert_eq!(count(&nodes.store(leader)).await, 10);
}

/// etcd #945: the members did not start again after all their disks had been full.
#[tokio::test(start_paused = true)]
async fn u5_the_store_serves_again_after_all_disks_were_full() {
    let mut nodes = Nodes::three().await;
    fill(&nodes.store("a"), "key", 10, 10).await;
    for name in VOTERS.iter() {
        nodes.cluster.disk(name).set_full(true);
    }
    assert_names(put(&nodes.store("a"), "key0", "more").await.unwrap_err(), "no space left");
    nodes.crash("b").await;
    for name in VOTERS.iter() {
        nodes.cluster.disk(name).set_full(false);
    }
    nodes.start_all(["b"]).await;
    assert_eq!(count(&nodes.store("b")).await, 10);
}

/// etcd #15247: a leader with a stalled disk kept its place.
#[tokio::test(start_paused = true)]
async fn u33_a_leader_whose_disk_stalls_hands_over() {
    let mut nodes = Nodes::three().await;
    let [leader, follower, _] = nodes.ranks().await;
    nodes.cluster.disk(leader).set_sync_time(seconds(3_600));
    let store = nodes.store(follower);
    for number in 0..100 {
        let began = Instant::now();
        put(&store, &format!("key{number}"), "").await.unwrap();
        assert!(began.elapsed() < seconds(5), "a call would have timed out");
        sleep(seconds(1) / 10).await;
    }
    let replication = store.replication().unwrap();
    assert!(replication.leader.is_some_and(|name| name != leader));
    assert_names(replication.warning.unwrap(), &format!("the disk of {leader} is not responding"));
}

/// redb #810: commits without a sync grow the file.
#[tokio::test(start_paused = true)]
async fn u32_the_files_do_not_grow_while_the_same_keys_are_written() {
    let mut nodes =
        Nodes::only_voter(0, RaftOptions::default().with(|options| options.log_bytes_max = 500_000));
    nodes.start_all(["a"]).await;
    let (disk, mut sizes) = (nodes.cluster.disk("a"), Vec::new());
    for _ in 0..60 {
        fill(&nodes.store("a"), "key", 10, 30_000).await;
        sleep(seconds(1)).await;
        sizes.push(disk.files().values().sum::<u64>());
    }
    assert!(sizes[30..].iter().max() <= sizes[..30].iter().max() && sizes[59] < 9_000_000, "{sizes:?}");
}

/// redb #1055: opening a large file took minutes after a crash.
#[tokio::test(start_paused = true)]
async fn u32_without_the_verification_a_start_after_a_crash_reads_little() {
    let mut nodes = Nodes::new(0, RaftOptions::default().with(|options| options.log_bytes_max = 0));
    nodes.voters = vec!["a"];
    nodes.start_all(["a"]).await;
    fill(&nodes.store("a"), "key", 100, 100_000).await;
    sleep(seconds(3)).await;
    for verifies in [false, true] {
        put(&nodes.store("a"), "key0", "unsynced").await.unwrap();
        nodes.crash("a").await;
        let before = nodes.cluster.disk("a").bytes_read();
        nodes.options.verify_at_start = verifies;
        nodes.start_all(["a"]).await;
        let read = nodes.cluster.disk("a").bytes_read() - before;
        assert!(if verifies { read > 9_000_000 } else { read < 2_000_000 }, "{read} bytes were read");
    }
    assert_eq!(count(&nodes.store("a")).await, 100);
}

#[tokio::test(start_paused = true)]
async fn u30_a_folder_that_is_removed_under_a_running_voter_is_replaced() {
    let mut nodes = Nodes::three().await;
    let [leader, follower, _] = nodes.ranks().await;
    fill(&nodes.store(leader), "before", 5, 10).await;
    nodes.cluster.disk(leader).wipe();
    nodes.until("it is not ready", |nodes| !nodes.is_ready(leader)).await;
    fill(&nodes.store(follower), "after", 5, 10).await;
    nodes.make_leader(leader).await;
    assert_eq!(count(&nodes.store(leader)).await, 10);
}

#[tokio::test(start_paused = true)]
async fn u32_a_follower_that_falls_behind_does_not_keep_the_leader_from_purging() {
    let mut nodes =
        Nodes::three_with(0, RaftOptions::default().with(|options| options.log_bytes_max = 200_000)).await;
    let [leader, _, slow] = nodes.ranks().await;
    nodes.cluster.disk(slow).set_sync_time(seconds(3) / 2);
    for _ in 0..25 {
        fill(&nodes.store(leader), "key", 2, 900_000).await;
        sleep(seconds(1)).await;
    }
    let log_bytes = nodes.cluster.disk(leader).files()[Path::new("/data/log.redb")];
    assert!(log_bytes < 25_000_000, "the log has {log_bytes} bytes, of 45 MB that were written");
}

#[tokio::test(start_paused = true)]
async fn u5_a_voter_with_a_stalled_disk_collects_no_more_than_a_limit_of_requests() {
    let mut nodes = Nodes::three().await;
    let [leader, _, stalled] = nodes.ranks().await;
    nodes.cluster.disk(stalled).set_sync_time(seconds(3_600));
    put(&nodes.store(leader), "k", "v").await.unwrap();
    sleep(seconds(240)).await;
    let processes = nodes.node(stalled).processes().count();
    assert!(processes < 300, "{processes} processes run");
}
