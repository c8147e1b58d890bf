//! What a run sends, and what it reports.

use std::{env, fs, sync::atomic::Ordering::SeqCst};

use serde_json::{Value, json};

use crate::load_command::{
    server::IDLE_TIMEOUT,
    support::{Site, texts},
};

fn number(value: &Value) -> u64 {
    value.as_u64().unwrap()
}

#[test]
fn j28_clients_log_in_connect_join_and_send_heartbeats_with_their_placeholders() {
    let scenario = r#"
        stages = [{ clients = 4, over = "1s" }, { clients = 4, over = "4s" }, { clients = 0, over = "1s" }]
        heartbeat = "200ms"
        data = "clients.jsonl"
        thresholds = ["errors <= 0%"]
        [[client]]
        weight = 3
        params.name = "{data.name} & {env.KEY}"
        join = { topic = "room:{client % 2}", params.number = "{client}" }
        [[client]]
        login = { path = "/session", body = "{data.name}" }
        params.name = "{login.user.token}"
        join.topic = "room:\"{client}\""
    "#;
    let site = Site::with_idle_timeout(scenario, IDLE_TIMEOUT);
    let lines = ["ä", "b", "c", "d"].map(|name| format!("{}\r\n\r\n", json!({ "name": name })));
    fs::write(site.folder.join("load/clients.jsonl"), format!("\u{feff}{}", lines.concat())).unwrap();
    assert_eq!(site.run(0)["clients"], json!({ "planned": 4, "joined_max": 4 }));

    let (mut names, mut joins) =
        (site.seen.names.lock().unwrap().clone(), site.seen.joins.lock().unwrap().clone());
    names.sort();
    joins.sort_by_key(|(_, params)| params["number"].as_u64());
    let with_key = |name| format!("{name} & secret-of-the-environment");
    assert_eq!(names, [with_key("b"), with_key("d"), "token of c".to_owned(), with_key("ä")]);
    let expected = json!([["room:\"3\"", {}], ["room:1", { "number": 1 }], ["room:0", { "number": 2 }], ["room:0", { "number": 4 }]]);
    assert_eq!(json!(joins), expected);
}

#[test]
fn j30_the_report_shows_a_delay_of_20_ms_and_a_loss_of_one_percent() {
    let site = Site::new(
        r#"
        stages = [{ clients = 100, over = "0s" }, { clients = 100, over = "10s" }]
        thresholds = ["post.p50 < 20ms", "post.delivery.p99 < 10s", "lost < 0.5%"]
        [[client]]
        join.topic = "room:{client % 10}"
        push = [{ name = "post", event = "flawed", payload.body = "<{stamp}>", every = "500ms", broadcast = "post" }]
        "#,
    );
    let figures = site.run(1);
    println!("{figures}");
    let (lost, deliveries) = (number(&figures["lost"]), number(&figures["deliveries"]));
    assert_eq!(
        (number(&figures["pushes"]), site.seen.pushes.load(SeqCst), number(&figures["errors"])),
        (2_000, 2_000, 0)
    );
    assert!((90..=110).contains(&(lost * 10_000 / (lost + deliveries))) && lost <= 200, "{figures}");
    assert_eq!(number(&figures["latency_ms"]["post.delivery"]["samples"]), deliveries);
    assert!(figures["latency_ms"]["post"]["p50"].as_f64().unwrap() >= 20.0, "{figures}");
    let checks = figures["thresholds"].as_array().unwrap();
    assert_eq!(
        Vec::from_iter(checks.iter().map(|check| check["passed"] == true)),
        [false, true, false, true]
    );
    let report = site.report();
    for check in [&checks[0], &checks[2]] {
        assert!(
            report.contains(&format!("<td>{}</td><td class=\"failed\">", check["found"].as_str().unwrap())),
            "{report}"
        );
    }
    if let Some(copy) = env::var_os("REPORT") {
        fs::write(copy, report).unwrap();
    }
}

#[test]
fn j29_pushes_follow_the_schedule_without_replies_and_time_out() {
    let site = Site::new(
        r#"
        stages = [{ clients = 5, over = "0s" }, { clients = 5, over = "2s" }]
        [[client]]
        join.topic = "room:1"
        push = [{ event = "whisper", every = "100ms" }]
        "#,
    );
    let figures = site.run(1);
    assert_eq!(
        (site.seen.pushes.load(SeqCst), &figures["error_reasons"]),
        (100, &json!({ "whisper: no reply within 10 s": 100 }))
    );
    assert_eq!(figures["latency_ms"]["whisper"]["p50"], 10_000.0);
}

#[test]
fn j30_a_push_may_have_no_reply_and_a_broadcast_may_leave_out_its_sender() {
    let site = Site::new(
        r#"
        stages = [{ clients = 5, over = "0s" }, { clients = 5, over = "3s" }, { clients = 2, over = "1s" }, { clients = 5, over = "1s" }]
        thresholds = ["errors <= 0%", "lost <= 0%"]
        [[client]]
        join.topic = "room:1"
        [[client.push]]
        event = "whisper"
        payload.body = "{stamp}"
        every = "100ms"
        reply = false
        broadcast = "post"
        broadcast_to_sender = false
        "#,
    );
    let figures = site.run(0);
    assert!(
        number(&figures["deliveries"]) <= 4 * number(&figures["pushes"])
            && figures["latency_ms"]["whisper"].is_null(),
        "{figures}"
    );
}

#[test]
fn j30_clients_that_leave_do_not_hide_losses_and_losses_fail_by_default() {
    let site = Site::new(
        r#"
        stages = [{ clients = 3, over = "0s" }, { clients = 3, over = "2s" }, { clients = 0, over = "1s" }]
        [[client]]
        join.topic = "room:1"
        push = [{ event = "post", payload.body = "{stamp}", every = "100ms", broadcast = "misspelt" }]
        "#,
    );
    let figures = site.run(1);
    assert!(number(&figures["lost"]) >= number(&figures["pushes"]), "{figures}");
    assert_eq!(
        figures["thresholds"][1],
        json!({ "threshold": "lost < 1%", "found": "100 %", "passed": false })
    );
}

#[test]
fn j29_the_refusal_of_a_push_without_a_reply_is_an_error() {
    let site = Site::new(
        r#"
        stages = [{ clients = 1, over = "0s" }, { clients = 1, over = "2s" }]
        [[client]]
        join.topic = "room:1"
        push = [{ event = "refuse", payload.reason = "no", every = "100ms", reply = false }]
        "#,
    );
    // The run does not wait for the last refusals.
    let figures = site.run(1);
    assert!(number(&figures["error_reasons"]["refuse: refused: no"]) >= 5, "{figures}");
}

#[test]
fn j29_clients_reconnect_with_backoff_and_their_pushes_fail_meanwhile() {
    let site = Site::new(
        r#"
        stages = [{ clients = 2, over = "0s" }, { clients = 2, over = "4s" }]
        thresholds = ["post.max < 1h", "errors <= 100%"]
        [[client]]
        params.name = "unwanted"
        join.topic = "room:1"
        push = [{ event = "post", every = "100ms" }]
        [[client]]
        join.topic = "room:1"
        push = [{ event = "crash", every = "1s" }]
        "#,
    );
    let figures = site.run(1);
    let reasons = &figures["error_reasons"];
    assert_eq!(reasons["post: the client is not connected"], 40, "{figures}");
    assert!(
        (2..=6).contains(&number(&reasons["connect: HTTP status 403; check `token` and `params`"])),
        "{figures}"
    );
    assert!(number(&reasons["connection lost: the channel has crashed"]) >= 2, "{figures}");
    // J31: a latency without samples fails its threshold.
    assert_eq!(
        figures["thresholds"][0],
        json!({ "threshold": "post.max < 1h", "found": "no samples", "passed": false })
    );
}

#[test]
fn j33_text_from_the_server_stays_text_and_no_output_has_a_secret() {
    let site = Site::new(
        r#"
        stages = [{ clients = 2, over = "0s" }, { clients = 2, over = "2s" }]
        [[client]]
        login = { path = "/session", body = "user {client}" }
        params.name = "secret-of-{client}"
        join.topic = "room:1"
        [[client.push]]
        event = "refuse"
        payload.reason = "<script>\u001b[2J\u202e {env.KEY} secret-of-{client} {login.user.token} secret-of-the-url"
        every = "1s"
        "#,
    );
    let (table, progress) = texts(&site.command(&["--report", "report.html"]).output().unwrap(), 1);
    let (report, figures) = (site.report(), site.run(1).to_string());
    assert!(
        table.contains("4  refuse: refused: <script>·[2J· … … … …\n")
            && table.contains("FAILED     errors < 1% (50 %)"),
        "{table}"
    );
    assert!(
        report.contains("&lt;script&gt;·[2J·") && report.contains("<svg") && !report.contains("<script"),
        "{report}"
    );
    assert!(progress.contains(" of 2 s: "), "{progress}");
    for output in [table, progress, report, figures] {
        assert!(!output.contains("secret") && !output.contains("token of"), "{output}");
    }
}
