//! Filters, `one_of`, previous pages, streams of rows, and what builds on queries (U37, U38, U45).

use futures_util::TryStreamExt;
use throng::{
    queries::{AnyIndex, Index},
    store::Store,
};

use super::support::*;

const STAGES: [Stage; 3] = [Stage::Delivered, Stage::New, Stage::Offered];

holder!(keyed, bool, const INDEXES: &[&dyn AnyIndex<Self>] = &[&BY_TENANT];);
const BY_TENANT: Index<keyed::Holder, u32, (), u32> =
    Index::with_key("tenant", |key, _| vec![(key / 100, ())]);

#[tokio::test(start_paused = true)]
async fn u37_u38_pages_in_both_directions_streams_and_counts_equal_a_sorted_list() {
    let mut rng = Rng::new("filters");
    let shop = Shop::in_memory().await;
    let states = Vec::from_iter(
        (0..40).map(|_| Saved { stage: rng.one_of(STAGES), ..Saved::offered(1 + rng.below(8_i64)) }),
    );
    shop.set_all(states.clone()).await;
    for case in 0..150 {
        let stages = Vec::from_iter(STAGES.into_iter().filter(|_| !rng.one_in(3)));
        let lowest = rng.below(4_i64);
        let divisor = rng.between(1_u32, 4);
        let is_selected = |key: &u32| {
            let state = &states[*key as usize];
            stages.contains(&state.stage) && state.since >= lowest && key.is_multiple_of(divisor)
        };
        let mut expected = Vec::from_iter((0..40).filter(is_selected));
        expected.sort_by_key(|key| (states[*key as usize].since, key.to_string()));
        let mut query = shop.board().one_of(&stages).range(lowest..).limit(rng.between(1_usize, 9));
        if divisor > 1 {
            query = query.filter(move |row| row.key.is_multiple_of(divisor));
        }
        if rng.one_in(2) {
            query = query.rev();
            expected.reverse();
        }
        assert_eq!(query.count(40).await, Ok(Count::Exactly(expected.len())), "case {case}");
        let query = query.scan_limit(rng.between(1_usize, 20));
        let streamed: Vec<_> = query.rows().map_ok(|row| row.key).try_collect().await.unwrap();
        assert_eq!(streamed, expected, "case {case}");

        let mut page = query.page().await.unwrap();
        assert_eq!(page.previous, None);
        while let Some(next) = page.next {
            page = query.clone().after(next).page().await.unwrap();
        }
        let mut backwards = keys_of(&page);
        while let Some(previous) = page.previous {
            page = query.clone().before(previous).page().await.unwrap();
            backwards.splice(..0, keys_of(&page));
        }
        assert_eq!(backwards, expected, "case {case}");
    }
    assert_says(shop.board().filter(|_| false).scan_limit(39).count(9).await.unwrap_err(), "scan_limit");
}

#[tokio::test(start_paused = true)]
async fn u45_the_keys_of_a_tenant_are_found_by_their_keys_and_erased() {
    let node = Node::new("shop");
    let store = Store::in_memory(&node);
    let holders = Durable::<keyed::Holder>::new("holders", &store);
    for key in 95..205 {
        seed_state(&holders.via(key), 1, &true).await;
    }
    node.start(&holders).await.unwrap();
    let tenant = holders.query(&BY_TENANT).eq(1).filter(|_| true).scan_limit(30);
    assert_says(holders.erase_all(&tenant.clone().limit(5), drop).await.unwrap_err(), "no `limit`");
    let mut reports = Vec::new();
    assert_eq!(holders.erase_all(&tenant, |erased| reports.push(erased)).await.unwrap(), 100);
    assert_eq!(reports, Vec::from_iter(1..=100));
    assert_eq!(holders.erase_all(&tenant, drop).await.unwrap(), 0);
    assert_eq!(holders.states().try_collect::<Vec<_>>().await.unwrap().len(), 10);

    let others = Durable::<keyed::Holder, String>::with_args("others", &store, |_| 0);
    assert_says(node.start(&others).await.unwrap_err(), "another type of keys");
}

#[tokio::test(start_paused = true)]
async fn u45_an_erasure_leaves_no_reply_and_no_saved_state() {
    let shop = Shop::in_memory().await;
    let has_saved_state = async || shop.orders.via(1).is_saved().await.unwrap();
    assert!(!has_saved_state().await);
    shop.run(1, vec![Step::Insert(1, "secret".into()), Step::Get(1)]).await;
    assert!(has_saved_state().await);
    shop.orders.erase(&1).await.unwrap();
    for record in shop.stored(PROCESSES).await {
        assert!(!String::from_utf8_lossy(&record.value).contains("secret"));
    }
    assert!(!has_saved_state().await);
}

#[tokio::test(start_paused = true)]
async fn u45_a_key_that_leaves_the_query_before_its_turn_is_not_erased() {
    let shop = Shop::in_memory().await;
    shop.set_all((1..=90).map(Saved::offered)).await;
    let offered = shop.board().eq(Stage::Offered);
    let (reports, mut erased) = tokio::sync::watch::channel(0);
    let mut erasure = Box::pin(shop.orders.erase_all(&offered, |count| reports.send(count).unwrap()));
    tokio::select! {
        biased;
        _ = erased.changed() => {}
        result = &mut erasure => panic!("{result:?}"),
    }
    shop.set(88, Saved::offered(-1)).await;
    shop.set(89, Saved { stage: Stage::Delivered, ..Saved::offered(1) }).await;
    assert_eq!(erasure.await.unwrap(), 89);
    assert_eq!(keys(shop.board()).await, [89]);
}

#[tokio::test(start_paused = true)]
async fn u38_a_missing_cursor_keeps_before_and_a_stream_refuses_it() {
    let shop = Shop::in_memory().await;
    shop.set_all((1..=5).map(Saved::offered)).await;
    let last_page = shop.board().limit(2).before(Cursor::default()).after(None);
    assert_eq!(keys_of(&last_page.page().await.unwrap()), [3, 4]);
    assert_says(last_page.rows().try_next().await.unwrap_err(), "no `before`");
}
