//! Collections (U44).

use std::{collections::BTreeMap, ops::RangeBounds, time::Duration};

use tokio::time::timeout;

use super::*;

on_each_back_end!(
    u44_random_handlers_match_a_model,
    u44_a_deletion_hides_all_items_at_once_and_a_background_task_removes_them,
    u44_pages_of_large_items_end_at_a_mebibyte_and_skip_no_item,
);

/// The encoding adds five bytes.
const LINE_BYTES_MAX: usize = (768 << 10) - 5;

/// The items of a read, and whether more follow.
type Expected = (Vec<(i64, String)>, bool);

fn insert(number: i64) -> Step {
    Step::Insert(number, "tea".into())
}

/// Four such items fill a page.
fn insert_large(number: i64) -> Step {
    Step::Insert(number, "x".repeat((256 << 10) - 5))
}

/// The calls of a round are sent at once, so their reads meet stored, pending and their own writes.
async fn u44_random_handlers_match_a_model(kind: Kind) {
    let site = Site::new(kind).await;
    let shop = Shop::open(&site, 0).await;
    let mut rng = Rng::new("u44_random_handlers_match_a_model");
    // The JSON of one key begins with that of the other.
    let mut models = [(1, BTreeMap::new()), (12, BTreeMap::new())];
    for _ in 0..8 * crate::scale() {
        let mut calls = Vec::new();
        for _ in 0..20 {
            let (key, model) = &mut models[rng.below(2_usize)];
            let (steps, expected) = random_handler(model, &mut rng);
            calls.push((shop.send(*key, steps.clone()), steps, expected));
        }
        for (reply, steps, expected) in calls {
            let reads = reply.await.ok().map(|reads| reads.into_iter().map(Result::unwrap));
            let found =
                reads.map(|reads| Vec::from_iter(reads.map(|read| (read.items, read.next.is_some()))));
            assert_eq!(found, expected, "{steps:?}");
        }
        for (key, model) in &models {
            let query = random_query(&mut rng);
            assert_eq!(pages(&shop, *key, query.clone()).await.concat(), select(model, &query));
        }
    }
}

/// Also returns the expected reads, unless the handler fails.
fn random_handler(model: &mut BTreeMap<i64, String>, rng: &mut Rng) -> (Vec<Step>, Option<Vec<Expected>>) {
    let mut changed = model.clone();
    let mut reads = Vec::new();
    let mut steps =
        Vec::from_iter((0..rng.between(1, 6)).map(|_| random_step(&mut changed, &mut reads, rng)));
    if rng.one_in(20) {
        steps.push(Step::InsertUndeclared);
        return (steps, None);
    }
    if rng.one_in(40) {
        steps.push(Step::Delete);
        changed.clear();
    }
    *model = changed;
    (steps, Some(reads))
}

fn random_step(model: &mut BTreeMap<i64, String>, reads: &mut Vec<Expected>, rng: &mut Rng) -> Step {
    let number = rng.below(16_i64) - 8;
    let text = rng.below(u64::MAX).to_string();
    match rng.below(14) {
        0..6 => {
            model.insert(number, text.clone());
            Step::Insert(number, text)
        }
        6..9 => {
            model.remove(&number);
            Step::Remove(number)
        }
        9 => {
            reads.push((Vec::from_iter(model.get(&number).map(|line| (number, line.clone()))), false));
            Step::Get(number)
        }
        10 => Step::Label(text),
        // A unique value gets a batch of its own.
        11 => Step::SetEmail(text),
        _ => {
            let query = random_query(rng);
            let mut items = select(model, &query);
            let has_more = items.len() > query.limit;
            items.truncate(query.limit);
            reads.push((items, has_more));
            Step::Page(query)
        }
    }
}

fn random_query(rng: &mut Rng) -> ItemQuery {
    let range = (random_bound(rng), random_bound(rng));
    ItemQuery { range, is_reversed: rng.chance(50), limit: rng.between(1, 6), after: None }
}

fn select(model: &BTreeMap<i64, String>, query: &ItemQuery) -> Vec<(i64, String)> {
    let items = model.clone().into_iter().filter(|(number, _)| query.range.contains(number));
    if query.is_reversed { items.rev().collect() } else { items.collect() }
}

async fn pages(shop: &Shop, key: u32, mut query: ItemQuery) -> Vec<Vec<(i64, String)>> {
    let mut pages = Vec::new();
    loop {
        let page = shop.read(key, Step::Page(query.clone())).await.unwrap();
        pages.push(page.items);
        query.after = page.next;
        if query.after.is_none() {
            return pages;
        }
    }
}

async fn u44_a_deletion_hides_all_items_at_once_and_a_background_task_removes_them(kind: Kind) {
    let site = Site::new(kind).await;
    let mut shop = Shop::open(&site, 0).await;
    shop.run(1, (0..1_100).map(insert).collect()).await;
    shop.run(12, vec![insert(0)]).await;
    let cleanup = shop.link.hold(Operation::Scan, ITEMS);
    shop.run(1, vec![Step::Delete, Step::Label("late".into())]).await;
    let _cleanup = cleanup.await;
    assert!(shop.item_numbers(1).await.is_empty());
    shop.run(1, vec![insert(7)]).await;
    assert_eq!(shop.item_numbers(1).await, [7]);

    // The next host continues the interrupted task.
    shop.restart().await;
    until("the task ends", async || shop.stored("throng.cleanup").await.is_empty()).await;
    assert_eq!(shop.stored(ITEMS).await.len(), 2);
    assert_eq!((shop.item_numbers(1).await, shop.item_numbers(12).await), (vec![7], vec![0]));
}

async fn u44_pages_of_large_items_end_at_a_mebibyte_and_skip_no_item(kind: Kind) {
    let site = Site::new(kind).await;
    let shop = Shop::open(&site, 0).await;
    for first in [0, 3, 6] {
        shop.run(1, (first..first + 3).map(insert_large).collect()).await;
    }
    let backwards = pages(&shop, 1, ItemQuery { is_reversed: true, ..ItemQuery::all() }).await;
    assert_eq!(Vec::from_iter(backwards.iter().map(Vec::len)), [4, 4, 1]);

    // Pending removals hide a whole page of the store, and a pending item lies beyond the next.
    let steps = (0..4).map(Step::Remove).chain([insert(9), Step::Page(ItemQuery::all())]);
    let first = shop.run(1, steps.collect()).await.remove(0);
    assert_eq!(first.numbers(), [4, 5, 6, 7]);
    let rest = shop.read(1, Step::Page(ItemQuery { after: first.next, ..ItemQuery::all() })).await;
    assert_eq!(rest.unwrap().numbers(), [8, 9]);
}

#[tokio::test(start_paused = true)]
async fn u44_a_starting_process_loads_no_items() {
    let mut shop = Shop::in_memory().await;
    shop.run(1, (0..3).map(insert).collect()).await;
    shop.restart().await;
    shop.run(1, vec![insert(3)]).await;
    let operations = [Operation::Get, Operation::Scan, Operation::Write];
    assert_eq!(operations.map(|operation| shop.link.operations(operation, ITEMS)), [0, 0, 4]);
    assert_eq!(shop.item_numbers(1).await, [0, 1, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn u44_a_reply_waits_for_the_items_that_it_shows_and_a_panic_drops_only_its_own() {
    let shop = Shop::in_memory().await;
    let commit = shop.link.hold(Operation::Write, ITEMS);
    shop.cast(1, insert(1));
    let commit = commit.await;
    let mut read = Box::pin(shop.read(1, Step::Get(1)));
    assert!(timeout(Duration::from_secs(1), &mut read).await.is_err());
    shop.cast(1, insert(2));
    assert!(shop.send(1, vec![Step::Remove(1), insert(3), Step::Panic]).await.is_err());
    drop(commit);
    assert_eq!(read.await.unwrap().numbers(), [1]);
    assert_eq!(shop.item_numbers(1).await, [1, 2]);
}

#[tokio::test(start_paused = true)]
async fn u44_a_call_whose_read_meets_an_outage_is_handled_again() {
    let shop = Shop::in_memory().await;
    shop.run(1, vec![insert(1)]).await;
    shop.link.set(|faults| faults.is_cut = true);
    let reply = shop.send(1, vec![Step::Visit, Step::Page(ItemQuery::all())]);
    shop.wait_until_handled(2).await;
    shop.link.set(|faults| faults.is_cut = false);
    assert_eq!(reply.await.unwrap().remove(0).unwrap().numbers(), [1]);
    assert_eq!(shop.state(1).await.visits, 1);
}

#[tokio::test(start_paused = true)]
async fn u44_a_handler_that_exceeds_a_limit_of_items_changes_nothing() {
    let shop = Shop::in_memory().await;
    shop.run(1, vec![Step::Label("x".repeat(509))]).await;
    let nearly_full = Vec::from_iter((0..4).map(|number| Step::Insert(number, "x".repeat(260_000))));
    shop.run(2, nearly_full.clone()).await;
    shop.run(2, vec![Step::Insert(0, "x".repeat(LINE_BYTES_MAX))]).await;
    let entries = Step::Set(Saved::with_tags((0..40).map(|tag| format!("{tag:500}"))));
    let timer = Step::Schedule(Duration::from_secs(3_600), vec![entries.clone()]);
    for (steps, max) in [
        (vec![insert(1), Step::Label("x".repeat(510))], 512),
        (vec![Step::Visit, Step::Insert(1, "x".repeat(LINE_BYTES_MAX + 1))], 768 << 10),
        ((0..4).map(insert_large).collect(), 1 << 20),
        ([nearly_full.clone(), vec![entries]].concat(), 1 << 20),
        ([nearly_full, vec![timer]].concat(), 1 << 20),
    ] {
        let error = shop.refusal(1, steps).await;
        assert!(matches!(error, DurableError::TooLarge { limit, .. } if limit == max), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn u44_undeclared_collections_malformed_cursors_and_excessive_limits_are_errors() {
    let shop = Shop::in_memory().await;
    assert_says(shop.refusal(1, vec![Step::InsertUndeclared]).await, "not in the `COLLECTIONS`");
    for (step, cause) in [
        (Step::GetUndeclared, "not in the `COLLECTIONS`"),
        (Step::Page(ItemQuery { limit: 1_001, ..ItemQuery::all() }), "1 to 1000"),
        (Step::Page(ItemQuery { after: Some("undefined".into()), ..ItemQuery::all() }), "invalid cursor"),
    ] {
        assert_says(shop.read(1, step).await.unwrap_err(), cause);
    }
}

#[tokio::test(start_paused = true)]
async fn u44_an_unreadable_item_is_listed_separately_and_can_be_replaced() {
    let shop = Shop::in_memory().await;
    shop.run(7, (0..3).map(insert).collect()).await;
    shop.damage(ITEMS, 1).await;
    let page = shop.read(7, Step::Page(ItemQuery::all())).await.unwrap();
    assert_eq!((page.numbers(), page.unreadable), (vec![0, 2], vec!["1".to_owned()]));
    assert_says(shop.read(7, Step::Get(1)).await.unwrap_err(), "cannot be read");
    shop.run(7, vec![insert(1)]).await;
    assert_eq!(shop.item_numbers(7).await, [0, 1, 2]);
}
