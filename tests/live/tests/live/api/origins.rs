//! One setting admits a front end (X3).

use throng::{
    prelude::*,
    web::{
        CheckOrigin,
        axum::{
            http::{Request, Response},
            routing::get,
        },
    },
};
use throng_test::{TestApp, TestSocket};
use throng_test_support::Log;

use super::shop::{self, Services, log_in};

const FRONT: &str = "https://app.front.example";
const OTHER: &str = "https://app.front.example.other.example";

async fn start() -> TestApp<Services> {
    let setting = r#"web.origins = ["HTTPS://*.front.example/", " http://localhost:5173"]"#;
    let app = shop::app().route("/panic", get(async || Vec::<String>::new().remove(0)));
    TestApp::start(app.sources(move |sources| sources.text("the test", setting))).await
}

async fn send(app: &TestApp<Services>, origin: &str, line: &str) -> Response<String> {
    let (method, url) = line.split_once(' ').unwrap();
    let mut request = Request::builder().method(method).uri(url).header("origin", origin);
    request = request.header("sec-fetch-site", "cross-site").header("content-type", "application/json");
    if method == "OPTIONS" {
        request = request.header("access-control-request-method", "PATCH");
        request = request.header("access-control-request-headers", "content-type,idempotency-key");
    }
    log_in(app, "ada").await.request(request.body(r#"{ "name": "Tea" }"#).unwrap()).await
}

async fn connects(app: &TestApp<Services>, origin: &str) -> bool {
    let request = Request::get("/api/socket/websocket?vsn=2.0.0").header("host", "shop.example");
    TestSocket::connect_with(app.endpoint(), request.header("origin", origin).body(()).unwrap()).await.is_ok()
}

#[tokio::test(start_paused = true)]
async fn x3_a_trusted_origin_gets_cors_also_for_errors_and_may_post_and_connect() {
    let app = start().await;
    let (log, _guard) = Log::capture_of("warn");
    for (origin, line, status) in [
        (FRONT, "OPTIONS /products/1", 200),
        (FRONT, "POST /products", 201),
        ("http://localhost:5173", "POST /products", 409),
        (FRONT, "GET /missing", 404),
        (FRONT, "PUT /products", 405),
    ] {
        let response = send(&app, origin, line).await;
        assert_eq!(response.status(), status, "{line}");
        assert_eq!(response.headers()["access-control-allow-origin"], origin);
        assert_eq!(response.headers()["access-control-allow-credentials"], "true");
        assert!(response.headers()["vary"].to_str().unwrap().contains("origin"));
    }
    let preflight = send(&app, FRONT, "OPTIONS /products/1").await;
    assert_eq!(preflight.headers()["access-control-allow-headers"], "content-type,idempotency-key");
    assert!(connects(&app, FRONT).await);
    assert_eq!(log.text(), "");

    let failed = send(&app, FRONT, "GET /panic").await;
    assert_eq!(failed.status(), 500);
    assert_eq!(failed.headers()["access-control-allow-origin"], FRONT);
}

#[tokio::test(start_paused = true)]
async fn x3_another_origin_is_refused_and_the_log_names_the_setting() {
    let app = start().await;
    for (origin, line, status) in [
        (OTHER, "OPTIONS /products/1", 405),
        ("http://app.front.example", "POST /products", 403),
        ("http://localhost:5174", "GET /products", 200),
        ("null", "DELETE /products/1", 403),
    ] {
        let (log, _guard) = Log::capture_of("warn");
        let response = send(&app, origin, line).await;
        assert_eq!(response.status(), status, "{line}");
        assert!(!response.headers().contains_key("access-control-allow-origin"));
        assert_eq!(response.headers()["vary"], "origin");
        assert!(log.text().contains("`web.origins`") && log.text().contains(origin), "{}", log.text());
    }
    let (log, _guard) = Log::capture_of("warn");
    assert!(!connects(&app, OTHER).await);
    assert!(log.text().contains("`web.origins`"), "{}", log.text());
}

#[tokio::test(start_paused = true)]
async fn x3_a_text_that_is_not_one_origin_ends_the_start() {
    for text in [
        "*",
        "localhost",
        "localhost:5173",
        "front.example",
        "//front.example",
        "https://a.example,https://b.example",
        "null",
    ] {
        let built = Endpoint::builder(&Node::new("shop"), &PubSub::new()).origins([text]).build();
        let error = built.unwrap_err().to_string();
        let (_, advice) = error.split_once("expected one scheme and host").unwrap();
        assert!(!advice.contains(text), "the errors of settings would hide {text} in the advice");
    }
}

#[tokio::test(start_paused = true)]
async fn x3_only_the_exact_origin_of_the_site_opens_the_socket_of_watches() {
    let app = shop::app()
        .endpoint(|endpoint, ()| endpoint.url("https://shop.example").check_origin(CheckOrigin::Any));
    let app = TestApp::start(app).await;
    assert!(connects(&app, "https://shop.example").await);
    for origin in ["https://shop.example:8443", "http://shop.example", "https://blog.shop.example"] {
        assert!(!connects(&app, origin).await, "{origin}");
    }
}
