//! Errors as problem details (X1).

use std::sync::Arc;

use serde::Serialize;
use throng::{
    Defaults,
    app::App,
    overload::{Quota, RateLimiter},
    prelude::*,
    web::{
        HttpError, IdempotencyKey,
        axum::{
            Json,
            extract::{Path, Query},
            http::{Request, StatusCode},
            routing::{get, post},
        },
    },
};
use throng_test::{TestApp, TestNode, Value, json, live::TestBrowser};

#[derive(Serialize)]
enum OrderError {
    OutOfStock { left: u8 },
}

impl std::fmt::Display for OrderError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let OrderError::OutOfStock { left } = self;
        write!(f, "Only {left} are left.")
    }
}

fn app() -> App {
    let limiter = Arc::new(RateLimiter::new(Quota::new(1, 1), 10));
    limiter.take(()).unwrap();
    App::new("shop")
        .route("/order", get(async || HttpError::refusal(OrderError::OutOfStock { left: 2 })))
        .route("/text", get(async || HttpError::refusal("We are closed.")))
        .route("/broken", get(async || HttpError::boxed("the password is hunter2")))
        .route("/panic", get(async || Vec::<String>::new().remove(0)))
        .route("/tagged", get(async || HttpError::refusal(json!({ "type": "SoldOut", "left": 0 }))))
        .route("/limited", get(async move || limiter.take(()).map_err(HttpError::from)))
        .route("/numbers/{number}", get(async |_: Path<u8>, _: Query<Vec<(String, u8)>>| ()))
        .route("/key", get(async |_: IdempotencyKey| ()))
        .route("/body", post(async |_: Json<u8>| ()))
        .route("/own", get(async || (StatusCode::BAD_REQUEST, Json(json!({ "own": true })))))
}

#[tokio::test(start_paused = true)]
async fn x1_each_error_has_a_code_and_the_id_of_its_request() {
    let app = TestApp::start(app().defaults(Defaults::V0_1_5)).await;
    for (url, status, code, detail) in [
        ("/order", 409, "out_of_stock", "Only 2 are left."),
        ("/text", 409, "conflict", "We are closed."),
        ("/broken", 500, "internal", "internal server error"),
        ("/panic", 500, "internal", "internal server error"),
        ("/tagged", 409, "sold_out", "left"),
        ("/limited", 429, "rate_limited", "too many requests"),
        ("/numbers/256", 400, "bad_request", "256"),
        ("/numbers/1?size=x", 400, "bad_request", "query"),
        ("/key", 400, "bad_request", "Idempotency-Key"),
        ("/body", 405, "method_not_allowed", "Method Not Allowed"),
        ("/missing", 404, "not_found", "Not Found"),
    ] {
        let response = app.browser().get(url).await;
        assert_eq!(response.headers["content-type"], "application/problem+json", "{url}");
        assert_eq!(response.body["request_id"], response.headers["x-request-id"].to_str().unwrap());
        assert_eq!(response.headers.contains_key("retry-after"), status == 429);
        let problem = response.assert_status(status);
        assert_eq!((&problem["status"], &problem["code"]), (&json!(status), &json!(code)), "{url}");
        assert!(problem["detail"].as_str().unwrap().contains(detail), "{problem}");
    }
    let large = Value::String("x".repeat(3 << 20));
    assert_eq!(app.browser().post("/body", large).await.assert_status(413)["code"], "too_large");
    assert_eq!(app.browser().get("/own").await.assert_status(400), json!({ "own": true }));
}

#[tokio::test(start_paused = true)]
async fn x1_a_page_load_and_a_program_without_the_new_defaults_get_the_plain_message() {
    let new = TestApp::start(app().defaults(Defaults::V0_1_5)).await;
    let page_load = Request::get("/order").header("accept", "text/html,*/*").body("").unwrap();
    assert_eq!(new.browser().request(page_load).await.body(), "Only 2 are left.");

    let released = TestApp::start(app()).await;
    assert_eq!(released.browser().get("/order").await.assert_status(409), "Only 2 are left.");
}

#[tokio::test(start_paused = true)]
async fn x1_an_endpoint_without_a_fallback_gives_a_problem_for_an_unknown_route() {
    let node = TestNode::new();
    let endpoint =
        Endpoint::builder(&Node::clone(&node).with_defaults(Defaults::V0_1_5), &PubSub::new()).build();
    assert_eq!(
        TestBrowser::new(&endpoint.unwrap()).get("/missing").await.assert_status(404)["code"],
        "not_found"
    );
}
