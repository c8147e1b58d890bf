//! What begins and interrupts a repair (U40).

use throng::durable::Transaction;

use super::*;

#[tokio::test(start_paused = true)]
async fn u40_a_deploy_that_changes_no_index_starts_no_repair() {
    let mut venue = Venue::new("tickets");
    let a = venue.start::<1>("a").await;
    let b = venue.start::<1>("b").await;
    a.assign(1..21).await;
    let statuses = a.stored("throng.indexes").await;
    COMPUTED.set(0);
    // The sweeper runs meanwhile, and has to leave the canary.
    sleep(65 * SECOND).await;
    venue.stop(a).await;
    let a = venue.start::<1>("a").await;
    venue.cluster.crash(b.node).await;
    let b = venue.start::<1>("b").await;
    tokio::join!(venue.stop(a), venue.stop(b));
    let a = venue.start::<1>("a").await;
    a.assert_seats(1..21).await;
    assert_eq!(a.stored("throng.indexes").await, statuses);
    assert!(COMPUTED.get() <= 3 * 20, "each of the three starts compares its sample once");
}

#[tokio::test(start_paused = true)]
async fn u40_one_host_repairs_and_another_continues_after_its_crash() {
    let mut venue = Venue::new("tickets");
    let old = venue.start::<UNINDEXED>("c").await;
    let a = venue.start::<1>("a").await;
    let b = venue.start::<1>("b").await;
    old.assign(1..1_201).await;
    COMPUTED.set(0);
    let stop = venue.cluster.stop("c", &[old.process]);
    let checked = async || inspect::indexes(&b.store, "tickets").await.unwrap()[0].checked;
    throng_test_support::until("the first page is saved", async || checked().await > 0).await;
    venue.cluster.crash(a.node).await;
    assert_eq!((checked().await, COMPUTED.get()), (1_000, 1_000));
    stop.await;
    sleep(10 * SECOND).await;
    assert_eq!(b.query().count(9_999).await, Ok(Count::Exactly(1_200)));
    assert_eq!((checked().await, COMPUTED.get()), (1_200, 1_200));
}

/// A repair loses each race against such a key, so the process has to remove its replaced entries itself.
#[tokio::test(start_paused = true)]
async fn u40_a_raised_version_becomes_ready_although_a_key_commits_without_pause() {
    let mut venue = Venue::new("tickets");
    let a = venue.start::<1>("a").await;
    a.assign(1..21).await;
    let b = venue.start::<2>("b").await;
    let key = (0..20).find(|key| b.tickets.node_of(key).unwrap() == "b").unwrap();
    let calls = async {
        for seat in 100..u32::MAX {
            b.tickets.via(key).call(Assign(seat)).await.unwrap();
        }
    };
    let deploy = async {
        venue.stop(a).await;
        b.query().count(99).await
    };
    tokio::select! {
        biased;
        () = calls => unreachable!(),
        count = deploy => assert_eq!(count, Ok(Count::Exactly(20))),
    }
}

#[tokio::test(start_paused = true)]
async fn u40_a_missing_canary_shows_that_release_0_1_2_has_run_alone() {
    let mut venue = Venue::new("tickets");
    let a = venue.start::<1>("a").await;
    a.assign(1..4).await;
    // That release deletes a state without its entries, and its sweeper removes all expiries that are due.
    let record = a.stored("throng.processes").await.remove(2);
    let canary = a.stored("throng.expiry").await.remove(0);
    let changes = Transaction::new()
        .remove(&Space::new("throng.processes"), record.key)
        .remove(&Space::new("throng.expiry"), canary.key.clone());
    venue.stop(a).await;
    Store::new(&Node::new("released"), venue.data.clone()).commit(changes).await.unwrap();

    let a = venue.start_without_waiting::<1>("a").await;
    a.assert_seats(1..3).await;
    assert_eq!(a.stored("throng.expiry").await[0].key, canary.key);
}

#[tokio::test(start_paused = true)]
async fn u40_only_pruning_removes_an_index_and_only_when_no_host_declares_it() {
    let mut venue = Venue::new("tickets");
    let a = venue.start::<1>("a").await;
    a.assign(1..21).await;
    let b = venue.start::<UNINDEXED>("b").await;
    assert_eq!(inspect::prune_indexes(&b.store, "tickets", drop).await, Ok(vec![]));
    venue.stop(a).await;
    inspect::reindex(&b.store, "tickets").await.unwrap();
    sleep(10 * SECOND).await;
    assert_eq!(b.stored("throng.entries").await.len(), 20);
    let tool = Store::new(&Node::new("tool"), venue.data.clone());
    assert!(inspect::prune_indexes(&tool, "tickets", drop).await.is_err());

    assert_eq!(inspect::prune_indexes(&b.store, "tickets", drop).await, Ok(vec!["seat".to_owned()]));
    for space in ["throng.entries", "throng.lists", "throng.indexes"] {
        assert_eq!(b.stored(space).await, []);
    }
    let a = venue.start::<1>("a").await;
    venue.stop(b).await;
    a.assert_seats(1..21).await;
}
