//! Checks the text for Prometheus.

use throng_metrics::{Metric, MetricError, Prometheus, of_throng, record};
use throng_runtime::{Agent, Name, Node, telemetry::Event};
use throng_test_support::in_own_program;

static WAITED: Event<1, 1> = Event::new("test.waited", &["seconds"], &["path"]);
static PAID: Event<2, 2> = Event::new("test.paid", &["cents", "seconds"], &["currency", "shop"]);

#[tokio::test]
async fn o18_events_become_counters_sums_gauges_and_histograms() {
    if !in_own_program() {
        return;
    }
    let node = Node::new("metrics");
    let mut metrics = of_throng();
    metrics.extend([
        Metric::counter("paid_total", "Orders.", &PAID).by(&["currency"]),
        Metric::counter("dear_total", "Dear orders.", &PAID)
            .keep(|paid| paid.measurement("cents") > Some(1_000.0)),
        Metric::sum("paid_cents_total", "Revenue.", &PAID, "cents"),
        Metric::last_value("last_cents", "The last order.", &PAID, "cents").by(&["shop", "currency"]),
        Metric::sum("waited_seconds_total", "Time of waiting.", &WAITED, "seconds"),
        Metric::sum("waited.seconds:by-path", "The same.", &WAITED, "seconds").by(&["path"]),
        Metric::counter("waits_total", "Waits.", &WAITED).by(&["path"]),
        Metric::distribution("paid_seconds", "Time to pay.", &PAID, "seconds", &[0.1, 1.0]),
    ]);
    let prometheus = Prometheus::install(metrics).unwrap();
    series_without_tags_exist_from_the_start(&prometheus.render());
    PAID.emit([1_250.0, 0.05], [&"EUR", &"a \"small\" one\\"]);
    PAID.emit([500.0, 0.5], [&"EUR", &"b"]);
    PAID.emit([100.0, 5.0], [&"CHF", &"b"]);
    metrics::counter!("somebody_elses_total").increment(2);
    for path in PATHS {
        WAITED.emit([0.25], [&path]);
        metrics::counter!("somebody_elses_paths_total", "path" => path).increment(1);
    }
    // A program may record a counter with the name of a sum. Both are one series.
    metrics::counter!("paid_cents_total").increment(50);
    // Negative measurements are ignored.
    WAITED.emit([-7.5], [&"/"]);
    WAITED.emit([f64::NAN], [&"/"]);

    // A process that could not start because its name was taken has not ended.
    let till = || Agent::child(|| 0).name(Name::new("till"));
    node.start(till()).await.unwrap();
    node.start(till()).await.unwrap_err();

    let text = prometheus.render();
    for line in [
        "throng_processes_started_total 1",
        "# HELP paid_total Orders.",
        "# TYPE paid_total counter",
        r#"paid_total{currency="EUR"} 2"#,
        r#"paid_total{currency="CHF"} 1"#,
        "dear_total 1",
        "paid_cents_total 1900",
        r#"last_cents{shop="a \"small\" one\\",currency="EUR"} 1250"#,
        r#"last_cents{shop="b",currency="CHF"} 100"#,
        "# TYPE paid_seconds histogram",
        r#"paid_seconds_bucket{le="0.1"} 1"#,
        r#"paid_seconds_bucket{le="1"} 2"#,
        r#"paid_seconds_bucket{le="+Inf"} 3"#,
        "paid_seconds_count 3",
        "somebody_elses_total 2",
        "# TYPE waited_seconds_total counter",
        "waited_seconds_total 2.25",
        "# TYPE waited_seconds:by_path counter",
        r#"waited_seconds:by_path{path="/"} 0.25"#,
        "# TYPE throng_processes_started_total counter",
    ] {
        assert!(text.lines().any(|written| written == line), "no line {line} in\n{text}");
    }

    assert!(text.contains("throng_processes_ended_total 0"), "{text}");
    assert_eq!(text.matches("# TYPE paid_cents_total ").count(), 1, "{text}");
    assert_eq!(text.matches("\npaid_cents_total ").count(), 1, "{text}");
    backslashes_distinguish_series(&text);

    let refused = |metric| record(std::sync::Arc::new(metrics::NoopRecorder), [metric]).unwrap_err();
    let again = refused(Metric::counter("paid_total", "", &PAID));
    assert!(matches!(again, MetricError::Twice("paid_total")));
    let unknown = refused(Metric::sum("x", "", &PAID, "dollars"));
    assert_eq!(
        unknown.to_string(),
        "the metric x uses `dollars`, which is not a measurement or tag of the event test.paid"
    );
    assert!(matches!(refused(Metric::counter("y", "", &PAID).by(&["town"])), MetricError::Unknown { .. }));
    assert!(matches!(
        refused(Metric::distribution("z", "", &PAID, "cents", &[])),
        MetricError::NoBuckets("z")
    ));
    assert!(matches!(Prometheus::install([]), Err(MetricError::OtherRecorder)));
}

/// `increase()` needs a value from before the first event.
fn series_without_tags_exist_from_the_start(text: &str) {
    for line in [
        "throng_processes_started_total 0",
        "throng_crashes_total 0",
        "throng_supervisor_restarts_total 0",
        "throng_supervisors_gave_up_total 0",
        "throng_deliveries_total 0",
        "throng_channel_event_seconds_count 0",
        r#"throng_channel_event_seconds_bucket{le="+Inf"} 0"#,
        "throng_processes 0",
        "dear_total 0",
        "paid_cents_total 0",
        "waited_seconds_total 0",
        "paid_seconds_count 0",
    ] {
        assert!(text.lines().any(|written| written == line), "no line {line} at the start in\n{text}");
    }
}

const PATHS: [&str; 9] = ["/", r"x\a", r"x\\a", r"x\\\a", r#"a"b"#, r#"a\"b"#, "a\nb", r"a\nb", "a\\\nb\\"];

fn backslashes_distinguish_series(text: &str) {
    let escape = |path: &str| path.replace('\\', r"\\").replace('"', r#"\""#).replace('\n', r"\n");
    for name in ["waits_total", "somebody_elses_paths_total"] {
        let mut written: Vec<_> =
            text.lines().filter(|line| line.starts_with(&format!("{name}{{"))).collect();
        let mut expected = PATHS.map(|path| format!(r#"{name}{{path="{}"}} 1"#, escape(path)));
        written.sort_unstable();
        expected.sort_unstable();
        // Two of the waits took 0 s, and count nevertheless.
        let written: Vec<_> = written.iter().map(|line| line.replace(r#""/"} 3"#, r#""/"} 1"#)).collect();
        assert_eq!(written, expected);
    }
}
