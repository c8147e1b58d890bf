//! Reverse scans, counts, and the length of pages.

use std::{
    cell::Cell,
    ops::{
        Bound::{Excluded, Included, Unbounded},
        RangeBounds,
    },
};

use throng_durable::{Entry, KeyRange, Space, Store, Transaction, limits::PAGE_BYTES};
use throng_runtime::Node;
use tokio::task::yield_now;

use super::{Storage, carts, new_store, put, stock};
use crate::backend::{OnlyScans, StoreBackend};

/// Removed keys and other spaces do not count.
pub async fn u37_reverse_scans_and_counts_keep_their_bounds_and_limit<S: Storage>() {
    let (_storage, store) = new_store::<S>().await;
    assert_bounds(&store, &store).await;
}

/// That holds in both directions, and for any limit.
pub async fn u37_a_page_is_short_only_at_the_end_of_its_range_or_at_its_size<S: Storage>() {
    let (_storage, store) = new_store::<S>().await;
    assert_page_lengths(&store, &store).await;
}

/// The defaults also work if the back end shortens its pages, as earlier releases allowed.
pub async fn u37_a_back_end_with_only_the_defaults_gives_the_same_results<S: Storage>() {
    let (_storage, store) = new_store::<S>().await;
    let reader = |limit_max| {
        Store::new(
            &Node::new("reader"),
            OnlyScans { backend: Box::new(StoreBackend(store.clone())), limit_max },
        )
    };
    assert_bounds(&store, &reader(3)).await;
    assert_page_lengths(&store, &reader(usize::MAX)).await;
}

/// An entry that moves between the ends of a long range is always seen once.
pub async fn u37_pages_and_counts_show_one_moment<S: Storage>() {
    let (_storage, store) = new_store::<S>().await;
    let space = &carts();
    let all = || KeyRange::prefix("");
    fill(&store, space, 1_500, 0).await;
    put(&store, space, "", "").await;
    let is_done = Cell::new(false);
    let write = async {
        for (from, to) in [("", "z"), ("z", "")].into_iter().cycle().take_while(|_| !is_done.get()) {
            store.commit(Transaction::new().remove(space, from).put(space, to, "")).await.unwrap();
            yield_now().await;
        }
    };
    let read = async {
        for _ in 0..10 {
            assert_eq!(store.count(space, all(), 2_000).await, Ok(1_501));
            assert_eq!(store.scan(space, all(), 2_000).await.unwrap().len(), 1_501);
            assert_eq!(store.scan_reverse(space, all(), 2_000).await.unwrap().len(), 1_501);
            yield_now().await;
        }
        is_done.set(true);
    };
    tokio::join!(write, read);
}

/// Compares reverse scans and counts with a forward scan, for all kinds of bounds.
pub async fn assert_bounds(writer: &Store, reader: &Store) {
    let keys: [&[u8]; 7] = [b"", b"a", b"a\0", b"ab", b"b", b"\xff", b"\xff\xff"];
    let bounds =
        [Unbounded, Excluded(vec![]), Included("a".into()), Excluded("a".into()), Included(vec![255])];
    for name in ["cart", "cartt", "stocj", "stocks"] {
        put(writer, &Space::new(name), "a", "").await;
        put(writer, &Space::with_feed(name), "a", "").await;
    }
    for space in &[carts(), stock()] {
        assert_eq!(reader.count(space, KeyRange::prefix(""), 9).await, Ok(0));
        let transaction = keys.iter().fold(Transaction::new(), |all, key| all.put(space, *key, *key));
        writer.commit(transaction.put(space, "c", "").remove(space, "c")).await.unwrap();
        let all = writer.scan(space, KeyRange::prefix(""), 9).await.unwrap();
        for (start, end) in bounds.iter().flat_map(|start| bounds.iter().map(move |end| (start, end))) {
            let range = KeyRange { start: start.clone(), end: end.clone() };
            let is_inside = |entry: &&Entry| (start.clone(), end.clone()).contains(&entry.key);
            for limit in [0, 2, usize::MAX] {
                let expected = Vec::from_iter(all.iter().rev().filter(is_inside).take(limit).cloned());
                assert_eq!(reader.count(space, range.clone(), limit).await, Ok(expected.len()), "{range:?}");
                assert_eq!(reader.scan_reverse(space, range.clone(), limit).await, Ok(expected), "{range:?}");
            }
        }
        let rest = reader.scan_reverse(space, KeyRange::prefix("a").before("ab"), 9).await;
        assert_eq!(rest, Ok(vec![all[2].clone(), all[1].clone()]));
    }
}

/// Reads ranges of many small entries, and ranges that are larger than a page.
pub async fn assert_page_lengths(writer: &Store, reader: &Store) {
    let all = || KeyRange::prefix("");
    let numbers = |page: Vec<Entry>| {
        Vec::from_iter(page.into_iter().map(|entry| usize::from_be_bytes(entry.key.try_into().unwrap())))
    };
    for (space, count, entry_bytes) in [
        (&Space::with_feed("small"), 2_100, 8),
        (&Space::new("medium"), 1_600, 700),
        (&Space::new("large"), 5, PAGE_BYTES / 2),
    ] {
        fill(writer, space, count, entry_bytes - size_of::<usize>()).await;
        for limit in [1, 1_001, 2_048, usize::MAX] {
            let length = limit.min(count).min(PAGE_BYTES.div_ceil(entry_bytes));
            let first = reader.scan(space, all(), limit).await.unwrap();
            assert_eq!(numbers(first), Vec::from_iter(0..length), "{space:?}, {limit}");
            let last = reader.scan_reverse(space, all(), limit).await.unwrap();
            assert_eq!(numbers(last), Vec::from_iter((count - length..count).rev()), "{space:?}, {limit}");
            assert_eq!(reader.count(space, all(), limit).await, Ok(limit.min(count)));
        }
    }
}

async fn fill(store: &Store, space: &Space, count: usize, value_bytes: usize) {
    let put = |all: Transaction, number: usize| all.put(space, number.to_be_bytes(), vec![0; value_bytes]);
    store.commit((0..count).fold(Transaction::new(), put)).await.unwrap();
}
