//! Requests in JSON, and watches of their results.

use serde_json::{Value, json};
use throng_web::axum::http::{HeaderMap, Method, Request, header};

use super::TestBrowser;
use crate::channels::connection::{Connection, ReceiveError, ServerMessage};

const TOPIC: &str = "watch:1";

/// The response to a request in JSON.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct JsonResponse {
    /// Its status.
    pub status: u16,
    /// Its headers.
    pub headers: HeaderMap,
    /// Its body. An empty body is `null`, and a body that is no JSON is a string.
    pub body: Value,
}

/// A watch of a route, from [`TestBrowser::watch`].
#[derive(Debug)]
pub struct TestWatch {
    browser: TestBrowser,
    connection: Connection,
}

macro_rules! with_body {
    ($($name:ident $method:ident),*) => {$(
        #[doc = concat!("Sends `", stringify!($method), "` with a body in JSON, as [`get`](TestBrowser::get) does.")]
        ///
        /// # Cancel safety
        ///
        /// Dropping the future cancels the request's handler.
        pub async fn $name(&self, url: &str, body: Value) -> JsonResponse {
            self.exchange(Method::$method, url, body.to_string()).await
        }
    )*};
}

impl TestBrowser {
    /// Sends `GET` with the cookies, and reads the response as JSON.
    ///
    /// ```
    /// # use throng_app::App;
    /// # use throng_test::{TestApp, json};
    /// # use throng_web::axum::{Json, routing::get};
    /// # #[tokio::main(flavor = "current_thread")] async fn main() {
    /// let app = TestApp::start(App::<()>::new("site").route("/teas", get(Json(["green"])))).await;
    /// assert_eq!(app.browser().get("/teas").await.assert_status(200), json!(["green"]));
    /// # }
    /// ```
    ///
    /// # Panics
    ///
    /// If the URL is invalid, or the response is not complete at the deadline.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future cancels the request's handler.
    pub async fn get(&self, url: &str) -> JsonResponse {
        self.exchange(Method::GET, url, String::new()).await
    }

    with_body!(post POST, put PUT, patch PATCH);

    /// Sends `DELETE`, as [`get`](TestBrowser::get) does.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future cancels the request's handler.
    pub async fn delete(&self, url: &str) -> JsonResponse {
        self.exchange(Method::DELETE, url, String::new()).await
    }

    /// Watches a route whose handler takes a `Watcher`, with the cookies that the browser has now.
    ///
    /// # Panics
    ///
    /// If the application has no API.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future closes its connection.
    pub async fn watch(&self, url: &str) -> TestWatch {
        let connection = self.connect_to("/api/socket/websocket?vsn=2.0.0").await;
        let connection = connection.unwrap_or_else(|status| panic!("the socket of watches answers {status}"));
        connection.send(None, TOPIC, "phx_join", &json!({ "url": url })).await;
        TestWatch { browser: self.clone(), connection }
    }

    async fn exchange(&self, method: Method, url: &str, body: String) -> JsonResponse {
        let request = Request::builder().method(method).uri(url).header(header::ACCEPT, "application/json");
        let request = request.header(header::CONTENT_TYPE, "application/json").body(body);
        let request = request.unwrap_or_else(|error| panic!("invalid URL {url:?}: {error}"));
        let (parts, text) = self.request(request).await.into_parts();
        let body =
            if text.is_empty() { Value::Null } else { serde_json::from_str(&text).unwrap_or(text.into()) };
        JsonResponse { status: parts.status.as_u16(), headers: parts.headers, body }
    }
}

impl JsonResponse {
    /// Returns the body.
    ///
    /// # Panics
    ///
    /// If the response has another status.
    #[track_caller]
    pub fn assert_status(self, status: u16) -> Value {
        assert!(
            self.status == status,
            "expected the status {status}, but got {}: {}",
            self.status,
            self.body
        );
        self.body
    }
}

impl TestWatch {
    /// Waits for the next result.
    ///
    /// # Errors
    ///
    /// The problem details of a failure. With a status below 500, other than 429, the watch has ended.
    ///
    /// # Panics
    ///
    /// If nothing arrives before the deadline, the join is refused, or the handler panics.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future loses no result.
    pub async fn next(&mut self) -> Result<Value, Value> {
        let is_news =
            |message: &ServerMessage| message.event != "phx_reply" || message.payload["status"] != "ok";
        let mut message = match self.connection.receive(is_news, self.browser.deadline).await {
            Ok(message) => message,
            Err(ReceiveError::Ended(reason)) => panic!("the connection of the watch has ended: {reason}"),
            Err(ReceiveError::TimedOut(deadline)) => {
                panic!("the watch has got no result within {deadline:?}")
            }
        };
        match message.event.as_str() {
            "result" => Ok(message.payload["value"].take()),
            "stale" | "ended" => Err(message.payload),
            event => panic!("the watch has got `{event}`: {}", message.payload),
        }
    }
}
