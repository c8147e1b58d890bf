//! Selections, pages and cursors (U36 to U38).

use std::{cell::Cell, collections::BTreeMap, ops::RangeBounds};

use throng::queries::Index;

use super::*;

on_each_back_end!(
    u36_strings_sort_by_bytes_and_the_key_breaks_ties,
    u37_random_queries_match_a_model,
    u38_pages_show_one_moment_and_each_unchanged_entry_once_on_any_node,
    u38_a_page_has_100_rows_by_default_and_ends_at_1000_rows_or_a_mebibyte,
);

const STAGES: [Stage; 3] = [Stage::New, Stage::Offered, Stage::Delivered];

async fn u36_strings_sort_by_bytes_and_the_key_breaks_ties(kind: Kind) {
    let site = Site::new(kind).await;
    let shop = Shop::open(&site, 0).await;
    let tags = ["é", "a", "ab", "Z", "a\0", "", "a", "a\u{10ffff}", "b"];
    shop.set_all(tags.map(|tag| Saved::with_tags([tag]))).await;
    let query = || shop.orders.query(&TAGS);
    assert_eq!(keys(query()).await, [5, 3, 1, 6, 4, 2, 7, 8, 0]);
    assert_eq!(keys(query().starts_with("")).await, keys(query()).await);
    assert_eq!(keys(query().eq("a")).await, [1, 6]);
    assert_eq!(keys(query().starts_with("a").rev()).await, [7, 2, 4, 6, 1]);
    assert_eq!(keys(query().starts_with("a\0")).await, [4]);
    assert_eq!(keys(query().range("Z"..="a")).await, [3, 1, 6]);
    assert_eq!(keys(query().range("a".repeat(5_000)..)).await, [2, 7, 8, 0]);
}

async fn u37_random_queries_match_a_model(kind: Kind) {
    let site = Site::new(kind).await;
    let shop = Shop::open(&site, 0).await;
    let mut rng = Rng::new("u37_random_queries_match_a_model");
    // Variants sort by their names, and keys by their JSON.
    let mut model = BTreeMap::<(String, i64, String), Row<u32, (Stage, i64), String>>::new();
    for round in 0..5 * crate::scale() {
        let mut calls = Vec::new();
        for _ in 0..30 {
            let key = rng.below(40_u32);
            model.retain(|_, row| row.key != key);
            if rng.one_in(6) {
                calls.push(shop.send(key, vec![Step::Delete]));
                continue;
            }
            let stage = rng.one_of(STAGES);
            let since = rng.below(16_i64) - 8;
            let note = round.to_string();
            let row = Row { key, value: (stage, since), summary: note.clone() };
            model.insert((format!("{stage:?}"), since, key.to_string()), row);
            calls.push(shop.send(key, vec![Step::Set(Saved { stage, since, note, ..Saved::default() })]));
        }
        assert!(join_all(calls).await.iter().all(Result::is_ok));
        for _ in 0..10 {
            check_random_query(&shop, model.values().cloned().collect(), &mut rng).await;
        }
    }
}

async fn check_random_query(shop: &Shop, mut expected: Vec<Row<u32, (Stage, i64), String>>, rng: &mut Rng) {
    let mut query = shop.board().limit(rng.between(1, 8));
    if rng.chance(80) {
        let stage = rng.one_of(STAGES);
        let range = (random_bound(rng), random_bound(rng));
        query = query.eq(stage).range(range);
        expected.retain(|row| row.value.0 == stage && range.contains(&row.value.1));
    }
    if rng.chance(50) {
        query = query.rev();
        expected.reverse();
    }
    assert_eq!(query.count(expected.len()).await, Ok(Count::Exactly(expected.len())));
    if let Some(max) = expected.len().checked_sub(1) {
        assert_eq!(query.count(max).await, Ok(Count::MoreThan(max)));
    }
    assert_eq!(rows(query).await, expected);
}

async fn u38_pages_show_one_moment_and_each_unchanged_entry_once_on_any_node(kind: Kind) {
    const MOVER: u32 = 99;
    let site = Site::new(kind).await;
    let shops = [Shop::open(&site, 0).await, Shop::open(&site, 1).await];
    shops[0].set_all((0..20).map(Saved::offered)).await;
    shops[0].set(MOVER, Saved::offered(0)).await;
    let answered = Cell::new(0);
    // One entry jumps between both ends of the others.
    let moves = async {
        for distance in 1..=30 {
            shops[0].set(MOVER, Saved::offered(if distance % 2 == 0 { distance } else { -distance })).await;
            answered.set(distance);
        }
    };
    let moments = async {
        while let before @ ..30 = answered.get() {
            let mut found = rows(shops[1].board().rev()).await;
            found.retain(|row| row.key == MOVER);
            assert!(found.len() == 1 && found[0].value.1.abs() >= before, "{found:?} after {before}");
        }
    };
    let paging = async {
        let mut text = String::new();
        let mut found = Vec::new();
        for shop in shops.iter().cycle() {
            let page = shop.board().limit(2).after(Cursor::from(text)).page().await.unwrap();
            found.extend(keys_of(&page).into_iter().filter(|key| *key != MOVER));
            let Some(next) = page.next else { break };
            text = next.to_string();
            assert!(text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte)), "{text}");
        }
        assert_eq!(found, Vec::from_iter(0..20_u32));
    };
    tokio::join!(moves, moments, paging);
}

async fn u38_a_page_has_100_rows_by_default_and_ends_at_1000_rows_or_a_mebibyte(kind: Kind) {
    let site = Site::new(kind).await;
    let mut shop = Shop::new(&site, 0, None);
    // The build takes several pages too.
    let saved = |since| Saved { since, note: "x".repeat(1_021), ..Saved::with_tags(["cold"]) };
    join_all((0..1_001_u32).map(async |key| seed_state(&shop.orders.via(key), 2, &saved(key.into())).await))
        .await;
    shop.start().await;
    shop.wait_until_ready().await;
    assert_eq!(keys(shop.board()).await.len(), 100);
    assert_eq!(keys(shop.orders.query(&TAGS).limit(1_000)).await.len(), 1_000);
    assert_eq!(shop.board().count(100_000).await, Ok(Count::Exactly(1_001)));
    for query in [shop.board().limit(1_000), shop.board().limit(1_000).rev()] {
        let first = query.page().await.unwrap();
        let last = query.after(first.next).page().await.unwrap();
        assert!((950..1_000).contains(&first.rows.len()), "{} rows", first.rows.len());
        assert_eq!((first.rows.len() + last.rows.len(), last.next), (1_001, None));
    }
}

#[tokio::test(start_paused = true)]
async fn u37_a_query_fixes_leading_parts_and_starts_no_process() {
    let mut shop = Shop::in_memory().await;
    shop.set_all((0..4).map(Saved::offered)).await;
    shop.restart().await;
    assert_eq!(keys(shop.board().eq(Stage::Offered).eq(2)).await, [2]);
    assert_eq!(keys(shop.board().eq((Stage::Offered, 2))).await, [2]);
    assert_eq!(shop.board().count(3).await.unwrap().to_string(), "more than 3");
    assert_eq!(shop.board().limit(4).page().await.unwrap().next, None);
    assert_eq!((shop.orders.count(), shop.starts()), (0, 4));
}

#[tokio::test(start_paused = true)]
async fn u37_reversed_bounds_give_an_empty_page() {
    let shop = Shop::in_memory().await;
    shop.set_all((0..4).map(Saved::offered)).await;
    let query = shop.board().eq(Stage::Offered).range((Bound::Included(3_i64), Bound::Included(1_i64)));
    assert_eq!(query.count(9).await, Ok(Count::Exactly(0)));
    assert_eq!(rows(query.clone().rev()).await, []);
    assert_eq!(rows(query).await, []);
}

#[tokio::test(start_paused = true)]
async fn u37_undeclared_indexes_wrong_parts_and_excessive_limits_are_errors() {
    let shop = Shop::in_memory().await;
    let undeclared = Index::<Order, (Stage, i64), String>::new("other", |_| Vec::new());
    for (query, cause) in [
        (shop.orders.query(&undeclared), "\"other\" is not in the `INDEXES`"),
        (shop.orders.query(&BOARD.version(2)), "\"board\" is not in the `INDEXES`"),
        (shop.board().eq(7), "does not match"),
        (shop.board().eq("Lost"), "does not match"),
        (shop.board().eq((Stage::New, 1, 2)), "does not match"),
        (shop.board().eq(Stage::New).range("a"..), "does not match"),
        (shop.board().eq(Stage::New).starts_with("1"), "does not match"),
        (shop.board().eq(Stage::New).eq(1.5), "expected i64"),
        (shop.board().eq(Stage::New).range(0..).eq(1), "has to come before"),
        (shop.board().limit(0), "1 to 1000"),
        (shop.board().limit(1_001), "1 to 1000"),
        (shop.board().limit(usize::MAX), "1 to 1000"),
    ] {
        let error = query.page().await.unwrap_err();
        assert!(matches!(error, QueryError::Invalid(_)), "{error}");
        assert_says(error, cause);
    }
    assert_says(shop.board().count(100_001).await.unwrap_err(), "at most 100000");
}

#[tokio::test(start_paused = true)]
async fn u38_a_cursor_never_widens_the_range_and_outlives_its_row() {
    let shop = Shop::in_memory().await;
    shop.set_all((0..9).map(Saved::offered)).await;
    let low = shop.board().limit(1).page().await.unwrap().next;
    let high = shop.board().rev().limit(1).page().await.unwrap().next;
    let middle = || shop.board().eq(Stage::Offered).range(3..6);
    assert_eq!(keys(middle().after(low.clone())).await, [3, 4, 5]);
    assert_eq!(keys(middle().rev().after(high.clone())).await, [5, 4, 3]);
    assert_eq!(rows(middle().after(high)).await, []);
    assert_eq!(rows(middle().rev().after(low.clone())).await, []);
    shop.run(0, vec![Step::Delete]).await;
    assert_eq!(keys(shop.board().limit(2).after(low)).await, [1, 2]);
}

#[tokio::test(start_paused = true)]
async fn u38_a_malformed_cursor_or_that_of_another_index_is_an_error() {
    let shop = Shop::in_memory().await;
    shop.set_all(["ann", "bob"].map(Saved::with_email)).await;
    let own = shop.board().limit(1).page().await.unwrap().next.unwrap().to_string();
    let other = shop.orders.query(&EMAIL).limit(1).page().await.unwrap().next.unwrap().to_string();
    let cut = (1..own.len()).map(|length| own[..length].to_owned());
    for text in cut.chain([other, "undefined".into(), "ü%20".into(), "A".repeat(100_000)]) {
        assert_eq!(shop.board().after(Cursor::from(text)).page().await, Err(QueryError::InvalidCursor));
    }
}

#[tokio::test(start_paused = true)]
async fn u38_a_page_lists_unreadable_rows_separately() {
    let shop = Shop::in_memory().await;
    shop.set_all((0..3).map(Saved::offered)).await;
    shop.damage(ENTRIES, 1).await;
    let page = shop.board().limit(2).page().await.unwrap();
    assert_eq!((keys_of(&page), &*page.unreadable[0].key), (vec![0], "1"));
    assert_eq!(keys(shop.board().after(page.next)).await, [2]);
}

#[tokio::test(start_paused = true)]
async fn u38_an_unavailable_store_or_a_stopped_durable_gives_an_error() {
    let mut shop = Shop::in_memory().await;
    let outage = QueryError::Store(StoreError::unavailable("the link is cut"));
    shop.link.set(|faults| faults.is_cut = true);
    assert_eq!(shop.board().page().await.unwrap_err(), outage);
    assert_eq!(shop.board().count(1).await.unwrap_err(), outage);
    shop.stop().await;
    assert_eq!(shop.board().page().await, Err(QueryError::NotRunning("orders".into())));
    // The host cannot even read whether the index is ready.
    shop.start().await;
    assert_eq!(shop.board().page().await.unwrap_err(), outage);
}
