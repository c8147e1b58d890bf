//! Schemas, and the rows that do and do not fit them.

use std::{collections::BTreeMap, time::SystemTime};

use rust_decimal::Decimal;
use serde::{Deserialize, Serialize};
use throng::{
    mirror::{Mirror, Rows},
    status,
};

use super::desk::*;

#[tokio::test]
async fn u83_a_schema_that_would_depend_on_the_order_of_rows_or_change_values_is_refused() {
    let desk = Desk::in_memory().await;
    for (schema, cause) in [
        ("CREATE TABLE t (id INTEGER PRIMARY KEY)", "CREATE INDEX t_id ON t (id)"),
        ("CREATE TABLE t (mail TEXT); CREATE UNIQUE INDEX u ON t (mail)", "CREATE INDEX t_mail"),
        ("CREATE TABLE t (org TEXT REFERENCES orgs)", "remove `REFERENCES orgs`"),
        ("CREATE TABLE t (a); CREATE TRIGGER x AFTER INSERT ON t BEGIN SELECT 1; END", "the trigger `x`"),
        ("CREATE TABLE t (zip STRING)", "`zip` has the type STRING"),
        ("CREATE TABLE t (a); CREATE INDEX i ON t (\"b\")", "no such column"),
        ("CREATE TABLE t (a); CREATE VIRTUAL TABLE w USING fts5 (a, content=t)", "without `content`"),
        ("CREATE VIRTUAL TABLE w USING fts5 (a, content='')", "without `content`"),
        ("CREATE VIRTUAL TABLE w USING fts5 (a, tokenize=trigram)", "`trigram`"),
        ("CREATE VIRTUAL TABLE w USING fts4 (a)", "has to use fts5"),
        ("desk.sql", "syntax error"),
    ] {
        assert_fails(definition(schema, &desk.tickets).build("unused"), cause);
    }
    assert_fails(Mirror::builder("desk", SCHEMA).build("unused"), "no source");
    assert_fails(Mirror::builder("../desk", SCHEMA).build("unused"), "a name has");
}

#[tokio::test(start_paused = true)]
async fn u83_types_of_other_crates_return_as_they_were_inserted() {
    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    enum Stage {
        Open,
        Waiting { days: u8 },
    }
    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    struct Line {
        id: uuid::Uuid,
        at: jiff::Timestamp,
        day: Option<chrono::NaiveDate>,
        price: Decimal,
        is_paid: bool,
        stage: Stage,
        next: Stage,
        tags: BTreeMap<String, Vec<u8>>,
    }
    let line = Line {
        id: uuid::Uuid::from_u128(7),
        at: "2027-03-01T10:00:00.5Z".parse().unwrap(),
        day: "2027-03-01".parse().ok(),
        price: "9.95".parse().unwrap(),
        is_paid: true,
        stage: Stage::Open,
        next: Stage::Waiting { days: 2 },
        tags: [("007".into(), vec![1])].into(),
    };
    let mut desk = Desk::in_memory().await;
    desk.edit(1, "acme", "first").await;
    let schema = "CREATE TABLE lines (tags, next TEXT, stage TEXT, is_paid BOOLEAN, price REAL, day \
        TEXT, at TEXT, id TEXT)";
    let inserted = line.clone();
    desk.replace_mirror(
        Mirror::builder("desk", schema)
            .states(&desk.tickets, move |_, _, rows| rows.insert("lines", &inserted)),
    )
    .await;
    let sql = "SELECT * FROM lines WHERE id = :id AND date(at) = :day AND price = :price AND price < 10 \
        AND stage = 'Open'";
    assert_eq!(desk.select::<Line>(sql, &line).await, [line]);
}

#[tokio::test(start_paused = true)]
async fn u83_a_changed_row_is_updated_in_place_unless_its_tenant_changes() {
    let mut desk = Desk::in_memory().await;
    let schema = "CREATE TABLE parts (org TEXT TENANT, word TEXT, size INTEGER AS (length(word)) STORED);
        CREATE INDEX parts_size ON parts (org, size)";
    let parts = Mirror::builder("desk", schema).states(&desk.tickets, |_, ticket, rows| {
        for word in ticket.title.split(' ') {
            rows.insert("parts", (&ticket.org, word));
        }
    });
    desk.replace_mirror(parts).await;
    let sql = "SELECT group_concat(rowid || word, ' ' ORDER BY rowid) FROM parts INDEXED BY parts_size
        WHERE org = ? AND size = length(word)";
    for (org, title, expected) in [
        ("acme", "a b", "1a 2b"),
        ("acme", "ccc a", "1a 2ccc"),
        ("acme", "a a ccc", "1a 2ccc 3a"),
        ("acme", "ccc", "2ccc"),
        ("other", "ccc", "3ccc"),
    ] {
        desk.edit(1, org, title).await;
        assert_eq!(desk.mirror.query::<String>(sql, org).all_tenants().one().await.unwrap(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn u91_a_bad_value_is_counted_and_retried_and_leaves_the_others_alone() {
    let mut desk = Desk::in_memory().await;
    desk.replace_mirror(named_definition("bad_values", SCHEMA, &desk.tickets)).await;
    let count = desk.mirror.query::<u32>("SELECT count(*) FROM tickets", ());
    for (id, title, expected) in [
        (1, "a", (1, 0)),
        (2, "b", (2, 0)),
        (3, "c", (3, 0)),
        (3, "refused", (2, 1)),
        (44, "panics", (2, 2)),
        (3, "c", (3, 1)),
    ] {
        desk.edit(id, "acme", title).await;
        let result = count.all().await.unwrap();
        assert_eq!((result[0], result.unreadable), expected);
    }
    let shown = format!("{:?}", status::read());
    assert!(shown.contains("tickets 44: ") && shown.contains("SELECT count(*) FROM tickets"), "{shown}");
}

#[tokio::test(start_paused = true)]
async fn u91_a_function_that_fails_for_most_values_fails_each_query() {
    type Insert = fn(&mut Rows);
    let mut desk = Desk::in_memory().await;
    desk.edit(1, "acme", "first").await;
    let mistakes: [(Insert, _); 5] = [
        (|rows| rows.insert("ticket", 1), "`ticket`: the schema has no such table"),
        (|rows| rows.insert("tickets", (1, "a")), "3 values (id, org, title), but got 2"),
        (|rows| rows.insert("tickets", ("a", 1, "b")), "`id` is TEXT, but the column is INTEGER"),
        (|rows| rows.insert("tickets", (u64::MAX, "a", "b")), "`id` is above 2^63"),
        (|rows| rows.insert("tickets", (1, "a", SystemTime::UNIX_EPOCH)), "pass its seconds"),
    ];
    for (insert, cause) in mistakes {
        desk.replace_mirror(
            Mirror::builder("desk", SCHEMA).states(&desk.tickets, move |_, _, rows| insert(rows)),
        )
        .await;
        assert_fails(desk.mirror.query::<u32>("SELECT id FROM tickets", ()).all().await, cause);
    }
}

#[tokio::test(start_paused = true)]
async fn u83_decimals_and_times_compare_by_their_values_or_are_refused() {
    #[derive(Serialize)]
    struct Price(Decimal);
    let desk = Desk::in_memory().await;
    assert_eq!(desk.select::<bool>("SELECT 9.5 + 1 > ?", Some(&Price(5.into()))).await, [true]);
    let times = ["00", "00.5", "00.55"]
        .map(|seconds| format!("2027-03-01T10:00:{seconds}Z").parse::<jiff::Timestamp>().unwrap());
    let half: chrono::DateTime<chrono::Utc> = times[1].to_string().parse().unwrap();
    let order = "SELECT ?1 < ?2 AND ?2 < ?3 AND ?3 < datetime(?1, '+1 second')";
    assert_eq!(desk.select::<bool>(order, times).await, [true]);
    assert_eq!(
        desk.select::<chrono::DateTime<chrono::Utc>>("SELECT ?1 WHERE ?1 = ?2", (half, times[1])).await,
        [half]
    );

    let local: chrono::DateTime<chrono::FixedOffset> = "2027-03-01T10:00:00+01:00".parse().unwrap();
    assert_eq!(desk.select::<String>("SELECT ?", local).await, ["2027-03-01 09:00:00+00:00"]);
    for query in [
        desk.mirror.query::<String>("SELECT ?", jiff::SignedDuration::ZERO),
        desk.mirror.query("SELECT ?", time::Month::May),
    ] {
        assert_fails(query.all().await, "SQL cannot compare");
    }
}
