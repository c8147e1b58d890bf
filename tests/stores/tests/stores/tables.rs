//! Shared tables on a store (U24).

use std::{collections::BTreeMap, path::PathBuf, time::Duration};

use futures_util::future::join_all;
use throng::{
    Supervisor,
    durable::{Revision, SharedKey, SharedTable, SharedTableError, SharedValue, Space},
};
use throng_test_support::{backend::Link, eventually};
use tokio::time::{Instant, timeout};

use crate::site::{Kind, Site, table};

on_each_back_end!(
    u24_all_nodes_get_the_writes_of_each_node_and_a_feed_has_their_order,
    u24_a_copy_that_was_cut_off_beyond_the_kept_removals_is_loaded_again,
    u24_equal_keys_with_different_encodings_stay_one_entry,
);

pub(crate) fn entries<K: SharedKey + Ord, V: SharedValue>(table: &SharedTable<K, V>) -> BTreeMap<K, V> {
    let mut entries = BTreeMap::new();
    table.for_each(|key, value| drop(entries.insert(key.clone(), value.clone())));
    entries
}

async fn u24_all_nodes_get_the_writes_of_each_node_and_a_feed_has_their_order(kind: Kind) {
    let site = Site::new(kind).await;
    let [a, b, c] = site.tables::<String, u32>(&"n".repeat(200)).await;
    let mut feed = c.changes(0);
    a.put("tea".into(), 1).await.unwrap();
    assert_eq!((a.get("tea"), b.get_latest("tea").await), (Some(1), Ok(Some(1))));
    assert_eq!(feed.next().await.map(|change| (change.position, change.value)), Ok((1, Some(1))));
    b.put("jam".into(), 2).await.unwrap();
    assert_eq!(c.remove("tea").await, Ok(Some(1)));
    for expected in [(2, "jam", Some(2)), (3, "tea", None)] {
        let change = feed.next().await.unwrap();
        assert_eq!((change.position, &*change.key, change.value), expected);
    }
    eventually("the removal has arrived", || entries(&a) == [("jam".into(), 2)].into()).await;

    // Large values take several commits and pages.
    let large = table::<u8, String>(&site.stores[0], "large").await;
    let puts = join_all((0..6).map(|key| large.put(key, "x".repeat(1_000_000)))).await;
    assert_eq!((puts, table::<u8, String>(&site.stores[1], "large").await.len()), (vec![Ok(()); 6], 6));
}

/// erlang/otp #11021: the copies of Mnesia differ after a reconnection.
async fn u24_a_copy_that_was_cut_off_beyond_the_kept_removals_is_loaded_again(kind: Kind) {
    let site = Site::new(kind).await;
    let writer =
        SharedTable::<u32, u32>::builder("cut").removals_kept(2).open(&site.stores[0]).await.unwrap();
    let (link, store) = Link::to(&site.stores[1], &site.nodes[1]);
    let reader = table::<u32, u32>(&store, "cut").await;
    reader.put(0, 0).await.unwrap();

    link.set(|faults| faults.is_cut = true);
    eventually("the reader has noticed", || reader.failure().is_some()).await;
    assert_eq!(reader.put(1, 1).await, Err(SharedTableError::Unavailable("the link is cut".into())));
    for key in 0..20 {
        writer.put(key + 1, 7).await.unwrap();
        writer.remove(&key).await.unwrap();
    }
    let stored = site.stores[0].changes(&Space::with_feed("cut"), Revision(0), 99).await.unwrap();
    assert!(stored.len() <= 4 && reader.get(&0) == Some(0), "{stored:?}");

    link.set(|faults| faults.is_cut = false);
    eventually("the reader has caught up", || reader.failure().is_none()).await;
    assert_eq!(entries(&reader), [(20, 7)].into());
    assert_eq!(reader.changes(1).next().await, Err(SharedTableError::PositionLost(1)));
}

async fn u24_equal_keys_with_different_encodings_stay_one_entry(kind: Kind) {
    let site = Site::new(kind).await;
    let copies = site.tables::<PathBuf, u32>("paths").await;
    for round in 0..10 {
        let adds = copies.iter().zip(["/", "//", "/./"]).map(|(copy, separator)| {
            copy.update(format!("a{separator}{round}").into(), |count| *count.get_or_insert(0) += 1)
        });
        assert_eq!(join_all(adds).await, vec![Ok(()); 3]);
    }
    let loaded = entries(&table::<PathBuf, u32>(&site.stores[0], "paths").await);
    assert_eq!(Vec::from_iter(loaded.into_values()), [3; 10]);
}

#[tokio::test(start_paused = true)]
async fn u24_an_announcement_brings_a_write_to_other_nodes_before_their_next_poll() {
    let site = Site::new(Kind::Memory).await;
    let ([a, b, _], began) = (site.tables::<u8, u8>("fast").await, Instant::now());
    let mut feed = b.changes(0);
    let (change, put) = tokio::join!(feed.next(), a.put(1, 1));
    eventually("the write has arrived", || b.get(&1).is_some()).await;
    assert!(change.is_ok() && put.is_ok() && began.elapsed() < Duration::from_millis(10));
}

#[tokio::test(start_paused = true)]
async fn u24_a_supervisor_waits_until_its_table_is_loaded() {
    let site = Site::new(Kind::Memory).await;
    table(&site.stores[0], "late").await.put(1_u8, 1_u8).await.unwrap();
    let (link, store) = Link::to(&site.stores[1], &site.nodes[1]);
    link.set(|faults| faults.is_cut = true);
    let late = SharedTable::<u8, u8>::builder("late").build(&store).unwrap();
    let mut start =
        Box::pin(site.nodes[1].start(Supervisor::rest_for_one("tree").child(&store).child(&late)));
    assert!(timeout(Duration::from_secs(600), &mut start).await.is_err() && !late.is_loaded());
    link.set(|faults| faults.is_cut = false);
    start.await.unwrap();
    assert_eq!(late.get(&1), Some(1));

    let wrong = SharedTable::<u8, String>::builder("late").build(&store).unwrap();
    let error = site.nodes[1].start(Supervisor::rest_for_one("wrong").child(&wrong)).await.unwrap_err();
    assert!(error.to_string().contains("does not match the types"), "{error}");
}
