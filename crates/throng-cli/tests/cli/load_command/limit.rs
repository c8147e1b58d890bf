//! `throng load --find-limit`.

use serde_json::{Value, json};

use crate::load_command::support::{Site, texts};

/// The server refuses the topic `room:closed-3`.
fn site(clients: usize, topic: &str) -> Site {
    Site::new(&format!(
        r#"
        stages = [{{ clients = {clients}, over = "100ms" }}]
        [[client]]
        join.topic = "{topic}"
        "#
    ))
}

#[test]
fn j42_the_limit_is_the_most_clients_at_which_the_scenario_passes() {
    let site = site(4, "room:closed-{client / 2}");
    let (figures, progress) = texts(&site.command(&["--find-limit", "--json"]).output().unwrap(), 0);
    let figures: Value = serde_json::from_str(&figures).unwrap();
    assert_eq!(figures["limit"], json!({ "clients": 4, "exact": true }));
    assert_eq!(figures["clients"]["planned"], 4);
    for line in ["4 clients: passed", "6 clients: failed; errors < 1%", "5 clients: failed", "it is closed"] {
        assert!(progress.contains(line), "{progress}");
    }
}

#[test]
fn j42_a_search_fails_if_no_run_passes() {
    let site = site(1, "room:closed-3");
    let (table, _) = texts(&site.command(&["--find-limit"]).output().unwrap(), 1);
    assert!(table.ends_with("No run has passed.\n"), "{table}");
}
