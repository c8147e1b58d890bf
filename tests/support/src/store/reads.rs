//! Scans, pages and change feeds.

use std::{
    collections::BTreeMap,
    ops::Bound::{Excluded, Included, Unbounded},
};

use throng_durable::{
    Change, FeedPage, KeyRange, Revision, Space, Store, StoreError, Transaction, limits::PAGE_BYTES,
};
use tokio::task::{JoinSet, yield_now};

use super::{Storage, carts, change, keys, new_store, put, remove, restart, stock};
use crate::{Rng, seed, soon};

/// Keys are ordered as bytes. Removed keys do not count against the limit.
pub async fn u1_scans_keep_their_order_bounds_and_limit<S: Storage>() {
    let (_storage, store) = new_store::<S>().await;
    let all: [&[u8]; 8] = [b"", b"a", b"a\0", b"ab", b"a\xff", b"b", b"\xff", b"\xff\xff"];
    let range = |start, end| KeyRange { start, end };
    for space in [carts(), stock()] {
        let transaction = all.iter().rev().fold(Transaction::new(), |all, key| all.put(&space, *key, ""));
        store.commit(transaction.put(&space, "aa", "").remove(&space, "aa")).await.unwrap();
        for (range, limit, expected) in [
            (range(Unbounded, Unbounded), usize::MAX, 0..8),
            (KeyRange::prefix("a"), 9, 1..5),
            (KeyRange::prefix("a"), 3, 1..4),
            (KeyRange::prefix("a"), 0, 0..0),
            (KeyRange::prefix("a").after("a"), 9, 2..5),
            (KeyRange::prefix("a").after("b"), 9, 0..0),
            (KeyRange::prefix([255]), 9, 6..8),
            (KeyRange::prefix("c"), 9, 0..0),
            (range(Unbounded, Excluded("".into())), 9, 0..0),
            (range(Unbounded, Included("a".into())), 9, 0..2),
            (range(Excluded("".into()), Excluded("ab".into())), 9, 1..3),
            (range(Included("b".into()), Included("b".into())), 9, 5..6),
            (range(Included("b".into()), Included("a".into())), 9, 0..0),
        ] {
            assert_eq!(keys(&store, &space, range.clone(), limit).await, all[expected], "{range:?}");
        }
    }
}

/// Scans, feeds and exports end a page with the entry that fills it.
pub async fn u1_pages_end_at_their_size<S: Storage>() {
    let (_storage, store) = new_store::<S>().await;
    for key in 0..5 {
        put(&store, &stock(), [key], vec![key; PAGE_BYTES / 2 - 1]).await;
    }
    let mut range = KeyRange::prefix("");
    for (position, expected) in [(0, &[[0], [1]][..]), (2, &[[2], [3]]), (4, &[[4]]), (5, &[])] {
        let page = keys(&store, &stock(), range.clone(), 9).await;
        let changes = store.changes(&stock(), Revision(position), 9).await.unwrap();
        assert_eq!(page, expected);
        assert_eq!(Vec::from_iter(changes.into_iter().map(|change| change.key)), expected);
        range = range.after(page.last().cloned().unwrap_or_default());
    }
    let (mut snapshot, mut exported) = (store.export().await.unwrap(), 0);
    while let Some(page) = snapshot.next_page().await.unwrap() {
        assert!(page.changes.len() <= 2);
        exported += page.changes.len();
    }
    assert_eq!(exported, 5);
}

/// That includes removals, also of absent keys. Each feed counts alone.
pub async fn u6_a_feed_has_the_last_change_of_each_key<S: Storage>() {
    let ((storage, store), stock) = (new_store::<S>().await, &stock());
    assert_eq!(store.changes(stock, Revision(0), 9).await, Ok(vec![]));
    let first = Transaction::new().put(stock, "c", "1").put(stock, "b", "1").put(stock, "a", "1");
    store.commit(first.put(&carts(), "a", "").put(&Space::with_feed("other"), "a", "")).await.unwrap();
    let second = Transaction::new().remove(stock, "b").remove(stock, "c").remove(stock, "absent");
    store.commit(second.put(stock, "c", "2").remove(stock, "b")).await.unwrap();

    let store = restart(&storage, store).await;
    let all = [
        change("a", Some("1"), 3),
        change("absent", None, 6),
        change("c", Some("2"), 7),
        change("b", None, 8),
    ];
    for (after, limit, expected) in [
        (0, 9, 0..4),
        (0, 2, 0..2),
        (0, 0, 0..0),
        (3, 9, 1..4),
        (4, 1, 1..2),
        (8, 9, 0..0),
        (u64::MAX, 9, 0..0),
    ] {
        assert_eq!(
            store.changes(stock, Revision(after), limit).await.unwrap(),
            all[expected],
            "after {after}"
        );
    }
}

/// Changes of other spaces do not count.
pub async fn u6_a_position_condition_notices_every_change<S: Storage>() {
    let (_storage, store) = new_store::<S>().await;
    let assert_position = async |expected| {
        for position in 0..4 {
            let check = Transaction::new().require_position(&stock(), Revision(position));
            let write = check.clone().put(&Space::with_feed("stock 2"), "a", "");
            let error = (position != expected).then_some(StoreError::Conflict);
            assert_eq!(store.commit(check).await.err(), error);
            assert_eq!(store.commit(write).await.err(), error);
        }
    };
    assert_position(0).await;
    put(&store, &stock(), "tea", "1").await;
    assert_position(1).await;
    remove(&store, &stock(), "tea").await;
    assert_position(2).await;
}

/// A copy that follows the feed during concurrent writes ends equal to the space.
pub async fn u6_a_reader_of_a_feed_misses_no_change<S: Storage>() {
    let ((_storage, store), seed) = (new_store::<S>().await, seed("u6_a_reader_of_a_feed_misses_no_change"));
    let writers = JoinSet::from_iter((0..4).map(|writer| {
        let (store, mut rng) = (store.clone(), Rng::from(seed.wrapping_add(writer)));
        async move {
            for _ in 0..50 {
                let key = rng.below(40).to_string();
                match rng.chance(70) {
                    true => put(&store, &stock(), key, rng.bytes(4)).await,
                    false => remove(&store, &stock(), &key).await,
                };
            }
        }
    }));
    let (mut copy, mut position) = (BTreeMap::new(), Revision(0));
    let follow = async {
        while position < Revision(200) {
            for change in store.changes(&stock(), position, 3).await.unwrap() {
                assert!(change.revision > position);
                position = change.revision;
                copy.insert(change.key, change.value);
            }
            yield_now().await;
        }
    };
    tokio::join!(soon("the reader has all changes", follow), writers.join_all());
    let entries = store.scan(&stock(), KeyRange::prefix(""), 99).await.unwrap();
    copy.retain(|_, value| value.is_some());
    assert_eq!(copy, entries.into_iter().map(|entry| (entry.key, Some(entry.value))).collect());
}

/// The pages share one limit, and each says where its feed ends.
pub async fn u6_several_feeds_are_read_together<S: Storage>() {
    let ((_storage, store), other) = (new_store::<S>().await, Space::with_feed("other"));
    for (space, key) in [(&stock(), "a"), (&stock(), "b"), (&other, "c"), (&other, "d")] {
        put(&store, space, key, "").await;
    }
    let feeds = vec![
        (Space::with_feed("none"), Revision(0)),
        (stock(), Revision(1)),
        (other, Revision(0)),
        (stock(), Revision(2)),
    ];
    let page = |head, changes: &[Change]| FeedPage {
        head: Revision(head),
        purged: Revision(0),
        changes: changes.into(),
    };
    let [b, c, d] = [("b", 2), ("c", 1), ("d", 2)].map(|(key, position)| change(key, Some(""), position));
    let all = [page(0, &[]), page(2, &[b]), page(2, &[c.clone(), d]), page(2, &[])];
    assert_eq!(store.read_feeds(feeds.clone(), 4).await.unwrap(), all);
    assert_eq!(store.read_feeds(feeds, 2).await.unwrap(), [&all[..2], &[page(2, &[c])]].concat());
}

/// It keeps values, later removals and the last change. An import may lack any removal.
pub async fn u6_a_purge_forgets_removals_and_says_how_far<S: Storage>() {
    let (storage, store) = new_store::<S>().await;
    let read = async |store: &Store| {
        let page = store.read_feeds(vec![(stock(), Revision(0))], 9).await.unwrap().remove(0);
        (page.head.0, page.purged.0, Vec::from_iter(page.changes.iter().map(|change| change.revision.0)))
    };
    let purge = |through| Transaction::new().purge(&stock(), Revision(through));
    let writes =
        purge(0).remove(&stock(), "a").put(&stock(), "b", "").remove(&stock(), "c").remove(&stock(), "d");
    store.commit(writes).await.unwrap();
    store.commit(purge(2)).await.unwrap();
    assert_eq!(read(&store).await, (4, 1, vec![2, 3, 4]));
    store.commit(purge(99)).await.unwrap();
    let store = restart(&storage, store).await;
    assert_eq!(read(&store).await, (4, 3, vec![2, 4]));
    store.commit(purge(4).put(&stock(), "a", "")).await.unwrap();
    assert_eq!(read(&store).await, (5, 4, vec![2, 5]));

    let (_copy_storage, copy) = new_store::<S>().await;
    copy.import(store.export().await.unwrap()).await.unwrap();
    assert_eq!(read(&copy).await, (5, 5, vec![2, 5]));
}
