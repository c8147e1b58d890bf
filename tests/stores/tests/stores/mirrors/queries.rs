//! The mistakes, the limits and the plans of queries.

use std::{path::Path, time::Duration};

use futures_util::{FutureExt, future::join_all};
use serde::Deserialize;
use tokio::time::Instant;

use super::desk::*;
use crate::site::{Kind, Site};

const ENDLESS: &str = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n";

#[derive(Clone, Debug, PartialEq, Deserialize)]
struct Line {
    id: u32,
    title: Option<String>,
}

#[tokio::test(start_paused = true)]
async fn u87_a_mistake_names_its_column_and_its_query_and_nothing_writes() {
    let desk = Desk::in_memory().await;
    desk.edit(1, "acme", "first").await;
    for (sql, cause) in [
        ("SELECT id, titel FROM tickets", "no such column: titel"),
        ("SELECT id, \"titel\" AS title FROM tickets", "no such column"),
        ("SELECT id, org FROM tickets WHERE 0", "the field `title` of `Line`"),
        ("SELECT org AS id, title FROM tickets", "the TEXT in the column `id` does not fit `u32`"),
        ("SELECT NULL AS id, title FROM tickets", "use an `Option`"),
        ("SELECT * FROM tickets, tickets other", "two columns are named `id`"),
        ("SELECT * FROM tickets WHERE id = ? AND org = ?", "a tuple of 2 values"),
        ("SELECT 1; SELECT 2", "Multiple statements"),
        ("DELETE FROM tickets RETURNING *", "only one SELECT"),
        ("BEGIN", "only one SELECT"),
        ("PRAGMA locking_mode = EXCLUSIVE", "only one SELECT"),
        ("ATTACH ':memory:' AS other", "only one SELECT"),
        ("VACUUM INTO ':memory:'", "only one SELECT"),
        ("SELECT ticket FROM words('Straße')", "through `search_words(?)`"),
        ("SELECT ticket FROM words WHERE words MATCH 'a'", "through `search_words(?)`"),
        ("SELECT body FROM words", "`words.body` has folded words"),
    ] {
        let result = desk.mirror.query::<Line>(sql, ()).all().await;
        assert_fails(result.clone(), cause);
        assert_fails(result, sql);
    }
    let ids = |sql| desk.mirror.query::<u32>(sql, (vec![1, 2],));
    assert_fails(ids("SELECT id FROM tickets WHERE id IN (?)").all().await, "json_each");
    assert_eq!(
        *ids("SELECT id FROM tickets WHERE id IN (SELECT value FROM json_each(?))").all().await.unwrap(),
        [1]
    );
    let lines = desk.select::<Line>("SELECT * FROM tickets WHERE org = $2 AND id = $1", (1, "acme")).await;
    assert_eq!(lines, [Line { id: 1, title: Some("first".into()) }]);
}

#[tokio::test]
async fn u87_a_query_ends_at_its_limits_and_when_it_is_dropped() {
    let site = Site::new(Kind::Folder).await;
    let desk = Desk::start(&site.stores[0], &site.folder.join("mirrors")).await;
    desk.mirror.catch_up().await.unwrap();
    let endless = desk.mirror.query::<u64>(ENDLESS, ()).allow_stale();
    assert_fails(endless.clone().timeout(Duration::from_millis(20)).all().await, "timed out after 20ms");
    let large = desk.mirror.query::<String>("SELECT hex(zeroblob(600))", ()).bytes_max(1_000);
    assert_fails(large.all().await, "exceeds `bytes_max`");

    let endless = endless.timeout(Duration::MAX);
    let mut running = Vec::from_iter((0..4).map(|_| endless.all().boxed()));
    assert!(join_all(&mut running).now_or_never().is_none());
    desk.edit(1, "acme", "first").await;
    assert_eq!(desk.titles().await, ["first"]);
    // The runtime waits for its threads, so the test ends only if this interrupts them.
    drop(running);
}

#[tokio::test(start_paused = true)]
async fn u92_under_a_paused_clock_there_is_no_file_and_limits_count_steps() {
    let desk = Desk::start(&Observed::default().open(&throng::Node::new("a")), Path::new("unused")).await;
    let began = Instant::now();
    assert_fails(
        desk.mirror.query::<u64>(ENDLESS, ()).timeout(Duration::from_millis(20)).all().await,
        "timed out",
    );
    assert!(began.elapsed().is_zero() && !Path::new("unused").exists());
}

#[tokio::test(start_paused = true)]
async fn u87_readers_choose_the_selective_index_as_a_table_grows() {
    let desk = Desk::in_memory().await;
    let plan = async || {
        let sql = "EXPLAIN QUERY PLAN SELECT id FROM tickets WHERE org = ? AND title = ?";
        desk.select::<(u32, u32, u32, String)>(sql, ("1", "open")).await.remove(0).3
    };
    assert!(plan().await.contains("tickets_title"));
    for id in 0..40 {
        desk.edit(id, &id.to_string(), "open").await;
    }
    assert!(plan().await.contains("tickets_org"));
}

#[tokio::test(start_paused = true)]
async fn u92_the_time_of_sql_is_that_of_the_paused_clock() {
    let desk = Desk::in_memory().await;
    tokio::time::advance(Duration::from_secs(400 * 86_400)).await;
    for sql in [
        "SELECT unixepoch()",
        "SELECT unixepoch(datetime('NOW'))",
        "SELECT unixepoch(CURRENT_TIMESTAMP)",
        "SELECT unixepoch(date() || ' ' || time('now'))",
        "SELECT unixepoch(julianday('now', '-1 day') + 1)",
        "SELECT CAST(strftime('%s') AS INTEGER)",
        "SELECT CAST(unixepoch('subsec') AS INTEGER)",
        "SELECT unixepoch('2000-01-01', timediff('now', '2000-01-01'))",
    ] {
        let seconds = desk.select::<u64>(sql, ()).await[0];
        let now = desk.store.node().clock().system_time().duration_since(std::time::UNIX_EPOCH).unwrap();
        assert!(seconds.abs_diff(now.as_secs()) <= 1, "{sql}");
    }
    assert_eq!(desk.select::<String>("SELECT date('2020-02-28', '+1 day')", ()).await, ["2020-02-29"]);
}

#[tokio::test]
async fn u87_a_sort_ends_at_the_limit_of_its_temporary_files() {
    let site = Site::new(Kind::Folder).await;
    let desk = Desk::start(&site.stores[0], &site.folder.join("mirrors")).await;
    let sql = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 500)
        SELECT hex(zeroblob(500)) || a.i FROM n a, n b ORDER BY a.i * b.i";
    let join = desk.mirror.query::<String>(sql, ()).bytes_max(1 << 20).timeout(throng_test_support::HANG);
    assert_fails(join.all().await, "more than 16 MiB of temporary files");
}
