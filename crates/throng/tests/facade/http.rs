//! HTTP routes beside durable processes: errors, idempotency keys and forged requests.

use std::{io, time::Duration};

use throng::{
    Target,
    durable::EraseError,
    jobs::JobsError,
    overload::{Quota, RateLimiter},
    prelude::*,
    queries::QueryError,
    store::{Store, StoreError},
    web::{
        HttpError, IdempotencyKey,
        axum::{
            Router,
            body::{Body, to_bytes},
            http::Request,
            middleware,
            response::IntoResponse,
            routing::{any, post},
        },
        refuse_cross_origin,
    },
};
use tower::ServiceExt;

/// It is in each name, key and cause, and may be in no response.
const INNER: &str = "inner-detail";

struct Notes {
    texts: Vec<String>,
    waiters: Vec<ReplyTo<u32>>,
}

impl GenServer for Notes {
    type Args = String;

    async fn init(_: String, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Notes { texts: ctx.load().await?, waiters: Vec::new() })
    }
}

impl Persist for Notes {
    type State = Vec<String>;

    fn state(&self) -> &Vec<String> {
        &self.texts
    }
}

#[server(durable = "notes")]
impl Notes {
    #[call]
    fn add(&mut self, text: String) {
        assert!(!text.is_empty(), "{INNER}");
        self.texts.push(text);
    }

    #[call]
    fn wait(&mut self, ctx: &mut Ctx<Self>) -> Result<u32, Halt> {
        ctx.reply_later(|reply| self.waiters.push(reply))
    }
}

async fn text(body: Body) -> String {
    String::from_utf8(to_bytes(body, usize::MAX).await.unwrap().into()).unwrap()
}

/// The status, and the seconds of `Retry-After`.
async fn answer(error: impl Into<HttpError>) -> (u16, Option<u64>) {
    let (head, body) = error.into().into_response().into_parts();
    assert!(!text(body).await.contains(INNER));
    let seconds = head.headers.get("retry-after").map(|value| value.to_str().unwrap().parse().unwrap());
    (head.status.as_u16(), seconds)
}

async fn send(routes: &Router, method: &str, uri: &str, headers: &[(&str, &str)]) -> (u16, String) {
    let mut request = Request::builder().method(method).uri(uri);
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    let response = routes.clone().oneshot(request.body(Body::empty()).unwrap()).await.unwrap();
    (response.status().as_u16(), text(response.into_body()).await)
}

#[tokio::test(start_paused = true)]
async fn the_errors_of_durable_calls_get_their_statuses_without_details() {
    let node = Node::new(INNER);
    let all = Durable::<Notes>::new(INNER, &Store::in_memory(&node));
    let notes = all.via(INNER.into());
    let add = |text: &str| notes.add(text.to_owned());
    assert_eq!(answer(add("not started").await.unwrap_err()).await, (503, Some(1)));

    node.start(&all).await.unwrap();
    assert_eq!(answer(add("").await.unwrap_err()).await, (500, None));
    add("first").idempotency_key(INNER).await.unwrap();
    for invalid in [
        add("second").idempotency_key(INNER),
        add("no key").idempotency_key(""),
        add(&"long".repeat(8 << 20)),
        all.via(INNER.repeat(1_000)).add("long key".into()),
    ] {
        let error = invalid.await.unwrap_err();
        assert_eq!(answer(error.clone()).await, (422, None), "{error}");
    }

    let wait = || notes.wait().idempotency_key("wait").into_future();
    let (timed_out, in_progress) = tokio::join!(wait(), wait());
    assert_eq!(answer(timed_out.unwrap_err()).await, (503, Some(1)));
    assert_eq!(answer(in_progress.unwrap_err()).await, (409, Some(1)));
}

#[tokio::test(start_paused = true)]
async fn an_error_of_the_store_has_one_status_in_whichever_error_it_arrives() {
    for (error, expected) in [
        (StoreError::Unavailable(INNER.into()), (503, Some(1))),
        (StoreError::Unconfirmed(INNER.into()), (503, Some(1))),
        (StoreError::Conflict, (503, Some(1))),
        (StoreError::Damaged(INNER.into()), (500, None)),
    ] {
        let call = CallError::Exited { target: Target::Name(INNER.into()), reason: error.clone().into() };
        assert_eq!(answer(call.clone()).await, expected);
        assert_eq!(answer(EraseError::Call(call.clone())).await, expected);
        // It has the call's error as its source.
        assert_eq!(answer(OrderError(call)).await, expected);
        assert_eq!(answer(QueryError::Store(error.clone())).await, expected);
        assert_eq!(answer(JobsError::Store(error.clone())).await, expected);
        assert_eq!(answer(HttpError::boxed(error)).await, expected);
    }
}

#[derive(Debug, thiserror::Error)]
#[error("cannot order")]
struct OrderError(#[source] CallError);

#[tokio::test(start_paused = true)]
async fn limits_cursors_and_unknown_errors_get_their_statuses() {
    let limiter = RateLimiter::new(Quota::per(1, Duration::from_millis(2_500), 1), 10);
    limiter.take(INNER).unwrap();
    assert_eq!(answer(limiter.take(INNER).unwrap_err()).await, (429, Some(3)));
    assert_eq!(answer(QueryError::InvalidCursor).await, (400, None));
    assert_eq!(answer(JobsError::Failed(INNER.into())).await, (500, None));
    assert_eq!(answer(io::Error::other(INNER)).await, (500, None));
}

#[tokio::test]
async fn an_idempotency_key_is_extracted_or_refused() {
    let routes = Router::new().route("/required", post(async |key: IdempotencyKey| String::from(key))).route(
        "/optional",
        post(async |key: Option<IdempotencyKey>| key.map(String::from).unwrap_or_default()),
    );
    assert_eq!(send(&routes, "POST", "/required", &[]).await.0, 400);
    assert_eq!(send(&routes, "POST", "/optional", &[]).await, (200, String::new()));
    for path in ["/required", "/optional"] {
        for key in ["click 17", "\"click 17\""] {
            assert_eq!(
                send(&routes, "POST", path, &[("Idempotency-Key", key)]).await,
                (200, "click 17".into())
            );
        }
        for key in ["", "\"\"", "größe", "a\tb", &"k".repeat(129)] {
            assert_eq!(send(&routes, "POST", path, &[("Idempotency-Key", key)]).await.0, 400, "{key}");
        }
        assert_eq!(send(&routes, "POST", path, &[("Idempotency-Key", "twice"); 2]).await.0, 400);
    }
}

#[tokio::test]
async fn only_changes_from_pages_of_other_origins_are_refused() {
    let routes = Router::new().route("/", any(async || ())).layer(middleware::from_fn(refuse_cross_origin));
    for (header, status) in [
        (("user-agent", "curl"), 200),
        (("sec-fetch-site", "same-origin"), 200),
        (("sec-fetch-site", "none"), 200),
        (("sec-fetch-site", "same-site"), 403),
        (("sec-fetch-site", "cross-site"), 403),
        (("origin", "http://shop.example"), 200),
        (("origin", "http://shop.example:81"), 403),
        (("origin", "http://blog.shop.example"), 403),
        (("origin", "null"), 403),
    ] {
        assert_eq!(
            send(&routes, "POST", "/", &[header, ("host", "shop.example")]).await.0,
            status,
            "{header:?}"
        );
        assert_eq!(send(&routes, "DELETE", "http://shop.example/", &[header]).await.0, status, "{header:?}");
        assert_eq!(send(&routes, "GET", "/", &[header]).await.0, 200);
    }
}
