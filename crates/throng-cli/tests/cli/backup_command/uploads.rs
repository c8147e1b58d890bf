//! Each point equals its store, through restarts, outages and the retention.

use std::{fs, time::Duration};

use throng::prelude::*;
use throng_durable::{
    __private::Timestamp, MemoryBackend, NamedClaim, Space, Store, StoreError, Transaction,
};
use throng_test_support::{HANG, Rng, eventually, soon};

use super::support::*;
use crate::store_command::{
    cart::*,
    nodes::Nodes,
    support::{Place, reserve_seat},
};

/// Writes, removes and conflicts in a plain space and in a feed. Returns the time and the contents after it.
async fn change(store: &Store, rng: &mut Rng) -> (String, Contents) {
    let spaces = [Space::new("plain"), Space::with_feed("feed")];
    for _ in 0..10 {
        let mut transaction = Transaction::new().require(&spaces[0], [rng.below(60)], None);
        for space in &spaces {
            transaction =
                transaction.put(space, [rng.below(10)], rng.bytes(9)).remove(space, [rng.between(5, 14)]);
        }
        assert!(!matches!(store.commit(transaction).await, Err(StoreError::Invalid(_))));
    }
    (mark(store).await, stored(store).await)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn u74_voters_continue_their_increments_under_other_leaders_and_uploaders() {
    let mut rng = Rng::new("u74_voters");
    let mut nodes = Nodes::new("increments");
    let options = options(&nodes.place).await;
    nodes.start("abc", "abc").await;
    let mut moments = Vec::new();
    for name in ["a", "b", "c", "a"] {
        let store = nodes.get(name).store.clone();
        soon("the store serves", store.wait_until_available()).await;
        let uploader = start(&store, &options).await;
        moments.push(change(&store, &mut rng).await);
        store.node().exit(uploader, Exit::Kill);
        nodes.stop(name).await;
        nodes.start(name, "abc").await;
    }
    assert_eq!(count_bases(&nodes.place).await, 1);
    for (time, contents) in moments {
        assert_eq!(backed_up(&nodes.place, &options, &time).await, contents);
    }
}

#[tokio::test]
async fn u75_a_folder_takes_a_base_after_a_restart_and_a_last_point_at_its_stop() {
    let mut rng = Rng::new("u75_a_folder");
    let place = Place::new("restarts");
    let options = options(&place).await;
    let node = place.node().await;
    let mut moments = Vec::new();
    for _ in 0..2 {
        let store = place.open(&node, "data").await;
        let uploader = start(&store, &options).await;
        moments.extend([change(&store, &mut rng).await, change(&store, &mut rng).await]);
        reserve_seat(&store).await;
        node.stop(uploader, Exit::Shutdown, Some(HANG)).await.unwrap();
        assert_eq!(backed_up(&place, &options, "latest").await, stored(&store).await);
        store.commit(Transaction::new().remove(&Space::new("seats"), "14c")).await.unwrap();
        store.close().await.unwrap();
    }
    assert_eq!(count_bases(&place).await, 2);
    for (time, contents) in moments {
        assert_eq!(backed_up(&place, &options, &time).await, contents);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn u75_the_leases_and_pauses_of_idle_shards_cause_no_point() {
    let mut nodes = Nodes::new("idle");
    nodes.second_voters = Some("a");
    nodes.start("a", "a").await;
    nodes.start_carts("a").await.via("ann".into()).add("tea".into()).timeout(HANG).await.unwrap();
    nodes.place.answer("rebalance --socket a.sock").await;
    let store = &nodes.get("a").store;
    start(store, &options(&nodes.place).await).await;
    mark(store).await;
    let _claim = NamedClaim::take(store, "renewed").await.unwrap();
    mark(store).await;
    assert_eq!(objects(&nodes.place, store).len(), 1);
    let status = nodes.place.answer("status --socket a.sock").await;
    assert!(status.contains(" old, at ") && !status.contains("the backup"), "{status}");
}

#[tokio::test(start_paused = true)]
async fn u76_an_idle_store_uploads_once_an_hour_and_stays_fresh() {
    let place = Place::new("hours");
    let options = options(&place).await.with(|options| options.interval = Duration::from_secs(30));
    let node = Node::new("shop");
    let store = place.open(&node, "data").await;
    start(&store, &options).await;
    for uploads in [1, 2, 3] {
        // The clock is paused.
        tokio::time::sleep(Duration::from_mins(45)).await;
        assert_eq!(objects(&place, &store).len(), uploads);
        assert_eq!(status(&store).warning(Timestamp::now(&node.clock())), None);
    }
}

#[tokio::test]
async fn u76_a_refusing_bucket_is_reported_and_one_increment_catches_up() {
    let place = Place::new("outage");
    let options = options(&place).await;
    let store = place.open(&place.node().await, "data").await;
    fs::remove_dir(place.0.join("backups")).unwrap();
    let uploader = start(&store, &options).await;
    eventually("the probe fails", || {
        status(&store).problem.is_some_and(|text| text.contains("mount its disk"))
    })
    .await;
    let shown = place.answer("status").await;
    assert!(
        shown.contains("none yet") && shown.contains("Warning: the store is not being backed up"),
        "{shown}"
    );
    fs::create_dir(place.0.join("backups")).unwrap();
    mark(&store).await;

    store.node().stop(uploader, Exit::Shutdown, Some(HANG)).await.unwrap();
    for key in 0..6 {
        store.commit(Transaction::new().put(&Space::new("large"), [key], vec![key; 1 << 20])).await.unwrap();
    }
    start(&store, &options).await;
    assert!(backed_up(&place, &options, &mark(&store).await).await == stored(&store).await);
    assert_eq!(objects(&place, &store).len(), 3, "a base, and an increment of two objects");
    assert_eq!(status(&store).problem, None);
}

#[tokio::test]
async fn u77_old_objects_are_deleted_with_and_without_increments() {
    let mut rng = Rng::new("u77_old");
    for has_increments in [true, false] {
        let place = Place::new("retention");
        let options = options(&place).await.with(|options| {
            options.retention = Duration::from_millis(300);
            options.base_interval = Duration::from_millis(300);
        });
        let node = place.node().await;
        let store = if has_increments {
            place.open(&node, "data").await
        } else {
            Store::new(&node, MemoryBackend::new())
        };
        let uploader = start(&store, &options).await;
        mark(&store).await;
        let first = objects(&place, &store).remove(0);
        soon("the first object is deleted", async {
            while first.exists() {
                change(&store, &mut rng).await;
            }
        })
        .await;
        node.stop(uploader, Exit::Shutdown, Some(HANG)).await.unwrap();
        assert_eq!(backed_up(&place, &options, "latest").await, stored(&store).await);
    }
}

#[tokio::test]
async fn u77_a_base_that_was_deleted_from_the_bucket_is_replaced() {
    let place = Place::new("audit");
    let options = options(&place).await;
    let store = place.open(&place.node().await, "data").await;
    reserve_seat(&store).await;
    let uploader = start(&store, &options).await;
    mark(&store).await;
    store.node().stop(uploader, Exit::Shutdown, Some(HANG)).await.unwrap();
    fs::remove_file(&objects(&place, &store)[0]).unwrap();
    start(&store, &options).await;
    eventually("there is a new base", || !objects(&place, &store).is_empty()).await;
    assert_eq!(backed_up(&place, &options, "latest").await, stored(&store).await);
}
