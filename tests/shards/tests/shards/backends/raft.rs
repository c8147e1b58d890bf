//! Shards with several voters, and their recovery.

use std::time::Duration;

use throng::{
    Node, readiness,
    store::replicated::{self, RaftOptions, recover},
};
use throng_durable::{Store, VoterRole};
use throng_test::{SimulatedCluster, SimulatedNode};
use throng_test_support::{Log, eventually, soon, store::Storage};
use tokio::time::sleep;

use super::{
    accepting, assert_fails, assert_is_locked_out,
    contract::{commit_largest, open},
    keys, lock_out,
    places::Voter,
    put,
};

const VOTERS: [&str; 3] = ["a", "b", "c"];

async fn start_node(cluster: &mut SimulatedCluster, name: &str) -> SimulatedNode {
    cluster.start_with_seeds(name, &Vec::from_iter(VOTERS.iter().filter(|seed| **seed != name))).await
}

async fn open_named(node: &SimulatedNode, name: &str, voters: &[&str]) -> Store {
    let options = RaftOptions::default().with(|options| options.name = name.to_owned());
    replicated::open_with(node.cluster(), format!("/{name}"), voters, options).await.unwrap()
}

async fn start<const N: usize>(cluster: &mut SimulatedCluster, names: [&str; N]) -> [Store; N] {
    let mut stores = Vec::new();
    for name in names {
        stores.push(open_named(&start_node(cluster, name).await, "store", &VOTERS).await);
    }
    let is_ready = |store: &Store| store.outage().is_none() && readiness::failing(store.node()).is_empty();
    eventually("the nodes are ready", || stores.iter().all(is_ready)).await;
    stores.try_into().unwrap()
}

#[tokio::test(start_paused = true)]
async fn z4_the_lock_out_names_the_connected_programs_that_it_would_stop() {
    let mut cluster = SimulatedCluster::with_seed(1);
    let [a, b, _only_a_voter, client] = start(&mut cluster, ["a", "b", "c", "client"]).await;
    let _without_store = start_node(&mut cluster, "web").await;
    let a = accepting(a);
    put(&b, "before").await.unwrap();
    assert_fails(a.own_backend().require_shards().await, "would lock out b and client;");
    put(&client, "still").await.unwrap();

    let b = accepting(b);
    cluster.partition(&["client"]);
    lock_out(&a).await;
    cluster.repair().await;
    soon("the client is back", client.wait_until_available()).await;
    assert_is_locked_out(&client).await;
    lock_out(&b).await;
    assert_eq!(keys(&b).await, ["before", "still"]);
}

#[tokio::test(start_paused = true)]
async fn z4_voters_that_know_no_shards_serve_a_shard_and_pass_its_lock_out_on() {
    let mut cluster = SimulatedCluster::with_seed(2);
    let [mut voters @ .., client] = start(&mut cluster, ["a", "b", "c", "client"]).await;
    let client = accepting(client);
    lock_out(&client).await;
    put(&client, "kept").await.unwrap();
    // It purges the logs, so the lock-out has to travel in snapshots.
    client.compact().await.unwrap();
    for (name, voter) in VOTERS.into_iter().zip(&mut voters) {
        cluster.crash(name).await;
        cluster.disk(name).wipe();
        [*voter] = start(&mut cluster, [name]).await;
        assert_is_locked_out(voter).await;
    }
    assert_eq!(keys(&client).await, ["kept"]);
}

#[tokio::test(start_paused = true)]
async fn z7_the_largest_routed_commit_passes_the_links() {
    let mut cluster = SimulatedCluster::with_seed(3);
    let stores = start(&mut cluster, ["a", "b", "c", "client"]).await;
    commit_largest(&stores[3]).await;
}

#[tokio::test(start_paused = true)]
async fn z8_further_shards_leave_a_node_ready_and_quiet_without_their_voters() {
    let mut cluster = SimulatedCluster::with_seed(4);
    let a = cluster.start("a").await;
    let b = cluster.start("b").await;
    let (log, _guard) = Log::capture();
    let home = accepting(open_named(&a, "home", &["a"]).await);
    let _voter = open_named(&b, "two", &["b"]).await;
    let two = open_named(&a, "two", &["b"]).await;
    let absent = open_named(&a, "absent", &["x", "y", "z"]).await;
    let incomplete = open_named(&a, "incomplete", &["a", "y", "z"]).await;
    for shard in [&two, &absent, &incomplete] {
        shard.own_backend().accept_shards(false);
        a.start(shard).await.unwrap();
    }
    for (store, key) in [(&home, "home"), (&two, "two")] {
        soon("the store is created", store.wait_until_available()).await;
        put(store, key).await.unwrap();
        assert_eq!(keys(store).await, [key]);
    }
    sleep(Duration::from_secs(100)).await;
    for name in ["absent", "incomplete"] {
        let lines = log.lines_with(name);
        assert!(lines.len() == 1 && lines[0].contains("INFO"), "{lines:?}");
    }

    assert_fails(put(&absent, "k").await, "x, y and z");
    cluster.crash("b").await;
    assert_fails(put(&two, "k").await, "b is not responding");
    absent.close().await.unwrap();
    assert_eq!(readiness::failing(&a), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn z8_a_voter_of_a_further_shard_is_unready_while_it_catches_up_but_not_in_an_outage() {
    let mut cluster = SimulatedCluster::with_seed(6);
    let _stores = start(&mut cluster, VOTERS).await;
    cluster.crash("c").await;
    cluster.disk("c").wipe();
    let node = start_node(&mut cluster, "c").await;
    let shard = open_named(&node, "store", &VOTERS).await;
    shard.own_backend().accept_shards(false);
    eventually("it catches up", || readiness::failing(&node) == ["store"]).await;
    eventually("it is ready", || readiness::failing(&node).is_empty()).await;
    assert_eq!(shard.replication().unwrap().voters[2].role, VoterRole::Follower);

    cluster.partition(&["c"]);
    assert!(put(&shard, "k").await.is_err());
    assert_eq!(readiness::failing(&node), [""; 0]);
}

#[tokio::test]
async fn z4_a_recovered_shard_keeps_its_id_and_its_lock_out_and_is_no_backup() {
    let survivor = Voter::create().await;
    let lost = accepting(open(&survivor).await);
    lock_out(&lost).await;
    let revision = put(&lost, "kept").await.unwrap();
    lost.close().await.unwrap();

    let tool = Node::new("tool");
    let successor = Voter::create().await;
    let file = successor.0.data().join("store.redb");
    let recovered = recover(&tool, survivor.0.data(), &file, |_| ()).await.unwrap();
    assert!(recovered.is_shard && recovered.size.entries == 1);
    assert_fails(recover(&tool, survivor.0.data(), &file, |_| ()).await, "already exists");
    assert_fails(Store::in_memory(&tool).restore(&file).await, "is not a backup");

    let store = open(&successor).await;
    assert_eq!(store.id(), lost.id());
    assert_is_locked_out(&store).await;
    let store = accepting(store);
    assert!(put(&store, "later").await.unwrap() > revision);
    assert_eq!(keys(&store).await, ["kept", "later"]);
}

/// The id of the store no longer tells such a folder from the new folders.
#[tokio::test(start_paused = true)]
async fn z4_a_folder_from_before_the_recovery_of_a_shard_gets_no_vote() {
    let mut cluster = SimulatedCluster::with_seed(5);
    let lost = start(&mut cluster, VOTERS).await.map(accepting);
    lock_out(&lost[0]).await;
    put(&lost[0], "kept").await.unwrap();
    sleep(Duration::from_secs(2)).await;
    let mut nodes = Vec::new();
    for name in VOTERS {
        cluster.crash(name).await;
        nodes.push(start_node(&mut cluster, name).await);
    }
    recover(&nodes[1], "/store", "/new/store.redb", |_| ()).await.unwrap();
    let options = RaftOptions::default().with(|options| options.expect_id = Some(lost[0].id()));
    let mut stores = Vec::new();
    for node in &nodes {
        let store = replicated::open_with(node.cluster(), "/new", VOTERS, options.clone()).await;
        stores.push(accepting(store.unwrap()));
    }
    let voters = || stores[0].replication().unwrap();
    eventually("all vote", || voters().spare_voters == 1).await;
    put(&stores[0], "later").await.unwrap();

    stores[2].close().await.unwrap();
    let outdated = accepting(open_named(&nodes[2], "store", &VOTERS).await);
    sleep(Duration::from_secs(20)).await;
    assert_eq!(voters().voters[2].role, VoterRole::Failed);
    assert_eq!(keys(&outdated).await, ["kept", "later"]);
}
