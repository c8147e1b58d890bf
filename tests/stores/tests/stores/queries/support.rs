//! The imports and helpers of the tests of queries.

pub(super) use std::ops::Bound;

pub(super) use futures_util::future::join_all;
pub(super) use throng::{
    durable::DurableError,
    prelude::*,
    queries::{Count, Cursor, Page, Query, QueryError, Row, Storable},
    store::{StoreError, inspect},
};
pub(super) use throng_test::seed_state;
pub(super) use throng_test_support::{HANG, Rng, backend::Operation, eventually, until};

pub(super) use super::{
    order::{BOARD, DurableOrderClient, EMAIL, ItemQuery, Order, Saved, Stage, Step, TAGS},
    shop::{Shop, run_older_program},
};
pub(super) use crate::site::{Kind, Site};

pub(super) const PROCESSES: &str = "throng.processes";
pub(super) const ENTRIES: &str = "throng.entries";
pub(super) const LISTS: &str = "throng.lists";
pub(super) const ITEMS: &str = "throng.items";

pub(super) fn keys_of<V, S>(page: &Page<Row<u32, V, S>>) -> Vec<u32> {
    page.rows.iter().map(|row| row.key).collect()
}

/// The keys of the first page.
pub(super) async fn keys<V: Storable, S: Storable>(query: Query<u32, V, S>) -> Vec<u32> {
    keys_of(&query.page().await.unwrap())
}

/// The rows of all pages.
pub(super) async fn rows<V: Storable, S: Storable>(mut query: Query<u32, V, S>) -> Vec<Row<u32, V, S>> {
    let mut rows = Vec::new();
    loop {
        let page = query.page().await.unwrap();
        assert_eq!(page.unreadable, []);
        rows.extend(page.rows);
        let Some(next) = page.next else { return rows };
        query = query.after(next);
    }
}

/// Its number is from -10 to 9.
pub(super) fn random_bound(rng: &mut Rng) -> Bound<i64> {
    let number = rng.below(20_i64) - 10;
    rng.one_of([Bound::Included(number), Bound::Excluded(number), Bound::Unbounded])
}

#[track_caller]
pub(super) fn assert_says(error: impl ToString, part: &str) {
    let text = error.to_string();
    assert!(text.contains(part), "{part:?} is not in: {text}");
}
