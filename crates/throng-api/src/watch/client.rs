//! `Client`: sends the requests of one connection's watches through the application's router.

use std::{mem, net::SocketAddr, time::Duration};

use futures_util::FutureExt;
use serde_json::value::RawValue;
use throng_runtime::__private::warn_limited;
use throng_web::{
    __private::{Problem, answer_panic},
    ConnectInfo, HttpError,
    axum::{
        Router,
        body::{Body, to_bytes},
        extract::{self, Request},
        http::{HeaderMap, HeaderValue, StatusCode, Uri, header},
        response::{IntoResponse, Response},
    },
};
use tokio::{sync::Mutex, time::timeout};
use tower::ServiceExt;

use super::watcher::{Run, SharedRun};

const RESULT_BYTES_MAX: usize = 4 << 20;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// They belong to the handshake, and not to its user.
const TRANSPORT_HEADERS: [&str; 8] = [
    "accept",
    "accept-encoding",
    "cache-control",
    "connection",
    "content-length",
    "origin",
    "pragma",
    "upgrade",
];

/// The assigns of the socket of watches.
#[derive(Debug)]
pub struct Client {
    routes: Router,
    headers: HeaderMap,
    peer: Option<SocketAddr>,
    /// The watches send in turn. Together, their results could overflow the connection's outbox.
    pub(super) sending: Mutex<()>,
}

pub(super) enum Outcome {
    Result(Box<RawValue>),
    /// A later request may succeed.
    Failed(Problem),
    Refused(Problem),
}

impl Client {
    /// The socket's `authToken` is the bearer token of the requests, which browsers cannot add to a
    /// handshake.
    pub(super) fn new(routes: Router, info: &ConnectInfo) -> Client {
        let mut headers = HeaderMap::new();
        for (name, value) in info.session::<HeaderMap>().into_iter().flatten() {
            if !TRANSPORT_HEADERS.contains(&name.as_str()) && !name.as_str().starts_with("sec-websocket-") {
                // A clone would keep the whole buffer of the handshake.
                headers.append(name, HeaderValue::from_bytes(value.as_bytes()).expect("it was a header"));
            }
        }
        headers.insert(header::ACCEPT, HeaderValue::from_static("application/json"));
        if let Some(token) = info.auth_token.as_ref().and_then(|token| format!("Bearer {token}").parse().ok())
        {
            headers.insert(header::AUTHORIZATION, token);
        }
        // HTTP/2 has the host in the URL alone.
        if let Some(host) = info.uri.authority().and_then(|host| host.as_str().parse().ok()) {
            headers.entry(header::HOST).or_insert(host);
        }
        for value in headers.values_mut() {
            value.set_sensitive(true);
        }
        Client { routes, headers, peer: info.peer, sending: Mutex::default() }
    }

    pub(super) async fn get(&self, url: &Uri) -> (Outcome, Run) {
        let shared = SharedRun::default();
        let response = self.routes.clone().oneshot(self.request(url, &shared));
        let response = answer_panic(response.map(|Ok(response)| response));
        let response = timeout(REQUEST_TIMEOUT, response).await;
        let response = response.unwrap_or_else(|_| StatusCode::SERVICE_UNAVAILABLE.into_response());
        let run = mem::take(&mut *shared.0.lock());
        let outcome = match result_of(response, run.has_watcher).await {
            Ok(result) => Outcome::Result(result),
            Err(response) => outcome_of_error(response).await,
        };
        if matches!(outcome, Outcome::Result(_)) && run.changes.is_empty() {
            let advice =
                "pass what it reads to `Watcher::follow`; otherwise its clients get changes a minute late";
            warn_limited(&run.route, "the handler of a watch has followed nothing", &advice);
        }
        (outcome, run)
    }

    fn request(&self, url: &Uri, run: &SharedRun) -> Request {
        let mut request = Request::new(Body::empty());
        *request.uri_mut() = url.clone();
        *request.headers_mut() = self.headers.clone();
        request.extensions_mut().insert(run.clone());
        if let Some(peer) = self.peer {
            request.extensions_mut().insert(extract::ConnectInfo(peer));
        }
        request
    }
}

async fn result_of(response: Response, has_watcher: bool) -> Result<Box<RawValue>, Response> {
    let refusal = |status, message, code| HttpError::new(status, message).code(code).into_response();
    let unwatchable = |message| refusal(StatusCode::BAD_REQUEST, message, "not_watchable");
    if response.status().as_u16() >= 400 {
        return Err(response);
    }
    if !has_watcher {
        return Err(unwatchable("this route cannot be watched, because its handler takes no `Watcher`"));
    }
    let Ok(body) = to_bytes(response.into_body(), RESULT_BYTES_MAX).await else {
        let message = "the result of a watch has more than 4 MiB; ask for a smaller page";
        warn_limited("watches", "a watch was ended", &message);
        return Err(refusal(StatusCode::PAYLOAD_TOO_LARGE, message, "too_large"));
    };
    serde_json::from_slice(&body)
        .map_err(|_| unwatchable("this route cannot be watched, because it gives no JSON"))
}

async fn outcome_of_error(mut response: Response) -> Outcome {
    let status = response.status();
    let problem = Problem::take(&mut response).await.unwrap_or_else(|| Problem::of_status(status));
    if status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS {
        Outcome::Failed(problem)
    } else {
        Outcome::Refused(problem)
    }
}
