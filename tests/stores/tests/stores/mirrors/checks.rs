//! Queries that are checked before they run, and the usual needs of a list.
#![allow(dead_code, reason = "some row types are only checked")]

use serde::Deserialize;
use throng::mirror::{Mirror, query};

use super::desk::*;

#[derive(Debug, PartialEq, Deserialize)]
struct Line {
    #[serde(alias = "number")]
    id: u32,
    #[serde(default)]
    note: Option<String>,
    title: Option<String>,
    #[serde(default)]
    votes: u32,
}

/// Nothing calls it.
fn wrong_queries(desk: &Mirror) {
    drop(query!(desk, Line, "SELECT id, titel FROM tickets"));
    drop(query!(desk, Line, "SELECT id, org FROM tickets"));
    drop(query!(desk, Line, "SELECT id, title, 1 AS Votes FROM tickets"));
    drop(query!(desk, Line, "SELECT org AS id, title FROM tickets"));
    drop(query!(desk, (u32, u32), "SELECT id, title FROM tickets"));
    drop(query!(desk, String, "SELECT id, title FROM tickets"));
    drop(query!(desk, Option<jiff::Timestamp>, "SELECT id FROM tickets"));
    drop(query!(desk, u32, "SELECT id FROM tickets WHERE org = ? AND title = ?", "acme"));
    drop(query!(desk, u32, "SELECT id FROM tickets WHERE org = :org", tenant = "acme"));
    drop(query!(desk, u32, "SELECT id FROM tickets WHERE id BETWEEN :low AND :high", 1, 2));
    drop(query!(desk, u32, "SELECT ticket FROM words(?)", "typed"));
}

#[tokio::test(start_paused = true)]
async fn u116_each_wrong_query_of_the_program_is_found_without_running() {
    let error = Desk::in_memory().await.mirror.check_queries().unwrap_err().to_string();
    let expected = [
        "no such column: titel",
        "the field `title` of `Line`",
        "the field `votes` of `Line`",
        "the column `id` is TEXT, which does not fit `u32`",
        "the column `title` is TEXT",
        "the type of a row has 1 values",
        "the column `id` is INTEGER",
        "expected a tuple of 2 values",
        "no field is named `org`",
        "pass each as `name = value`",
        "through `search_words(?)`",
    ];
    let lines = Vec::from_iter(error.lines().skip(1));
    assert_eq!(lines.len(), expected.len(), "{error}");
    for (line, cause) in lines.into_iter().zip(expected) {
        assert!(line.contains("mirrors/checks.rs:") && line.contains(cause), "{line}");
    }
}

#[tokio::test(start_paused = true)]
async fn u116_one_row_a_page_with_its_total_and_fields_with_defaults() {
    let desk = Desk::in_memory().await;
    for id in 1..=5 {
        desk.edit(id, "acme", "open").await;
    }
    let by_id = |id: u32| {
        query!(desk.mirror, Line, "SELECT id AS number, title FROM tickets WHERE id = :id", id = id)
    };
    assert_eq!(by_id(2).one().await, Ok(Line { id: 2, note: None, title: Some("open".into()), votes: 0 }));
    assert_eq!(by_id(9).optional().await, Ok(None));
    assert_fails(by_id(9).one().await, "no row");

    let ids = query!(
        desk.mirror,
        u32,
        "SELECT id FROM tickets WHERE title = ? ORDER BY id DESC; -- newest",
        "open"
    );
    assert_fails(ids.optional().await, "several rows");
    for (index, expected) in [(0, &[5, 4][..]), (2, &[1]), (u64::MAX, &[])] {
        let page = ids.clone().page(index, 2).all().await.unwrap();
        assert_eq!((&page[..], page.total), (expected, 5));
    }
    assert_fails(by_id(1).page(0, 2).all().await, "need an ORDER BY");
}

#[tokio::test(start_paused = true)]
async fn u87_an_optional_filter_uses_its_index() {
    let desk = Desk::in_memory().await;
    desk.edit(1, "acme", "open").await;
    desk.edit(2, "other", "closed").await;
    for filter in
        ["(?1 IS NULL OR title = ?1)", "(title = :t OR :t IS NULL) AND id > 0", "?1 IS NULL OR title = ?1"]
    {
        let sql = format!("SELECT id FROM tickets WHERE {filter}");
        for (title, expected) in [(Some("closed"), &[2][..]), (None, &[1, 2])] {
            assert_eq!(*desk.mirror.query_unchecked::<u32>(&sql, (title,)).all().await.unwrap(), *expected);
        }
        let plan = desk
            .mirror
            .query_unchecked::<(u32, u32, u32, String)>(&format!("EXPLAIN QUERY PLAN {sql}"), "open");
        assert!(plan.all().await.unwrap()[0].3.contains("tickets_title (title=?)"), "{filter}");
    }
    let anonymous = "SELECT id FROM tickets WHERE (? IS NULL OR org = ?) AND (NOT ? OR id > ?)";
    assert_eq!(desk.select::<u32>(anonymous, ("other", "other", true, 1)).await, [2]);
}
