//! Readiness with mixed hosts, and unique values across nodes (U39, U41).

use throng::durable::DurableError;

use super::{ticket::CHANGED, *};

#[tokio::test(start_paused = true)]
async fn u39_a_duplicate_on_another_node_is_a_typed_error() {
    let mut venue = Venue::new("tickets");
    let a = venue.start::<1>("a").await;
    let _b = venue.start::<1>("b").await;
    a.assign(1..2).await;
    let remote = (1..).find(|key| a.tickets.node_of(key).unwrap() == "b").unwrap();
    let error = a.tickets.via(remote).call(Assign(1)).await.unwrap_err();
    assert_eq!(DurableError::of_call(&error), Some(&DurableError::Duplicate { index: "seat".into() }));
    a.assert_seats(1..2).await;
    a.tickets.via(remote).call(Assign(2)).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn u39_the_status_table_names_older_duplicates() {
    let mut venue = Venue::new("overbooked tickets");
    let old = venue.start::<UNINDEXED>("a").await;
    old.assign(1..3).await;
    old.tickets.via(2).call(Assign(1)).await.unwrap();
    venue.stop(old).await;
    let a = venue.start::<1>("a").await;
    a.assert_building("\"2\" and \"0\"").await;
    let (values, warning) = venue.status_row();
    assert_eq!(values, [0.0, 3.0, 0.0, 1.0]);
    assert!(warning.unwrap().contains("\"2\" and \"0\""));
    a.tickets.via(2).call(Assign(3)).await.unwrap();
    a.assert_seats(1..4).await;
}

#[tokio::test(start_paused = true)]
async fn u41_an_index_is_building_until_all_hosts_have_it_and_the_status_table_names_the_others() {
    let mut venue = Venue::new("deployed tickets");
    let old = venue.start::<UNINDEXED>("a").await;
    old.assign(1..21).await;
    let b = venue.start::<1>("b").await;
    let began = Instant::now();
    b.assert_building("these hosts lack it: a;").await;
    assert_eq!(began.elapsed().as_millis() / 100, 50);
    assert_eq!(b.query().allow_stale().count(99).await, Ok(Count::Exactly(20)));
    assert_eq!(began.elapsed().as_millis() / 100, 50);
    let (values, warning) = venue.status_row();
    assert_eq!(values, [0.0, 20.0, 0.0, 0.0]);
    assert!(warning.unwrap().contains("these hosts lack it: a;"));

    // The first repair has ended before these writes. A waiting query gets the result of the second.
    old.assign(101..121).await;
    tokio::join!(b.assert_seats(101..121), venue.stop(old));
    let a = venue.start::<1>("a").await;
    a.assert_seats(101..121).await;
    assert_eq!(venue.status_row(), (vec![2.0, 40.0, 0.0, 0.0], None));
}

#[tokio::test(start_paused = true)]
async fn u41_an_index_is_building_again_on_all_hosts_before_a_host_without_it_answers_a_call() {
    let mut venue = Venue::new("tickets");
    let a = venue.start::<1>("a").await;
    let b = venue.start::<1>("b").await;
    a.assign(1..21).await;
    b.assert_seats(1..21).await;
    let old = venue.start_without_waiting::<UNINDEXED>("c").await;
    old.assign(101..121).await;
    assert!(old.tickets.count() > 0);
    tokio::join!(a.assert_building("lack it: c;"), b.assert_building("lack it: c;"));
    venue.cluster.crash("c").await;
    sleep(10 * SECOND).await;
    tokio::join!(a.assert_seats(101..121), b.assert_seats(101..121));
}

#[tokio::test(start_paused = true)]
async fn u41_a_host_that_comes_and_goes_during_a_repair_causes_another() {
    let mut venue = Venue::new("tickets");
    let a = venue.start::<1>("a").await;
    a.assign(1..21).await;
    inspect::reindex(&a.store, venue.name).await.unwrap();
    a.access.state().holds_writes = true;
    until("the repair saves its end", || !a.access.state().held.is_empty()).await;
    let old = venue.start::<UNINDEXED>("b").await;
    let key = (0..20).find(|key| old.tickets.node_of(key).unwrap() == "b").unwrap();
    old.tickets.via(key).call(Assign(99)).await.unwrap();
    venue.stop(old).await;
    sleep(2 * SECOND).await;
    a.access.state().holds_writes = false;
    assert_eq!(a.query().eq(99).count(9).await, Ok(Count::Exactly(1)));
}

#[tokio::test(start_paused = true)]
async fn u41_a_raised_version_replaces_the_entries_after_its_deploy_and_a_rollback_restores_them() {
    let mut venue = Venue::new("tickets");
    let a = venue.start::<1>("a").await;
    a.assign(1..21).await;
    let b = venue.start::<2>("b").await;
    a.assign(101..111).await;
    tokio::join!(a.assert_building("lack it: b;"), b.assert_building("lack it: a;"));
    b.assign(201..221).await;
    venue.stop(a).await;
    b.assert_seats(201..221).await;
    assert_eq!((b.stored("throng.entries").await.len(), b.stored("throng.indexes").await.len()), (20, 1));

    let a = venue.start::<1>("a").await;
    venue.stop(b).await;
    a.assert_seats(201..221).await;
    assert_eq!((a.stored("throng.entries").await.len(), a.stored("throng.indexes").await.len()), (20, 1));
}

#[tokio::test(start_paused = true)]
async fn u40_a_changed_function_is_repaired_when_its_deploy_is_complete() {
    let mut venue = Venue::new("drifting tickets");
    let a = venue.start::<1>("a").await;
    a.assign(1..21).await;
    let b = venue.start::<CHANGED>("b").await;
    sleep(10 * SECOND).await;
    a.assert_seats(1..21).await;
    assert!(venue.status_row().1.unwrap().contains("outdated"));
    venue.stop(a).await;
    let a = venue.start::<CHANGED>("a").await;
    sleep(10 * SECOND).await;
    tokio::join!(a.assert_seats(1..21), b.assert_seats(1..21));
    assert_eq!(venue.status_row().1, None);
}
