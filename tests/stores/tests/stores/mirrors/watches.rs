//! Watches, under a paused clock.

use std::{path::Path, sync::atomic::Ordering::SeqCst, time::Duration};

use throng::Node;
use throng_test_support::HANG;
use tokio::time::{Instant, timeout};

use super::desk::*;
use crate::site::{Kind, Site, polls_of_visitors};

#[tokio::test(start_paused = true)]
async fn u89_equal_watches_share_reads_that_follow_only_their_tables() {
    let desk = Desk::in_memory().await;
    desk.edit(1, "acme", "first").await;
    // Each read has another result.
    let query = desk.mirror.query::<(String, i64)>("SELECT title, random() FROM tickets", ());
    let [mut one, mut other] = [query.watch(), query.watch()];
    assert_ne!(one.next().await, other.next().await);
    desk.comment(1, [0], "another table").await;
    assert!(timeout(Duration::from_secs(30), one.next()).await.is_err());

    let began = Instant::now();
    for title in ["second", "third", "fourth"] {
        desk.edit(1, "acme", title).await;
        let result = one.next().await;
        assert_eq!(result, other.next().await);
        assert_eq!(result.unwrap().unwrap()[0].0, title);
    }
    assert_eq!(began.elapsed().as_secs(), 1, "it reads twice a second");
}

#[tokio::test(start_paused = true)]
async fn u89_a_watch_reports_an_outage_once_and_continues() {
    let backend = Observed::default();
    let desk = Desk::start(&backend.open(&Node::new("a")), Path::new("unused")).await;
    let mut count = desk.mirror.query::<u32>("SELECT count(*) FROM tickets", ()).watch();
    assert_eq!(count.next().await.unwrap().unwrap()[0], 0);
    backend.is_down.store(true, SeqCst);
    assert_fails(count.next().await.unwrap(), "its cable is cut");
    assert!(timeout(Duration::from_secs(30), count.next()).await.is_err());
    backend.is_down.store(false, SeqCst);
    assert_eq!(count.next().await.unwrap().unwrap()[0], 0);

    desk.stop_mirror().await;
    assert_fails(count.next().await.unwrap(), "not running");
    desk.edit(1, "acme", "first").await;
    desk.store.node().start(&desk.mirror).await.unwrap();
    assert_eq!(count.next().await.unwrap().unwrap()[0], 1);
}

#[tokio::test(start_paused = true)]
async fn u89_visitors_who_join_a_watch_do_not_wake_the_others() {
    let desk = Desk::in_memory().await;
    let polls =
        polls_of_visitors(1_000, || desk.mirror.query::<String>("SELECT title FROM tickets", ()).watch())
            .await;
    assert!(polls < 10_000, "{polls} polls");
}

#[tokio::test]
async fn u89_other_watches_go_on_while_a_report_runs() {
    let site = Site::new(Kind::Folder).await;
    let desk = Desk::start(&site.stores[0], &site.folder.join("mirrors")).await;
    // It is endless from the first ticket on.
    let report = "WITH RECURSIVE n(i) AS (SELECT id FROM tickets UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n";
    let mut report = desk.mirror.query::<u32>(report, ()).timeout(10 * HANG).watch();
    let mut count = desk.mirror.query::<u32>("SELECT count(*) FROM tickets", ()).timeout(HANG).watch();
    assert_eq!(report.next().await, count.next().await);
    for id in 1..=2 {
        desk.edit(id, "acme", "title").await;
        assert_eq!(timeout(HANG, count.next()).await.unwrap().unwrap().unwrap()[0], id);
    }
    desk.stop_mirror().await;
}
