//! HTTP requests, groups of clients, and the pace of stages.

use serde_json::json;

use crate::load_command::support::Site;

#[test]
fn j43_requests_follow_the_pace_and_outlast_closed_connections() {
    let site = Site::new(
        r#"
        stages = [{ clients = 4, over = "100ms", pace = 0 }, { clients = 4, over = "500ms", pace = 2 }]
        thresholds = ["history.max < 10s", "errors <= 0%"]
        [[client]]
        join.topic = "room:{client / 3}"
        push = [{ event = "post", every = "200ms" }]
        request = [{ name = "history", path = "/history/{client / 3}", every = "100ms" }]
        "#,
    );
    let figures = site.run(0);
    assert_eq!(figures["pushes"], 20);
    assert_eq!(figures["latency_ms"]["history"]["samples"], 40);
    let mut rooms = site.seen.histories.lock().unwrap().clone();
    rooms.sort();
    assert_eq!(rooms, [vec!["1"; 30], vec!["2"; 10]].concat());
}

#[test]
fn j43_a_response_without_success_is_an_error() {
    let site = Site::new(
        r#"
        stages = [{ clients = 1, over = "300ms" }]
        [[client]]
        join.topic = "room:1"
        request = [{ name = "missing", path = "/missing?key={env.KEY}", every = "100ms" }]
        "#,
    );
    assert_eq!(site.run(1)["error_reasons"], json!({ "missing: HTTP status 404": 3 }));
}
