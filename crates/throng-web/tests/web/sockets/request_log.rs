//! The id, the log line and the telemetry event of HTTP requests.

use std::{future::pending, io, panic::AssertUnwindSafe, sync::mpsc};

use axum::{
    Router,
    body::Body,
    http::{self, StatusCode},
    routing::get,
};
use futures_util::FutureExt;
use throng_runtime::{
    Node,
    telemetry::{self, events::HTTP_REQUEST},
};
use throng_test_support::{Log, http::Request};
use throng_web::{Endpoint, EndpointBuilder, HttpError, LongPoll, Mount, PubSub};
use tower::ServiceExt;

use crate::sockets::support::{Server, sockets};

const LINE: &str = "request ended";
const KEY: &str = "0123456789abcdef0123456789abcdef";

fn routes() -> Router {
    async fn crash() {
        panic!("a bug in the handler");
    }
    Router::new()
        .route("/invites/{code}", get(async || "welcome"))
        .route(&format!("/hooks/{KEY}"), get(async || "thanks"))
        .route("/broken", get(async || HttpError::from(io::Error::other("no disk"))))
        .route("/own", get(async || [("x-request-id", "mine")]))
        .route("/metrics", get(async || "up 1"))
        .route("/hang", get(pending::<()>))
        .route("/crash", get(crash))
}

fn builder() -> EndpointBuilder {
    Endpoint::builder(&Node::new("test"), &PubSub::new())
}

/// Returns the id of the response.
async fn call(router: &Router, method: &str, path: &str) -> String {
    let request = http::Request::builder().method(method).uri(path).body(Body::empty()).unwrap();
    let response = router.clone().oneshot(request).await.unwrap();
    response.headers()["x-request-id"].to_str().unwrap().to_owned()
}

#[tokio::test]
async fn a_request_has_one_line_with_its_id_and_without_secrets() {
    let (log, _guard) = Log::capture();
    let server = Server::with(|builder| builder.routes(routes()).log_requests()).await;
    for (path, fields) in [
        ("/invites/hunter2?password=hunter2", r#"method="GET" route="/invites/{code}" status=200"#),
        (&format!("/hooks/{KEY}"), r#"route="/hooks/…" status=200"#),
        (&format!("/gone/{KEY}?hunter2"), r#"route="unmatched" path="/gone/…" status=404"#),
        ("/a%0Ab\"\u{9b}", r#"path="/a%0Ab\"\u{9b}" status=404"#),
        (&"/x".repeat(2_000), &format!("path={:?} ", "/x".repeat(100))),
    ] {
        let response = Request::get(server.addr, path).send().await;
        let lines = log.lines_with(response.header("x-request-id").unwrap());
        assert!(lines.len() == 1 && lines[0].contains(fields), "{lines:?}");
    }
    assert!(!log.text().contains("hunter2") && !log.text().contains(KEY), "{}", log.text());
}

#[tokio::test]
async fn by_default_only_the_handlers_lines_appear_and_they_have_the_id() {
    for level in ["info", "error"] {
        let (log, _guard) = Log::capture_of(level);
        let id = call(&builder().routes(routes()).build().unwrap().router(), "GET", "/broken").await;
        let lines = log.lines();
        assert!(lines.len() == 1 && lines[0].contains(&id) && lines[0].contains("no disk"), "{lines:?}");
    }
}

#[tokio::test]
async fn a_valid_id_of_a_proxy_and_the_header_of_a_handler_are_kept() {
    let server = Server::with(|builder| builder.routes(routes())).await;
    for (id, is_kept) in [("proxy-7", true), ("a b=\"c\"", false), (&"x".repeat(65), false)] {
        let response = Request::get(server.addr, "/").header("x-request-id", id).send().await;
        assert_eq!(response.header("x-request-id").unwrap() == id, is_kept, "{id}");
    }
    assert_eq!(call(&server.endpoint.router(), "GET", "/own").await, "mine");
}

#[tokio::test]
async fn health_checks_metrics_polls_and_quiet_endpoints_are_not_logged() {
    let (log, _guard) = Log::capture_of("debug");
    let admin = builder().routes(routes()).quiet_requests().build().unwrap();
    let endpoint = builder()
        .socket(Mount::at("/socket").longpoll(LongPoll::default()), sockets().0)
        .routes(routes().nest("/admin", admin.router()))
        .log_requests();
    let router = endpoint.build().unwrap().router();
    for path in ["/health/ready", "/metrics", "/socket/longpoll", "///socket/longpoll", "/admin/invites/1"] {
        call(&router, "GET", path).await;
    }
    assert!(log.lines_with(LINE).is_empty(), "{}", log.text());
}

#[tokio::test]
async fn each_request_emits_one_event_also_in_mounted_and_added_routes() {
    let (sender, events) = mpsc::channel();
    telemetry::attach("request events", &[&HTTP_REQUEST], move |event| {
        let tags: Vec<_> = event.tags().map(|(_, value)| value.to_string()).collect();
        if tags[1].starts_with("/counted") {
            sender.send(tags.join(" ")).unwrap();
        }
    })
    .unwrap();
    let inner = builder().routes(routes()).build().unwrap();
    let added = Router::new().nest("/inner", inner.router()).route("/busy", get(StatusCode::CONFLICT));
    let router = Router::new().nest("/counted", builder().build().unwrap().with_routes(added).router());

    call(&router, "GET", "/counted/inner/invites/7").await;
    call(&router, "GET", "/counted/busy").await;
    call(&router, "INVENTED", "/counted/busy").await;
    call(&router, "GET", "/counted/health/ready").await;
    assert!(call(&router, "GET", "/counted/inner/hang").now_or_never().is_none());
    AssertUnwindSafe(call(&router, "GET", "/counted/inner/crash")).catch_unwind().await.unwrap_err();
    telemetry::detach("request events");
    assert_eq!(
        events.try_iter().collect::<Vec<_>>(),
        [
            "GET /counted/inner/invites/{code} 200",
            "GET /counted/busy 409",
            "OTHER /counted/busy 405",
            "GET /counted/inner/hang 499",
            "GET /counted/inner/crash 500",
        ]
    );
}
