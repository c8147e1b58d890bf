//! Voters that have missed entries which the leader has purged.

use std::time::Duration;

use throng_durable::VoterRole;
use throng_raft::{PlantedFault, RaftOptions};
use throng_test::SimulatedDisk;
use throng_test_support::Log;
use tokio::time::sleep;

use crate::simulated::{count, fill, nodes::Nodes, put, seconds};

fn short_log() -> RaftOptions {
    RaftOptions::default().with(|options| options.log_bytes_max = 20_000)
}

fn has_file(disk: &SimulatedDisk, name: &str) -> bool {
    disk.files().keys().any(|path| path.ends_with(name))
}

/// Returns the voter that has missed the keys, and does not run.
async fn leave_behind(nodes: &mut Nodes, keys: usize, bytes: usize) -> &'static str {
    let [leader, _, behind] = nodes.ranks().await;
    nodes.crash(behind).await;
    fill(&nodes.store(leader), "key", keys, bytes).await;
    sleep(seconds(3)).await;
    behind
}

/// A voter loses its power at one step of its start and of a snapshot. Returns how many of 8 keys it has in
/// the end, or `None` if it has fewer steps. etcd #13967, rqlite #2747.
async fn keys_after_power_loss(step: u64, fault: Option<PlantedFault>) -> Option<usize> {
    let mut nodes = Nodes::three_with(step, short_log().plant(fault)).await;
    let behind = leave_behind(&mut nodes, 8, 10_000).await;
    let disk = nodes.cluster.disk(behind);
    nodes.start(behind).await;
    disk.lose_power_at(step);
    nodes.until("the power is lost or not", |nodes| !disk.has_power() || nodes.is_ready(behind)).await;
    if disk.has_power() {
        return None;
    }
    nodes.crash(behind).await;
    nodes.start_all([behind]).await;
    assert!(!has_file(&disk, "snapshot.partial"));
    nodes.make_leader(behind).await;
    Some(count(&nodes.store(behind)).await)
}

#[tokio::test(start_paused = true)]
async fn u32_a_power_loss_at_any_step_of_a_snapshot_loses_nothing() {
    let mut steps = 0;
    while let Some(keys) = keys_after_power_loss(steps + 1, None).await {
        steps += 1;
        assert_eq!(keys, 8, "step {steps}");
    }
    assert!(steps > 30, "no snapshot was sent: there are only {steps} steps");
    for step in steps - 10..steps + 20 {
        if keys_after_power_loss(step, Some(PlantedFault::IndexSavedSeparately))
            .await
            .is_some_and(|keys| keys < 8)
        {
            return;
        }
    }
    panic!("the control has passed");
}

/// openraft #1706: the log was purged during a long transfer, so the next snapshot had to follow.
#[tokio::test(start_paused = true)]
async fn u32_the_leader_keeps_its_log_during_a_slow_snapshot_and_commits_go_on() {
    let (log, _guard) = Log::capture_of("info");
    let mut nodes = Nodes::three_with(0, short_log()).await;
    let behind = leave_behind(&mut nodes, 40, 100_000).await;
    let [leader, ..] = nodes.ranks().await;
    nodes.cluster.disk(behind).wipe();
    nodes.cluster.delay(leader, behind, Duration::from_millis(45));
    nodes.cluster.disk(behind).set_sync_time(seconds(1));
    nodes.start(behind).await;
    let mut written = 0;
    while nodes.role(leader, behind) != Some(VoterRole::Learner)
        || log.lines_with("installed a snapshot").is_empty()
    {
        assert!(!nodes.is_ready(behind));
        put(&nodes.store(leader), &format!("more{written}"), [0; 5_000]).await.unwrap();
        written += 1;
        sleep(seconds(1) / 20).await;
    }
    assert!(written * 5_000 > 10 * short_log().log_bytes_max, "only {written} commits were made meanwhile");
    nodes.cluster.disk(behind).set_sync_time(Duration::from_millis(1));
    nodes.make_leader(behind).await;
    assert_eq!(log.lines_with("installed a snapshot").len(), 1, "{}", log.text());
    assert_eq!(count(&nodes.store(behind)).await as u64, 40 + written);
}

#[tokio::test(start_paused = true)]
async fn u32_a_snapshot_begins_again_when_its_sender_dies() {
    let mut nodes = Nodes::three_with(0, short_log()).await;
    let behind = leave_behind(&mut nodes, 30, 100_000).await;
    let ([leader, ..], disk) = (nodes.ranks().await, nodes.cluster.disk(behind));
    nodes.start(behind).await;
    nodes.until("the snapshot has begun", |_| has_file(&disk, "snapshot.partial")).await;
    nodes.lose(leader).await;
    nodes.start_all([leader]).await;
    nodes.make_leader(behind).await;
    assert_eq!(count(&nodes.store(behind)).await, 30);
}
