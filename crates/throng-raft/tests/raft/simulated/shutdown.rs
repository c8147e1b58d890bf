//! Orderly stops, and readiness.

use std::time::Duration;

use throng_durable::StoreError;
use throng_raft::OpenRaftError;
use tokio::time::{Instant, sleep};

use crate::simulated::{
    count, fill, get,
    nodes::{Nodes, VOTERS},
    put, seconds,
};

#[tokio::test(start_paused = true)]
async fn u33_a_rolling_restart_needs_no_election_timeout() {
    let mut nodes = Nodes::three().await;
    nodes.start_all(["client"]).await;
    let (client, (stop, mut should_stop)) = (nodes.store("client"), tokio::sync::oneshot::channel::<()>());
    let writer = tokio::spawn(async move {
        let (mut longest, mut written) = (Duration::ZERO, 0);
        while should_stop.try_recv().is_err() {
            let began = Instant::now();
            put(&client, &format!("key{written}"), "").await.unwrap();
            (longest, written) = (longest.max(began.elapsed()), written + 1);
            sleep(Duration::from_millis(20)).await;
        }
        (longest, written)
    });
    for _ in 0..3 {
        let [leader, ..] = nodes.ranks().await;
        nodes.stop(leader).await;
        nodes.start_all([leader]).await;
    }
    stop.send(()).unwrap();
    let (longest, written) = writer.await.unwrap();
    assert!(longest < nodes.options.election_timeout, "a commit took {longest:?} of virtual time");
    assert_eq!(count(&nodes.store("a")).await, written);
}

/// DurableServer #32: the store stopped before the processes had saved their state.
#[tokio::test(start_paused = true)]
async fn u33_voters_that_stop_together_stay_for_the_commits_of_the_last_node() {
    let mut nodes = Nodes::three().await;
    let [leader, follower, last] = nodes.ranks().await;
    let stops = [nodes.stop(leader), nodes.stop(follower)];
    for number in 0..20 {
        put(&nodes.store(last), &format!("key{number}"), "").await.unwrap();
        sleep(Duration::from_millis(100)).await;
    }
    nodes.stop(last).await;
    futures_util::future::join_all(stops).await;
    nodes.start_all(VOTERS).await;
    assert_eq!(count(&nodes.store(last)).await, 20);
}

#[tokio::test(start_paused = true)]
async fn u33_a_voter_is_ready_when_it_has_caught_up_and_stays_ready_in_an_election() {
    let mut nodes = Nodes::three().await;
    let [leader, other, behind] = nodes.ranks().await;
    nodes.crash(behind).await;
    fill(&nodes.store(leader), "key", 30, 100_000).await;
    nodes.cluster.disk(behind).set_sync_time(seconds(1) / 2);
    let store = nodes.start(behind).await;
    let lag =
        || store.replication().unwrap().voters.into_iter().find(|voter| voter.name == behind).unwrap().lag;
    nodes.until("its lag is known", |_| lag().is_some_and(|lag| lag >= 10)).await;
    assert!(!nodes.is_ready(behind));
    nodes.until_ready().await;
    assert_eq!(lag(), Some(0));

    nodes.cluster.disk(behind).set_sync_time(Duration::from_millis(1));
    nodes.crash(leader).await;
    let is_ready = |nodes: &Nodes| nodes.is_ready(other) && nodes.is_ready(behind);
    let has_successor = || store.replication().unwrap().leader.is_some_and(|name| name != leader);
    nodes.until("another voter leads", |nodes| has_successor() || !is_ready(nodes)).await;
    sleep(seconds(1) / 10).await;
    assert!(is_ready(&nodes));
}

#[tokio::test(start_paused = true)]
async fn a_closed_store_refuses_work_and_its_server_opens_it_again() {
    let nodes = Nodes::three().await;
    let (store, node) = (nodes.store("a"), nodes.cluster.nodes().next().unwrap());
    put(&store, "k", "v").await.unwrap();
    assert!(matches!(
        throng_raft::open(node.cluster(), "/other", VOTERS).await,
        Err(OpenRaftError::AlreadyOpen(_))
    ));
    store.close().await.unwrap();
    assert_eq!(get(&store, "k").await, Err(StoreError::unavailable("it was closed")));
    assert!(!nodes.is_ready("a"));
    node.start(&store).await.unwrap();
    assert_eq!(get(&store, "k").await.unwrap().as_deref(), Some("v"));
    nodes.until_ready().await;
}
