//! The first start of a store, and its start from the data of one node.

use throng_durable::{Revision, StoreError, StoreId, Transaction};
use throng_raft::{OpenRaftError, PlantedFault, RaftOptions};
use throng_test_support::Log;
use tokio::time::sleep;

use crate::simulated::{
    assert_names, count, fill, get,
    nodes::{Nodes, VOTERS},
    put, seconds, space,
};

#[tokio::test(start_paused = true)]
async fn u29_a_store_is_created_only_when_all_voters_have_started() {
    let mut nodes = Nodes::new(0, RaftOptions::default());
    let store = nodes.start("a").await;
    nodes.start("b").await;
    sleep(seconds(60)).await;
    let error = put(&store, "k", "v").await.unwrap_err();
    assert!(matches!(error, StoreError::Unavailable(_)) && !nodes.is_ready("a"), "{error}");
    assert_names(error, "created when all its voters are ready, but c is not responding");
    nodes.start_all(["c"]).await;
    put(&store, "k", "v").await.unwrap();
    assert_eq!(get(&nodes.store("c"), "k").await.unwrap().as_deref(), Some("v"));
    assert!(store.id() != StoreId(0) && VOTERS.iter().all(|name| nodes.store(name).id() == store.id()));
}

#[tokio::test(start_paused = true)]
async fn u29_the_first_commit_waits_for_the_creation() {
    let mut nodes = Nodes::new(0, RaftOptions::default());
    for name in VOTERS {
        nodes.start(name).await;
    }
    put(&nodes.store("b"), "k", "v").await.unwrap();
}

/// The first voter by name comes back empty, and cannot reach the others. SeaweedFS #10880, RabbitMQ
/// cluster-operator #1958.
async fn isolated_empty_voter_serves(fault: Option<PlantedFault>) -> bool {
    let mut nodes = Nodes::three_with_fault(fault).await;
    put(&nodes.store("a"), "k", "v").await.unwrap();
    nodes.lose("a").await;
    for other in ["b", "c"].iter() {
        nodes.cluster.cut("a", other);
    }
    let isolated = nodes.start("a").await;
    sleep(seconds(60)).await;
    if put(&isolated, "k", "another").await.is_ok() {
        return true;
    }
    nodes.cluster.repair().await;
    nodes.until_ready().await;
    assert_eq!(get(&isolated, "k").await.unwrap().as_deref(), Some("v"));
    false
}

#[tokio::test(start_paused = true)]
async fn u29_an_isolated_empty_voter_creates_no_second_store() {
    assert!(!isolated_empty_voter_serves(None).await);
    assert!(
        isolated_empty_voter_serves(Some(PlantedFault::CreationAfterTimeout)).await,
        "the control has passed"
    );
}

#[tokio::test(start_paused = true)]
async fn u29_voters_with_different_lists_wait_and_say_so() {
    let mut nodes = Nodes::new(0, RaftOptions::default());
    nodes.start("a").await;
    nodes.start("b").await;
    nodes.voters = vec!["b", "c", "d"];
    nodes.start("c").await;
    sleep(seconds(10)).await;
    assert_names(nodes.store("a").outage().unwrap(), "a lists a, b and c, while c lists b, c and d");
}

#[tokio::test(start_paused = true)]
async fn u29_with_an_expected_id_empty_voters_create_nothing_and_another_folder_is_refused() {
    let mut nodes = Nodes::three().await;
    let id = nodes.store("a").id();
    nodes.crash_all().await;
    nodes.options.expect_id = Some(StoreId(1));
    assert!(
        matches!(nodes.try_start("a").await, Err(OpenRaftError::OtherStore { found, .. }) if found == id)
    );
    nodes.options.expect_id = Some(id.to_string().parse().unwrap());
    nodes.start_all(VOTERS).await;
    for name in VOTERS {
        nodes.lose(name).await;
    }
    for name in VOTERS {
        nodes.start(name).await;
    }
    sleep(seconds(60)).await;
    assert_names(
        put(&nodes.store("a"), "k", "v").await.unwrap_err(),
        &format!("has the expected store {id}"),
    );
}

#[tokio::test(start_paused = true)]
async fn u29_a_power_loss_at_any_step_of_the_creation_leaves_one_store() {
    for step in (1..).step_by(3) {
        let (mut nodes, victim) = (Nodes::new(step, RaftOptions::default()), VOTERS[step as usize / 3 % 3]);
        let disk = nodes.cluster.disk(victim);
        disk.lose_power_at(step);
        let mut has_started = true;
        for name in VOTERS {
            has_started &= nodes.try_start(name).await.is_ok();
        }
        nodes.until("the power is lost or not", |nodes| !disk.has_power() || nodes.is_ready(victim)).await;
        if disk.has_power() {
            assert!(step > 50, "the creation has only {step} steps");
            return;
        }
        if has_started {
            nodes.crash(victim).await;
        }
        if step % 2 == 0 {
            disk.wipe();
        }
        nodes.start_all([victim]).await;
        put(&nodes.store(victim), "k", "v").await.unwrap();
        assert!(VOTERS.iter().all(|name| nodes.store(name).id() == nodes.store("a").id()), "step {step}");
    }
}

/// Leaves a one-node store on the disk of a node, and returns the revision of its last write.
async fn run_alone(nodes: &mut Nodes, name: &str) -> Revision {
    let node = nodes.cluster.start(name).await;
    let store = throng_store::open(&node, "/data").await.unwrap();
    fill(&store, "old", 30, 100_000).await;
    let revision = store.commit(Transaction::new().put(&space(), "k", "v")).await.unwrap()[0];
    nodes.cluster.crash(name).await;
    revision
}

#[tokio::test(start_paused = true)]
async fn u8_the_store_of_one_node_fills_the_new_store_even_if_that_node_crashes_meanwhile() {
    let mut nodes = Nodes::new(0, RaftOptions::default());
    let revision = run_alone(&mut nodes, "b").await;
    for name in VOTERS.iter() {
        nodes.cluster.disk(name).set_sync_time(seconds(1) / 20);
    }
    for name in VOTERS {
        nodes.start(name).await;
    }
    let (store, disk) = (nodes.store("a"), nodes.cluster.disk("a"));
    nodes.until("a page has arrived", |_| disk.files().values().sum::<u64>() > 3_000_000).await;
    nodes.crash("b").await;
    sleep(seconds(10)).await;
    assert_names(get(&store, "k").await.unwrap_err(), "imported from the file store.redb in the folder of b");

    nodes.start_all(["b"]).await;
    assert_eq!(count(&store).await, 31);
    let update = Transaction::new().require(&space(), "k", Some(revision)).put(&space(), "k", "w");
    assert!(store.commit(update).await.unwrap()[0] > revision);
    let disk = nodes.cluster.disk("b");
    nodes
        .until("the file is put aside", |_| {
            disk.files().keys().any(|path| path.ends_with("store.imported.redb"))
        })
        .await;

    nodes.crash("b").await;
    let alone = nodes.cluster.start("b").await;
    assert_names(throng_store::open(&alone, "/data").await.unwrap_err(), "the folder of a voter");
}

#[tokio::test(start_paused = true)]
async fn u8_the_data_of_one_node_is_never_left_behind_silently() {
    let mut nodes = Nodes::three().await;
    run_alone(&mut nodes, "client").await;
    assert_names(nodes.try_start("client").await.unwrap_err(), "this node is not a voter");
    nodes.lose("c").await;
    run_alone(&mut nodes, "c").await;
    nodes.start("c").await;
    sleep(seconds(10)).await;
    assert_names(
        nodes.store("a").replication().unwrap().warning.unwrap(),
        "c has a one-node store or a restored backup in its folder",
    );
}

/// The copy began again after each outage, so on a busy machine it never ended.
#[tokio::test(start_paused = true)]
async fn u8_the_filling_of_a_new_store_goes_on_after_an_outage() {
    let (log, _guard) = Log::capture_of("info");
    let mut nodes = Nodes::new(0, RaftOptions::default());
    run_alone(&mut nodes, "b").await;
    for name in VOTERS.iter() {
        nodes.cluster.disk(name).set_sync_time(seconds(1) / 20);
    }
    for name in VOTERS {
        nodes.start(name).await;
    }
    let disk = nodes.cluster.disk("a");
    nodes.until("a page has arrived", |_| disk.files().values().sum::<u64>() > 3_000_000).await;
    nodes.cluster.partition(&["b"]);
    sleep(seconds(30)).await;
    nodes.cluster.repair().await;
    nodes.until_ready().await;
    assert_eq!(count(&nodes.store("a")).await, 31);
    assert!(log.lines_with("failed to create the replicated store").is_empty(), "{}", log.text());
}
