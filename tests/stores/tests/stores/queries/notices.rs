//! The reads of watches follow the changes (U42).

use std::{sync::Arc, time::Duration};

use throng::store::Store;
use throng_test_support::backend::Link;
use tokio::time::{Instant, sleep, timeout};

use super::support::*;

on_each_back_end!(u42_watches_of_a_key_and_of_a_query_follow_another_program);

const SECOND: Duration = Duration::from_secs(1);
/// A watch reads again by itself only after this time, so an earlier result has followed a notice.
const BEFORE_CHECK: Duration = Duration::from_secs(25);

async fn start(store: &Store) -> Durable<Order, u32> {
    let orders = Durable::with_args("orders", store, |_| Arc::default());
    store.node().start(&orders).await.unwrap();
    until("the index is ready", async || orders.query(&BOARD).count(0).await.is_ok()).await;
    orders
}

async fn set(orders: &Durable<Order, u32>, key: u32, since: i64) {
    orders.via(key).run(vec![Step::Set(Saved::offered(since))]).timeout(HANG).await.unwrap();
}

async fn u42_watches_of_a_key_and_of_a_query_follow_another_program(kind: Kind) {
    let site = Site::new(kind).await;
    let writer = start(&site.stores[0]).await;
    let reader = if kind == Kind::Folder { writer.clone() } else { start(&site.stores[1]).await };
    let mut states = reader.watch(&1);
    let mut pages = reader.query(&BOARD).eq(Stage::Offered).watch();
    let mut expect = async |since: Option<i64>| {
        let (state, page) =
            timeout(BEFORE_CHECK, async { (states.next().await, pages.next().await) }).await.unwrap();
        assert_eq!(state, Some(Ok(since.map(Saved::offered))));
        assert_eq!(page.unwrap().unwrap().rows.first().map(|row| row.value.1), since);
    };
    expect(None).await;
    for since in 1..4 {
        set(&writer, 1, since).await;
        expect(Some(since)).await;
    }
    writer.erase(&1).await.unwrap();
    expect(None).await;
}

#[tokio::test(start_paused = true)]
async fn u42_three_thousand_watches_read_what_has_changed_and_check_once_a_minute() {
    let node = Node::new("shop");
    let (link, store) = Link::to(&Store::in_memory(&node), &node);
    // A link passes no hints on, so the watches of a shared store would poll.
    link.set(|faults| faults.takes_no_leases = true);
    let orders = start(&store).await;
    join_all((0..100).map(|key| set(&orders, key, key.into()))).await;
    let from = |since: i64| orders.query(&BOARD).eq(Stage::Offered).range(since..).limit(2).watch();
    let earlier = link.operations(Operation::Scan, ENTRIES);
    let mut watches = Vec::from_iter((0..3_000).map(from));
    for watch in &mut watches {
        watch.next().await.unwrap().unwrap();
    }
    let reads = || link.operations(Operation::Scan, ENTRIES) - earlier;
    sleep(SECOND).await;
    assert_eq!(reads(), 3_000);

    for _ in 0..100 {
        assert_eq!(keys_of(&from(7).next().await.unwrap().unwrap()), [7, 8]);
    }
    orders.via(50).run(vec![Step::Delete]).await.unwrap();
    assert_eq!(keys_of(&from(50).next().await.unwrap().unwrap()), [51, 52]);
    assert_eq!(keys_of(&watches[49].next().await.unwrap().unwrap()), [49, 51]);
    sleep(BEFORE_CHECK).await;
    assert_eq!(reads(), 3_003, "two pages had the row, and one had it as its next");
    sleep(20 * SECOND).await;
    assert!((4_000..5_000).contains(&reads()), "the checks are spread");
    sleep(20 * SECOND).await;
    assert_eq!(reads(), 6_003);
}

#[tokio::test(start_paused = true)]
async fn u42_a_change_without_a_notice_arrives_within_a_minute() {
    let orders = start(&Store::in_memory(&Node::new("shop"))).await;
    let mut states = orders.watch(&1);
    assert_eq!(states.next().await, Some(Ok(None)));
    seed_state(&orders.via(1), 2, &"a secret".to_owned()).await;
    let error = timeout(61 * SECOND, states.next()).await.unwrap().unwrap().unwrap_err();
    assert_says(error, "invalid type: string, expected");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn u42_the_first_write_of_a_node_lets_no_other_watch_read() {
    let site = Site::new(Kind::Postgres).await;
    let reader = start(&site.stores[0]).await;
    let writers = [start(&site.stores[1]).await, start(&site.stores[2]).await];
    let mut written = reader.watch(&1);
    assert_eq!(written.next().await, Some(Ok(None)));
    let mut write = async |writer, since| {
        set(writer, 1, since).await;
        assert_eq!(written.next().await, Some(Ok(Some(Saved::offered(since)))));
    };
    // The reader listens once this has arrived.
    write(&writers[0], 1).await;
    let began = Instant::now();
    let mut other = reader.watch(&2);
    assert_eq!(other.next().await, Some(Ok(None)));
    // This change has no notice, so it reveals a read.
    seed_state(&reader.via(2), 1, &Saved::offered(2)).await;
    write(&writers[1], 2).await;
    write(&writers[1], 3).await;
    let has_read = timeout(Duration::ZERO, other.next()).await.is_ok();
    // A node keeps its first keys for this time, which a stalled machine can exceed.
    assert!(!has_read || began.elapsed() > 10 * SECOND);
}
