//! The exact diffs of typical changes.

mod random;

use serde_json::{Value, json};

use super::Sent;
use crate::{Html, html};

pub(crate) fn diff(sent: &mut Sent, html: Html) -> Value {
    let mut members = String::new();
    sent.diff(&html, &mut members);
    serde_json::from_str(&format!("{{{members}}}")).unwrap()
}

fn change(before: Html, after: Html) -> Value {
    let mut sent = Sent::default();
    diff(&mut sent, before);
    diff(&mut sent, after)
}

fn greeting(name: &str, count: u8) -> Html {
    html! { <p>{name}</p>{count}<b if={count > 1}>{name}</b> }
}

fn list(rows: impl IntoIterator<Item = (u32, &'static str)>) -> Html {
    html! { <p for={(id, text) in rows} key={id} id={id}>{text}</p> }
}

#[test]
fn lv4_only_values_that_differ_are_sent() {
    let sent = &mut Sent::default();
    assert_eq!(
        diff(sent, greeting("a", 0)),
        json!({"s": ["<p>", "</p>", "", ""], "0": "a", "1": "0", "2": ""})
    );
    assert_eq!(diff(sent, greeting("a", 0)), json!({}));
    assert_eq!(diff(sent, greeting("a", 1)), json!({"1": "1"}));
    assert_eq!(diff(sent, greeting("a", 2)), json!({"1": "2", "2": {"s": ["<b>", "</b>"], "0": "a"}}));
    assert_eq!(diff(sent, greeting("<\\", 2)), json!({"0": "&lt;\\", "2": {"0": "&lt;\\"}}));
}

#[test]
fn lv4_rows_share_the_statics_of_their_components() {
    let first = diff(&mut Sent::default(), html! { <div for={_ in 0..50}>{greeting("a", 2)}</div> });
    assert_eq!(first["p"], json!({"0": ["<p>", "</p>", "", ""], "1": ["<b>", "</b>"]}));
    assert_eq!(first["0"]["k"]["49"], json!({"0": {"s": 0, "0": "a", "1": "2", "2": {"s": 1, "0": "a"}}}));
}

#[test]
fn lv4_one_changed_row_of_10000_sends_one_value() {
    let rows = |changed| list((0..10_000).map(|id| (id, if id == 500 { changed } else { "same" })));
    assert_eq!(change(rows("a"), rows("b")), json!({"0": {"k": {"500": {"1": "b"}, "kc": 10_000}}}));
}

#[test]
fn lv4_a_sent_row_costs_8_bytes_and_8_for_each_value() {
    let mut sent = Sent::default();
    diff(&mut sent, html! { <p for={id in 0..1000} key={id}>{id} {"long text".repeat(10)}</p> });
    assert_eq!(size_of_val(&*sent.words), 24 + 1000 * 24);
}

#[test]
fn lv5_moved_rows_are_sent_as_their_old_positions() {
    let moved = change(list([(1, "a"), (2, "b")]), list([(3, "a"), (1, "a"), (2, "c")]));
    let rows = json!({"0": {"0": " id=\"3\"", "1": "a"}, "1": 0, "2": [1, {"1": "c"}], "km": true, "kc": 3});
    assert_eq!(moved, json!({"0": {"k": rows}}));
    assert_eq!(change(list([(1, "a")]), list([])), json!({"0": {"k": {"kc": 0}}}));
}

#[test]
fn lv5_reversing_10000_rows_sends_none_of_their_values() {
    let rows = (0..10_000).map(|id| (id, "text"));
    let moved = change(list(rows.clone()), list(rows.rev()));
    for position in 0..10_000 {
        assert_eq!(moved["0"]["k"][position.to_string()], 9_999 - position);
    }
}

#[test]
fn lv5_repeated_keys_are_counted_and_rendered() {
    let page = html! { <div>{list([(1, "a"); 10_000])}</div> };
    assert_eq!(Sent::default().diff(&page, &mut String::new()).repeated_keys, 9_999);
    assert_eq!(page.to_string().matches("<p").count(), 10_000);
}

#[test]
fn lv4_the_containers_of_lists_are_marked_for_skipping() {
    let first = diff(
        &mut Sent::default(),
        html! { <form if={true}></form><ul><li for={_ in 0..1}></li></ul><p if={true}></p> },
    );
    assert_eq!(json!([first["0"]["r"], first["1"]["r"], first["2"]["r"]]), json!([null, 1, null]));
}
