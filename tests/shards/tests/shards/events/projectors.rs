//! Partitions: moves, outages, failures and rebuilds.

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
    time::Duration,
};

use parking_lot::Mutex;
use throng::prelude::*;
use throng_durable::{
    Store,
    events::{Aggregates, ProjectionError, Projector},
};
use throng_test::SimulatedCluster;
use throng_test_support::{HANG, backend::TestBackend, until};
use tokio::time::sleep;

use super::{
    fixture::*,
    link::{Link, OUTAGE_WAIT},
};

/// In simulated time, it is shorter than a poll.
const PROMPTLY: Duration = Duration::from_millis(200);
const BAD_AMOUNT: u64 = 13;

#[tokio::test(start_paused = true)]
async fn z6_partitions_spread_over_the_nodes_and_apply_each_event_once_through_moves_and_a_crash() {
    let links = links();
    let mut cluster = SimulatedCluster::with_seed(1);
    let projecting = Arc::new(Mutex::new(BTreeSet::new()));
    let mut banks = Vec::new();
    for name in ["a", "b", "c"] {
        let node = cluster.start(name).await;
        let store = sharded_store(&node, &links).await;
        let accounts = Aggregates::new(&store).sharded().distributed(node.cluster());
        let versions = table(&store, "versions").await;
        let projecting = projecting.clone();
        let projector = ordered_projector(&accounts, &versions, move || _ = projecting.lock().insert(name));
        let projector = projector.distributed(node.cluster());
        node.start(Supervisor::rest_for_one("bank").child(&store).child(&accounts).child(&projector))
            .await
            .unwrap();
        banks.push(Bank { store, accounts, versions, projector });
    }
    let bank = &banks[0];
    deposit_to_all(&bank.accounts).await;
    let mut version = 1 + deposit_during(&bank.accounts, bank.rebalance()).await;
    banks[1].assert_projected(version).await;
    let other = *projecting.lock().last().unwrap();
    assert!(projecting.lock().len() > 1);

    let changes = async {
        cluster.crash(other).await;
        bank.retire("two").await;
    };
    version += deposit_during(&bank.accounts, changes).await;
    bank.assert_projected(version).await;
    let status = bank.projector.status().await.unwrap();
    assert_eq!((status.position, status.behind), (60 * version, 0));
}

#[tokio::test(start_paused = true)]
async fn z6_the_commands_of_an_event_handler_cross_shards_once() {
    let bank = Bank::start(sharded_store(&Node::new("a"), &links()).await).await;
    let accounts = bank.accounts.clone();
    let handler = Projector::handler("bonuses", &bank.accounts, move |recorded, outbox| {
        if recorded.causation_id.is_none() {
            outbox.dispatch(&accounts, &format!("bonus of {}", recorded.id), Deposit(vec![1]));
        }
        Ok(())
    });
    bank.store.node().start(&handler).await.unwrap();
    deposit_to_all(&bank.accounts).await;
    let mut rounds = 1 + deposit_during(&bank.accounts, bank.rebalance()).await;
    rounds += deposit_during(&bank.accounts, bank.retire("three")).await;
    until("all bonuses arrive", async || handler.status().await.unwrap().position >= 120 * rounds).await;
    for id in ids() {
        assert_eq!(balance(&bank.accounts, &format!("bonus of {id}")).await, rounds);
    }
}

#[tokio::test(start_paused = true)]
async fn z6_an_unavailable_shard_stops_only_its_slots() {
    let links = links();
    let bank = Bank::start(sharded_store(&Node::new("a"), &links).await).await;
    deposit_to_all(&bank.accounts).await;
    bank.rebalance().await;
    let (lost, others): (Vec<_>, Vec<_>) = ids().partition(|id| bank.is_on(id, "two"));
    let shares_partition = |id: &String| lost.iter().any(|lost| slot(lost) / 128 == slot(id) / 128);
    assert!(others.iter().any(shares_partition));

    links[1].set_cut(true);
    bank.projector.rebuild().await.unwrap();
    for id in &others {
        let version = deposit(&bank.accounts, id, [1]).await;
        bank.projector.wait_for_event(id, version, OUTAGE_WAIT - PROMPTLY).await.unwrap();
    }
    assert_eq!(bank.projector.status().await.unwrap().position, 2 * others.len() as u64);
    let error = bank.projector.catch_up(PROMPTLY).await.unwrap_err().to_string();
    assert!(error.contains("two"), "{error}");
    let error = bank.accounts.history(&lost[0]).next_page().await.unwrap_err().to_string();
    assert!(error.contains("two"), "{error}");

    links[1].set_cut(false);
    for id in &lost {
        deposit(&bank.accounts, id, [1]).await;
    }
    bank.assert_projected(2).await;
}

#[tokio::test(start_paused = true)]
async fn z6_a_failing_event_stops_its_busy_partition_until_it_is_skipped_or_resumed() {
    let store = Store::in_memory(&Node::new("a"));
    let accounts = start_accounts(&store).await;
    let counts = table(&store, "counts").await;
    let is_fixed = Arc::new(AtomicBool::new(false));
    let accepts_all = is_fixed.clone();
    let projector = Projector::tables("counting", &accounts, &counts, move |recorded, counts| {
        counts.update("all".to_owned(), |count| *count.get_or_insert(0) += 1);
        if recorded.event != BAD_AMOUNT || accepts_all.load(SeqCst) { Ok(()) } else { Err("bad".into()) }
    });
    store.node().start(&projector).await.unwrap();
    let [good, bad @ ..] = [0, 2, 4, 6].map(|index| ids().find(|id| slot(id) / 128 == index).unwrap());
    let mut positions = Vec::new();
    let failures = async {
        for id in &bad {
            let version = deposit(&accounts, id, [1, BAD_AMOUNT]).await;
            let error = projector.wait_for_event(id, version, HANG).await.unwrap_err();
            let ProjectionError::Stopped { stop, .. } = error else { panic!("{error}") };
            assert_eq!(stop.position, Some(history(&accounts, id).await[version as usize - 1].position));
            positions.extend(stop.position);
        }
    };
    let rounds = deposit_during(&accounts, failures).await;
    projector.wait_for_event(&good, rounds, HANG).await.unwrap();

    projector.skip(positions[1] + 1).await.unwrap_err();
    projector.skip(positions[1]).await.unwrap();
    projector.wait_for(positions[1], HANG).await.unwrap();
    let status = projector.status().await.unwrap();
    assert_eq!((status.skipped, status.stop.unwrap().position), (1, Some(positions[0])));
    is_fixed.store(true, SeqCst);
    assert!(projector.resume().await.unwrap());
    projector.catch_up(HANG).await.unwrap();
    assert_eq!(counts.get("all"), Some(60 * rounds + 5));
}

#[tokio::test(start_paused = true)]
async fn z6_a_rebuild_under_load_replays_all_partitions() {
    let bank = Bank::start(Store::in_memory(&Node::new("a"))).await;
    deposit(&bank.accounts, "large", [1; 2_500]).await;
    bank.projector.catch_up(HANG).await.unwrap();
    bank.versions.put("stray".to_owned(), 1).await.unwrap();
    let rebuild = async {
        bank.projector.rebuild().await.unwrap();
        bank.projector.catch_up(HANG).await.unwrap();
    };
    bank.assert_projected(deposit_during(&bank.accounts, rebuild).await).await;
    assert_eq!((bank.versions.get("stray"), bank.versions.get("large")), (None, Some(2_500)));
    assert_eq!(bank.projector.node().await.unwrap().as_deref(), Some("a"));
}

#[tokio::test(start_paused = true)]
async fn z6_a_rolling_deploy_with_another_table_fills_that_table() {
    let link = Link::new();
    let mut cluster = SimulatedCluster::with_seed(1);
    let mut banks = Vec::new();
    for name in ["old", "new"] {
        let node = cluster.start(name).await;
        let store = Store::new(&node, TestBackend::new(link.clone()));
        let accounts = start_accounts(&store).await;
        let versions = table(&store, name).await;
        let projector = ordered_projector(&accounts, &versions, || ()).distributed(node.cluster());
        node.start(&projector).await.unwrap();
        deposit_to_all(&accounts).await;
        sleep(Duration::from_secs(10)).await;
        banks.push(Bank { store, accounts, versions, projector });
    }
    cluster.crash("old").await;
    banks[1].assert_projected(2).await;
}

#[tokio::test(start_paused = true)]
async fn z6_commits_wake_the_partitions_and_share_their_announcements() {
    let link = Link::new();
    let bank = Bank::start(plain_store(&link)).await;
    bank.projector.catch_up(HANG).await.unwrap();
    let accounts = start_accounts(&plain_store(&link)).await;
    for _ in 0..3 {
        deposit_to_all(&accounts).await;
        bank.projector.catch_up(PROMPTLY).await.unwrap();
    }
    assert!((1..=6).contains(&link.event_announcements()), "{}", link.event_announcements());
}
