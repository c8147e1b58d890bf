//! The diffs of streams.

use std::fmt::Display;
use std::sync::Arc;

use serde_json::{Value, json};

use super::{LiveStream, PENDING_CHANGES_MAX};
use crate::diff::Sent;
use crate::diff::tests::diff;
use crate::{Html, html};

fn page<T: Display + Send + 'static>(rows: &LiveStream<T>) -> Html {
    html! { <p stream={row in rows}>{row}</p> }
}

/// Returns the instructions of the next diff, without the stream's reference.
fn send(rows: &LiveStream<&'static str>) -> Value {
    json!(diff(&mut Sent::default(), page(rows))["0"]["stream"].as_array().unwrap()[1..])
}

fn joined(limit: usize) -> LiveStream<&'static str> {
    let rows = LiveStream::new("r").limit(limit);
    assert_eq!(send(&rows), json!([[], [], true]));
    rows
}

#[test]
fn lv14_a_diff_drops_the_rows_and_a_get_does_not() {
    let row = Arc::new("a");
    let mut rows = LiveStream::new("r");
    rows.insert(1, Arc::clone(&row));
    assert_eq!(page(&rows).to_string(), r#"<p id="r-1">a</p>"#);
    let mut sent = Sent::default();
    assert_eq!(diff(&mut sent, page(&rows))["0"]["k"], json!({"0": {"0": "r-1", "1": "a"}, "kc": 1}));
    assert_eq!(Arc::strong_count(&row), 1);
    assert_eq!(diff(&mut sent, page(&rows)), json!({}));
}

#[test]
fn lv14_the_first_render_is_ordered_and_limited() {
    let mut rows = LiveStream::new("r").limit(2);
    rows.insert(1, "a");
    rows.insert_first(2, "b");
    rows.insert_first("x y", "c");
    rows.update(9, "missing");
    assert_eq!(page(&rows).to_string(), r#"<p id="r-x%20y">c</p><p id="r-2">b</p>"#);
}

#[test]
fn lv14_each_change_has_its_instruction() {
    let mut rows = joined(5);
    rows.insert(1, "a");
    rows.insert_first(2, "b");
    rows.update(3, "c");
    rows.delete(4);
    let inserts = json!([["r-3", -1, null, true], ["r-1", -1, -5, false], ["r-2", 0, 5, false]]);
    assert_eq!(send(&rows), json!([inserts, ["r-4"]]));
    rows.insert(5, "dropped");
    rows.reset();
    rows.insert(6, "d");
    assert_eq!(send(&rows), json!([[["r-6", -1, null, false]], [], true]));
}

#[test]
fn lv14_changes_of_one_row_are_merged() {
    let mut rows = joined(5);
    rows.insert(1, "deleted");
    rows.delete(1);
    rows.update(1, "stays deleted");
    rows.delete(2);
    rows.insert(2, "moved");
    rows.insert_first(2, "replaced");
    rows.update(2, "updated");
    assert_eq!(page(&rows).to_string(), r#"<p id="r-2">updated</p>"#);
    assert_eq!(send(&rows), json!([[["r-2", -1, -5, false]], ["r-1", "r-2"]]));
}

#[test]
fn lv14_no_more_rows_wait_than_the_limit() {
    let mut rows = joined(2);
    for key in 0..10_000 {
        rows.insert(key, "a");
    }
    assert_eq!(send(&rows), json!([[["r-9998", -1, null, false], ["r-9999", -1, null, false]], [], true]));
}

#[test]
fn lv14_a_change_between_a_render_and_its_diff_is_kept() {
    let mut rows = joined(5);
    rows.delete(1);
    let earlier = page(&rows);
    rows.delete(2);
    diff(&mut Sent::default(), earlier);
    assert_eq!(send(&rows), json!([[], ["r-1", "r-2"]]));
}

#[test]
#[should_panic = "the stream `r` has 100000 unsent changes"]
fn lv14_a_stream_that_is_never_rendered_does_not_grow_without_end() {
    let mut rows = LiveStream::new("r");
    for key in 0..=PENDING_CHANGES_MAX {
        rows.insert(key, ());
    }
}
