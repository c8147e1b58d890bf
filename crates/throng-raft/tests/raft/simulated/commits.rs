//! Commits and reads while leaders change.

use std::time::Duration;

use futures_util::future::join_all;
use throng_cluster::__private::{Lane, Port};
use throng_durable::{Revision, Space, StoreError, Transaction, limits::VALUE_BYTES_MAX};
use throng_raft::{PlantedFault, RaftOptions};
use throng_test_support::Log;
use tokio::time::{sleep, timeout};

use crate::simulated::{
    count, fill, get,
    nodes::{Nodes, VOTERS},
    put, seconds, space,
};

/// The number of 20 acknowledged commits that are left after a power loss of all voters.
async fn commits_after_power_loss(seed: u64, skips_syncs: bool) -> usize {
    let mut nodes = Nodes::three_with(seed, RaftOptions::default()).await;
    sleep(seconds(2)).await;
    for name in VOTERS.iter() {
        nodes.cluster.disk(name).skip_syncs(skips_syncs);
    }
    fill(&nodes.store("a"), "key", 20, 10).await;
    nodes.crash_all().await;
    // Any majority has them.
    nodes.start_all([VOTERS[seed as usize % 3], VOTERS[(seed as usize + 1) % 3]]).await;
    count(&nodes.store(VOTERS[seed as usize % 3])).await
}

#[tokio::test(start_paused = true)]
async fn u2_acknowledged_commits_survive_a_power_loss_of_all_voters() {
    for seed in 0..6 {
        assert_eq!(commits_after_power_loss(seed, false).await, 20, "seed {seed}");
    }
    assert_eq!(commits_after_power_loss(0, true).await, 0, "the control has passed");
}

/// The leader is cut off, and a read reaches it after its successor has committed.
async fn read_on_former_leader(fault: Option<PlantedFault>) -> Option<String> {
    let mut nodes = Nodes::three_with_fault(fault).await;
    let [leader, follower, _] = nodes.ranks().await;
    put(&nodes.store(leader), "k", "old").await.unwrap();
    nodes.cluster.pause(leader);
    nodes.cluster.partition(&[leader]);
    put(&nodes.store(follower), "k", "new").await.unwrap();
    // The read begins before the node has noticed anything.
    let store = nodes.store(leader);
    let mut read = Box::pin(get(&store, "k"));
    assert!(timeout(Duration::ZERO, &mut read).await.is_err());
    nodes.cluster.resume(leader);
    read.await.ok().flatten()
}

#[tokio::test(start_paused = true)]
async fn u3_a_former_leader_answers_no_read() {
    assert_eq!(read_on_former_leader(None).await, None);
    assert_eq!(read_on_former_leader(Some(PlantedFault::ReadWithoutQuorum)).await.as_deref(), Some("old"));
}

/// The leader commits a transaction of a client, and dies before its reply has left.
async fn commit_whose_reply_is_lost(fault: Option<PlantedFault>) -> Result<Vec<Revision>, StoreError> {
    let mut nodes = Nodes::three_with_fault(fault).await;
    nodes.start_all(["client"]).await;
    let ([leader, follower, _], feed) = (nodes.ranks().await, Space::with_feed("feed"));
    nodes.cluster.cut_one_way(leader, "client");
    let (client, transaction) =
        (nodes.store("client"), Transaction::new().require(&feed, "k", None).put(&feed, "k", ""));
    let commit = tokio::spawn(async move { client.commit(transaction).await });
    while nodes.store(follower).get(&feed, b"k").await.unwrap().is_none() {}
    nodes.crash(leader).await;
    commit.await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn u5_a_commit_is_repeated_at_the_next_leader_and_applied_once() {
    assert_eq!(commit_whose_reply_is_lost(None).await, Ok(vec![Revision(1)]));
    assert_eq!(
        commit_whose_reply_is_lost(Some(PlantedFault::RepeatIsApplied)).await,
        Err(StoreError::Conflict)
    );
}

/// Restate #4129: a batch beyond the size of a message was repeated for ever.
#[tokio::test(start_paused = true)]
async fn u4_a_batch_that_exceeds_a_message_is_committed_in_parts() {
    let nodes = Nodes::three().await;
    let store = nodes.store(nodes.ranks().await[1]);
    let large = |number: u8| {
        let put = |transaction: Transaction, half| {
            transaction.put(&space(), [number, half], vec![0; VALUE_BYTES_MAX - 100])
        };
        store.commit([0, 1].into_iter().fold(Transaction::new(), put))
    };
    assert!(join_all((0..9).map(large)).await.iter().all(Result::is_ok));
    assert_eq!(count(&store).await, 18);
}

/// With openraft's own timeout, the leader of a busy machine heard no answer to its heartbeats.
#[tokio::test(start_paused = true)]
async fn u33_round_trips_that_take_longer_than_a_heartbeat_cause_no_outage() {
    let nodes = Nodes::three().await;
    let [leader, first, second] = nodes.ranks().await;
    let term = nodes.store(leader).replication().unwrap().term;
    for other in [first, second].iter() {
        nodes.cluster.delay(leader, other, Duration::from_millis(130));
    }
    for _ in 0..5 {
        sleep(seconds(2)).await;
        assert_eq!(nodes.store(first).outage(), None);
        get(&nodes.store(first), "k").await.unwrap();
        put(&nodes.store(first), "k", "v").await.unwrap();
    }
    assert_eq!(nodes.store(first).replication().unwrap().term, term);
}

#[tokio::test(start_paused = true)]
async fn u33_a_leader_that_hears_no_answers_is_replaced() {
    let nodes = Nodes::three().await;
    let [leader, first, second] = nodes.ranks().await;
    for other in [first, second].iter() {
        nodes.cluster.cut_one_way(other, leader);
    }
    put(&nodes.store(first), "k", "v").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn u33_a_flood_on_the_links_causes_no_election() {
    let nodes = Nodes::three().await;
    let [leader, first, second] = nodes.ranks().await;
    let term = nodes.store(leader).replication().unwrap().term;
    let node = nodes.cluster.nodes().find(|node| node.name() == leader).unwrap();
    let (port, bulk) = (Port::new(node.cluster(), "flood"), vec![0; 4 << 20]);
    for _ in 0..20 {
        for follower in [first, second] {
            nodes.cluster.delay(leader, follower, Duration::from_millis(10));
            while port.notify(follower, Lane::Stream(1), &bulk).is_ok() {}
        }
        sleep(Duration::from_millis(100)).await;
        assert!(node.cluster().nodes().iter().all(|other| other.queued_bytes > 1 << 20), "the links keep up");
    }
    put(&nodes.store(leader), "k", "v").await.unwrap();
    assert_eq!(nodes.store(first).replication().unwrap().term, term);
}

#[tokio::test(start_paused = true)]
async fn a_lost_voter_does_not_fill_the_log_unless_the_events_of_openraft_are_asked_for() {
    for log_openraft in [false, true] {
        let (log, _guard) = Log::capture_of("info");
        let mut nodes =
            Nodes::three_with(0, RaftOptions::default().with(|options| options.log_openraft = log_openraft))
                .await;
        nodes.crash(nodes.ranks().await[0]).await;
        sleep(seconds(10)).await;
        assert_eq!(log.lines_with("openraft").len() > 50, log_openraft, "{}", log.text());
        assert!(
            log_openraft
                || (log.lines().len() < 40 && !log.lines_with("is now the leader of the store").is_empty()),
            "{}",
            log.text()
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_run_with_the_same_seed_repeats() {
    let run = async || {
        let mut nodes = Nodes::three_with(7, RaftOptions::default()).await;
        let [leader, follower, _] = nodes.ranks().await;
        fill(&nodes.store(follower), "key", 5, 10).await;
        nodes.lose(leader).await;
        nodes.start_all([leader]).await;
        nodes.cluster.frames()
    };
    let (first, second) = (run().await, run().await);
    assert_eq!(first.iter().zip(&second).find(|(first, second)| first != second), None);
    assert_eq!(first.len(), second.len());
}
