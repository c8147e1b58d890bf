//! Voters tell clients only of changes, and clients poll for the rest.

use throng_durable::{Space, Store, Transaction};
use throng_scale::wait_until;
use throng_test::{SimulatedCluster, SimulatedNode};
use tokio::time::{Instant, sleep};

use super::{SECOND, bytes_per_second};

const VOTERS: [&str; 3] = ["a", "b", "c"];

async fn open(node: &SimulatedNode, voters: &[&str]) -> Store {
    let store = throng_raft::open(node.cluster(), "/data", voters).await.unwrap();
    node.start(&store).await.unwrap();
    store
}

/// An idle store. Returns the store of the node `client`, and those of the voters.
async fn start() -> (SimulatedCluster, Store, Vec<Store>) {
    let mut cluster = SimulatedCluster::new();
    let mut voters = Vec::new();
    for name in VOTERS {
        voters.push(open(&cluster.start(name).await, &VOTERS).await);
    }
    let client = open(&cluster.start("client").await, &VOTERS).await;
    wait_until("the store serves", || client.outage().is_none()).await;
    sleep(12 * SECOND).await;
    (cluster, client, voters)
}

fn leader(store: &Store) -> Option<String> {
    store.replication().unwrap().leader
}

fn write() -> Transaction {
    Transaction::new().put(&Space::new("test"), "key", "value")
}

#[tokio::test(start_paused = true)]
async fn k32_voters_exchange_a_few_bytes_with_an_idle_client_and_none_with_other_nodes() {
    let (mut cluster, client, voters) = start().await;
    cluster.start("other").await;
    sleep(SECOND).await;
    voters[0].commit(write()).await.unwrap();
    let (received, sent, other) = tokio::join!(
        bytes_per_second(&cluster, |frame| frame.to == "client"),
        bytes_per_second(&cluster, |frame| frame.from == "client"),
        bytes_per_second(&cluster, |frame| frame.to == "other"),
    );
    println!("a client receives {received} bytes/s from three voters, and sends {sent}");
    assert!(received.max(sent) <= 12 * VOTERS.len());
    assert_eq!(other, 0);
    let replication = client.replication().unwrap();
    assert_eq!((replication.warning, replication.spare_voters), (None, 1));
    assert!(replication.voters.iter().all(|voter| voter.lag == Some(0) && voter.bytes.is_some()));
}

#[tokio::test(start_paused = true)]
async fn k32_an_idle_client_learns_of_a_new_leader_when_the_voters_do() {
    let (mut cluster, client, voters) = start().await;
    let old = leader(&client).unwrap();
    let follower = &voters[usize::from(old == VOTERS[0])];
    cluster.pause(&old);
    wait_until("another voter leads", || leader(follower).is_some_and(|new| new != old)).await;
    sleep(SECOND / 100).await;
    assert_eq!(leader(&client), leader(follower));
    client.commit(write()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn k32_a_client_notices_a_silent_leader_within_two_seconds_of_an_operation() {
    let (cluster, client, _voters) = start().await;
    cluster.cut("client", &leader(&client).unwrap());
    let began = Instant::now();
    let (committed, ()) = tokio::join!(client.commit(write()), async {
        wait_until("the client has an outage", || client.outage().is_some()).await;
        assert!(began.elapsed() <= 2 * SECOND);
        cluster.repair().await;
    });
    committed.unwrap();
}

#[tokio::test(start_paused = true)]
async fn k32_a_client_that_opens_its_store_late_finds_voters_that_its_settings_do_not_name() {
    let (mut cluster, _client, _voters) = start().await;
    let node = cluster.start("late").await;
    sleep(5 * SECOND).await;
    let store = open(&node, &["replaced"]).await;
    sleep(SECOND / 10).await;
    assert_eq!(store.outage(), None);
}
