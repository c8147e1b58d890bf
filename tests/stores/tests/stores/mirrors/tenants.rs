//! A tenant's queries, searches and watches.

use std::time::Duration;

use futures_util::future::join_all;
use serde_json::Value;
use throng::{mirror::Mirror, status};
use throng_test_support::{Log, Rng};
use tokio::time::sleep;

use super::desk::*;

async fn with_tenants(tickets: &[(u32, &str)]) -> Desk {
    let mut desk = Desk::with_new_defaults().await;
    let schema = SCHEMA.replace("org TEXT", "org TEXT TENANT")
        + "CREATE VIEW titles AS SELECT id, title FROM tickets; CREATE VIEW nested AS SELECT * FROM titles;
           CREATE VIEW direct AS SELECT id FROM main.tickets";
    desk.replace_mirror(definition(&schema, &desk.tickets)).await;
    for (id, org) in tickets {
        desk.edit(*id, org, &format!("of {org}")).await;
        desk.comment(*id, [0], &format!("refund {org}")).await;
    }
    desk
}

/// Something that SQL can read from, and a column of it.
fn source(rng: &mut Rng, depth: u32) -> (String, &'static str) {
    let (name, column) = rng.one_of([
        ("tickets", "id"),
        ("tickets", "title"),
        ("titles", "title"),
        ("nested", "id"),
        ("direct", "id"),
        ("words", "ticket"),
        ("words_content", "c0"),
        ("words_docsize", "id"),
        ("throng_values", "key"),
        ("dbstat", "ncell"),
    ]);
    let mut spell = |name: &str| match rng.below(8) {
        0 => format!("\"{name}\""),
        1 => format!("'{name}'"),
        2 => format!("[{}]", name.to_uppercase()),
        3 => format!("/* ' */\u{feff}`{name}`-- \"\n"),
        _ => name.to_owned(),
    };
    let [table, main, temp] = [spell(name), spell("main"), spell("temp")];
    let search = rng.one_of([
        "search_words('refund')",
        "search_words('refund', 'other')",
        "search_prefix('r') || ' OR other'",
        "'refund) OR (' || search_words('other')",
        "search_words('x') || ' OR ' || search_words('refund', 'other')",
    ]);
    let source = match rng.below(if depth > 0 { 11 } else { 7 }) {
        0 => format!("{main} . {table}"),
        1 => format!("{temp}.{table}"),
        2 | 3 if name == "words" => format!("{table}({search})"),
        4 if name == "words" => format!("(SELECT ticket FROM {table} WHERE words MATCH {search} OR 0)"),
        2..7 => table,
        kind => {
            let (inner, column) = source(rng, depth - 1);
            let select = format!("SELECT {column} AS value FROM {inner}");
            let wrapped = match kind {
                7 => format!("(WITH tickets AS ({select}) SELECT * FROM tickets)"),
                8 => format!("(WITH t AS MATERIALIZED ({select}) SELECT * FROM t)"),
                9 => format!("(SELECT {column} AS value FROM (SELECT 1 AS one) RIGHT JOIN {inner} ON 0)"),
                _ => format!("({select} UNION ALL SELECT count(*) FROM (SELECT 1), {inner})"),
            };
            return (wrapped, "value");
        }
    };
    (source, column)
}

/// The other tenant's rows make no difference to any result.
#[tokio::test(start_paused = true)]
async fn u113_no_generated_sql_reads_the_rows_of_another_tenant() {
    let shared = with_tenants(&[(1, "acme"), (2, "other"), (3, "Acme"), (4, "acme")]).await;
    let alone = with_tenants(&[(1, "acme"), (4, "acme")]).await;
    let mut rng = Rng::new("u113_no_generated_sql");
    let mut with_rows = 0;
    for _ in 0..600 * crate::scale() {
        let (source, column) = source(&mut rng, 2);
        let sql = match rng.below(3) {
            0 => format!("SELECT count(*) FROM {source}"),
            1 => format!("SELECT {column} FROM {source} WHERE 0 OR 1 ORDER BY 1"),
            _ => format!("SELECT 2 IN (SELECT {column} FROM {source})"),
        };
        let run =
            async |mirror: &Mirror| mirror.query_unchecked::<Value>(&sql, ()).tenant("acme").all().await;
        let result = run(&shared.mirror).await;
        assert_eq!(result, run(&alone.mirror).await, "{sql}");
        with_rows += u32::from(result.is_ok_and(|rows| !rows.is_empty()));
    }
    assert!(with_rows > 150, "{with_rows}");
}

#[tokio::test(start_paused = true)]
async fn u113_a_query_names_its_tenant_or_all() {
    let desk = with_tenants(&[(1, "acme"), (2, "other")]).await;
    for sql in [
        "SELECT id FROM tickets ORDER BY 1",
        "SELECT id FROM nested ORDER BY 1",
        "SELECT ticket FROM words ORDER BY 1",
        "SELECT words.ticket FROM words(search_words('refund')) ORDER BY bm25(words), 1",
        "SELECT ticket FROM words WHERE words MATCH search_prefix('ref') ORDER BY 1",
        "SELECT t.id FROM words(search_words('refund')) w JOIN tickets t ON t.id = w.ticket
         GROUP BY t.id ORDER BY min(w.rank), 1",
    ] {
        let ids = desk.mirror.query::<u32>(sql, ());
        assert_fails(ids.all().await, "add `.tenant(…)` or `.all_tenants()`");
        assert_eq!(*ids.clone().tenant("other").all().await.unwrap(), [2], "{sql}");
        assert_eq!(*ids.clone().all_tenants().all().await.unwrap(), [1, 2], "{sql}");
        assert_fails(ids.tenant(None::<String>).all().await, "the tenant is `None`");
    }
    let plan = desk.mirror.query::<(u32, u32, u32, String)>("EXPLAIN QUERY PLAN SELECT id FROM tickets", ());
    assert!(plan.tenant("acme").all().await.unwrap()[0].3.contains("tickets_org (org=?)"));

    for (schema, cause) in [
        ("CREATE TABLE a (org TEXT TENANT); CREATE TABLE b (org TEXT)", "mark it as TENANT here too"),
        (
            "CREATE TABLE a (org TEXT TENANT); CREATE TABLE b (shop INTEGER TENANT)",
            "an earlier table is TEXT",
        ),
        ("CREATE TABLE a (org TEXT TENANT); CREATE TABLE b (data JSON, org AS (data ->> 0))", "mark it as"),
        ("CREATE TABLE a (org TEXT COLLATE NOCASE TENANT)", "remove COLLATE"),
        ("CREATE VIRTUAL TABLE w USING fts5 (org TENANT, text)", "in the column `scope`"),
    ] {
        assert_fails(definition(schema, &desk.tickets).build("unused"), cause);
    }
}

#[tokio::test(start_paused = true)]
async fn u113_a_search_without_its_scope_is_refused_or_warns() {
    let (log, _guard) = Log::capture();
    let (mut new, mut earlier) = (Desk::with_new_defaults().await, Desk::in_memory().await);
    let schema = format!("{SCHEMA} CREATE VIRTUAL TABLE letters USING fts5 (ticket UNINDEXED, scope, body)");
    for desk in [&mut new, &mut earlier] {
        desk.replace_mirror(definition(&schema, &desk.tickets)).await;
    }
    for sql in [
        "SELECT ticket FROM letters(search_words('a'))",
        "SELECT ticket FROM letters WHERE letters = search_words('a', 'acme') || ' OR b'",
        "SELECT count(*) FROM letters",
    ] {
        assert_fails(new.mirror.query::<u32>(sql, ()).all().await, "has the rows of all tenants");
        earlier.select::<u32>(sql, ()).await;
    }
    new.select::<u32>("SELECT ticket FROM letters('body:' || search_words('a', 'acme'))", ()).await;
    assert_eq!(log.lines_with("a search in `letters` without a scope").len(), 1, "{}", log.text());
}

#[tokio::test(start_paused = true)]
async fn u89_a_write_runs_only_the_query_of_its_tenant() {
    const SQL: &str = "SELECT count(*) AS watched FROM tickets";
    let runs = || {
        let tables = status::read().into_iter().filter(|table| table.name == "mirror_query");
        let mut rows = tables.flat_map(|table| table.rows);
        rows.find(|row| row.labels.iter().any(|label| label == SQL)).unwrap().values[0].unwrap() as u32
    };
    let desk = with_tenants(&[]).await;
    let mut watches =
        Vec::from_iter((0..1_000).map(|org| desk.mirror.query::<u32>(SQL, ()).tenant(org).watch()));
    join_all(watches.iter_mut().map(|watch| watch.next())).await;
    let before = runs();
    for id in 1..=10 {
        desk.edit(id, "7", "title").await;
        assert_eq!(watches[7].next().await.unwrap().unwrap()[0], id);
    }
    sleep(Duration::from_secs(130)).await;
    assert_eq!(runs() - before, 10);

    desk.edit(1, "8", "moved").await;
    assert_eq!(watches[7].next().await.unwrap().unwrap()[0], 9);
    assert_eq!(watches[8].next().await.unwrap().unwrap()[0], 1);
}
