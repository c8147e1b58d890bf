//! Watches (U42).

use std::time::Duration;

use tokio::time::sleep;

use super::*;
use crate::site::polls_of_visitors;

on_each_back_end!(u42_a_watch_follows_the_commits_of_another_program_and_reports_an_outage);

const SECOND: Duration = Duration::from_secs(1);

async fn u42_a_watch_follows_the_commits_of_another_program_and_reports_an_outage(kind: Kind) {
    let site = Site::new(kind).await;
    let writer = Shop::open(&site, 0).await;
    let reader = Shop::open(&site, 1).await;
    let mut pages = reader.board().watch();
    assert_eq!(pages.next().await.unwrap().unwrap().rows, []);
    reader.link.set(|faults| faults.is_cut = true);
    assert!(matches!(pages.next().await, Some(Err(QueryError::Store(StoreError::Unavailable(_))))));
    writer.set(1, Saved::offered(1)).await;
    reader.link.set(|faults| faults.is_cut = false);
    assert_eq!(keys_of(&pages.next().await.unwrap().unwrap()), [1]);
}

#[tokio::test(start_paused = true)]
async fn u42_equal_watches_share_their_reads_which_end_with_the_last_watch() {
    let shop = Shop::in_memory().await;
    let reads_in_ten_seconds = async || {
        sleep(SECOND / 4).await;
        let before = shop.link.operations(Operation::Scan, ENTRIES);
        sleep(10 * SECOND).await;
        shop.link.operations(Operation::Scan, ENTRIES) - before
    };
    let mut watches = Vec::from_iter((0..2_000).map(|_| shop.board().watch()));
    assert!(reads_in_ten_seconds().await <= 21);
    let mut last = watches.pop().unwrap();
    drop(watches);
    last.next().await.unwrap().unwrap();
    shop.set(1, Saved::offered(1)).await;
    assert_eq!(keys_of(&last.next().await.unwrap().unwrap()), [1]);
    drop(last);
    assert_eq!(reads_in_ten_seconds().await, 0);
}

#[tokio::test(start_paused = true)]
async fn u42_a_new_watch_does_not_begin_with_an_earlier_read() {
    let shop = Shop::in_memory().await;
    let read = shop.link.hold(Operation::Scan, ENTRIES);
    let _first = shop.board().watch_count(9);
    let read = read.await;
    shop.set(1, Saved::offered(1)).await;
    let mut second = shop.board().watch_count(9);
    drop(read);
    assert_eq!(second.next().await, Some(Ok(Count::Exactly(1))));
}

#[tokio::test(start_paused = true)]
async fn u42_the_watch_of_an_invalid_query_ends_after_its_error() {
    let shop = Shop::in_memory().await;
    for query in [shop.board().eq(7), shop.board().limit(0), shop.board().after(Cursor::from("?"))] {
        let mut watch = query.watch();
        assert_eq!(watch.next().await, Some(Err(query.page().await.unwrap_err())));
        assert_eq!(watch.next().await, None);
    }
}

#[tokio::test(start_paused = true)]
async fn u42_a_watch_continues_after_a_restart_of_its_durable() {
    let mut shop = Shop::in_memory().await;
    let mut counts = shop.board().watch_count(9);
    assert_eq!(counts.next().await, Some(Ok(Count::Exactly(0))));
    shop.stop().await;
    assert_eq!(counts.next().await, Some(Err(QueryError::NotRunning("orders".into()))));
    shop.start().await;
    assert_eq!(counts.next().await, Some(Ok(Count::Exactly(0))));
}

#[tokio::test(start_paused = true)]
async fn u42_visitors_who_join_a_watch_do_not_wake_the_others() {
    let site = Site::new(IN_MEMORY).await;
    let mut shop = Shop::new(&site, 0, None);
    // On a store that other nodes can write, each new watch reads.
    shop.link.set(|faults| faults.takes_no_leases = false);
    shop.start().await;
    shop.wait_until_ready().await;
    let polls = polls_of_visitors(1_000, || shop.board().watch()).await;
    assert!(polls < 10_000, "{polls} polls");
}
