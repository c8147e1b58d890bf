//! The metrics of HTTP requests.

use throng_metrics::{Prometheus, of_throng};
use throng_runtime::telemetry::events::HTTP_REQUEST;
use throng_test_support::in_own_program;

#[test]
fn requests_are_counted_by_route_and_status() {
    if !in_own_program() {
        return;
    }
    let prometheus = Prometheus::install(of_throng()).unwrap();
    assert!(prometheus.render().contains("\nthrong_http_server_errors_total 0\n"));
    for status in [200, 200, 404, 503] {
        HTTP_REQUEST.emit([0.002], [&"GET", &"/orders/{id}", &status]);
    }
    let text = prometheus.render();
    for line in [
        r#"throng_http_requests_total{route="/orders/{id}",status="200"} 2"#,
        r#"throng_http_request_seconds_bucket{route="/orders/{id}",le="0.0025"} 4"#,
        "throng_http_server_errors_total 1",
    ] {
        assert!(text.lines().any(|written| written == line), "no line {line} in\n{text}");
    }
}
