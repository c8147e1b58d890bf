//! The metrics of stores, durable processes and jobs.

use throng_metrics::{Prometheus, of_throng};
use throng_runtime::telemetry::events::{
    DURABLE_CHANGED, DURABLE_DELIVERED, DURABLE_DELIVERY_FAILED, DURABLE_LOST, JOB_ATTEMPTED, JOB_FINISHED,
    JOB_LOST, STORE_COMMITTED, STORE_FAILED, STORE_VOTERS_CHANGED,
};
use throng_test_support::in_own_program;

#[test]
fn stores_and_durable_processes_have_metrics_without_keys_and_reasons() {
    if !in_own_program() {
        return;
    }
    let prometheus = Prometheus::install(of_throng()).unwrap();
    assert!(prometheus.render().contains("\nthrong_store_failures_total 0\n"));
    for (key, seconds) in [("alice", 0.002), ("bob", 2.0)] {
        STORE_COMMITTED.emit([seconds, 8.0, 1.0], [&"data"]);
        STORE_FAILED.emit([3.0], [&"data", &key]);
        STORE_VOTERS_CHANGED.emit([], [&"data", &key, &"added"]);
        DURABLE_CHANGED.emit([], [&"carts", &key, &"loaded"]);
        DURABLE_DELIVERED.emit([seconds], [&"carts", &key, &"expire"]);
        DURABLE_DELIVERY_FAILED.emit([5.0], [&"carts", &key, &"expire", &key]);
        DURABLE_LOST.emit([2.0], [&"carts", &key, &key]);
        JOB_ATTEMPTED.emit([seconds, 3.0], [&"mail", &"send", &key, &"failed"]);
        JOB_FINISHED.emit([seconds], [&"mail", &"send", &key, &"failed"]);
        JOB_LOST.emit([], [&"mail", &"send", &key, &key]);
    }
    let text = prometheus.render();
    for line in [
        r#"throng_store_commit_seconds_bucket{store="data",le="0.0025"} 1"#,
        r#"throng_store_commit_seconds_count{store="data"} 2"#,
        r#"throng_store_transactions_total{store="data"} 16"#,
        r#"throng_store_conflicts_total{store="data"} 2"#,
        "throng_store_failures_total 6",
        r#"throng_store_voter_changes_total{store="data",change="added"} 2"#,
        r#"throng_durable_changes_total{name="carts",change="loaded"} 2"#,
        r#"throng_durable_delivery_lateness_seconds_bucket{name="carts",le="1"} 1"#,
        r#"throng_durable_delivery_failures_total{name="carts",message="expire"} 2"#,
        r#"throng_durable_lost_messages_total{name="carts"} 4"#,
        r#"throng_job_attempt_seconds_bucket{queue="mail",type="send",result="failed",le="1"} 1"#,
        r#"throng_job_wait_seconds_sum{queue="mail"} 6"#,
        r#"throng_job_lifetime_seconds_count{queue="mail",type="send",state="failed"} 2"#,
        r#"throng_job_lost_attempts_total{queue="mail",type="send"} 2"#,
    ] {
        assert!(text.lines().any(|written| written == line), "no line {line} in\n{text}");
    }
    // The metrics of status tables have this prefix to themselves.
    assert!(!text.contains("alice") && !text.contains("throng_status_"), "{text}");
}
