//! Logs requests for sockets that do not exist.
//!
//! Their clients get 404 and keep trying; most often a proxy changes the path.

use std::{
    borrow::Cow,
    sync::{Arc, Once},
    time::{Duration, Instant},
};

use axum::http::Request;
use parking_lot::Mutex;

use super::{handshake, paths};
use crate::telemetry;

/// Maximum number of paths logged per hour: clients choose them, so they could fill the log.
const WARNINGS_MAX: usize = 32;
const HOUR: Duration = Duration::from_secs(3600);
/// Shorter path segments are never taken for a key or token.
const SECRET_BYTES_MIN: usize = 20;

/// Logs the paths at which clients look for a socket in vain, each once per hour.
pub(super) struct NotFoundLog {
    /// The routes of the endpoint's sockets.
    routes: Arc<[String]>,
    /// Where phoenix.js would poll sockets that do not offer long-polling, and whether that was logged.
    without_longpoll: Vec<(String, Once)>,
    logged: Mutex<LoggedPaths>,
}

impl NotFoundLog {
    pub(super) fn new(routes: Arc<[String]>, without_longpoll: impl Iterator<Item = String>) -> NotFoundLog {
        let without_longpoll = without_longpoll.map(|route| (route, Once::new())).collect();
        NotFoundLog { routes, without_longpoll, logged: Mutex::default() }
    }

    /// The path of a request for a WebSocket, if there is no socket at it.
    pub(super) fn missing_websocket<B>(&self, request: &Request<B>) -> Option<String> {
        let path = request.uri().path();
        let is_missing =
            handshake::is_websocket_request(request) && paths::find(&self.routes, path).is_none();
        is_missing.then(|| path.to_owned())
    }

    /// Logs a request that matches no route, if it is for a socket.
    pub(super) fn log<B>(&self, request: &Request<B>) {
        let path = request.uri().path();
        let without_longpoll =
            self.without_longpoll.iter().find(|(route, _)| paths::normalize(route, path).is_some());
        if let Some((_, once)) = without_longpoll {
            once.call_once(|| telemetry::no_longpoll(&without_secrets(path)));
        } else if is_for_socket(request) {
            self.warn(path);
        }
    }

    /// Logs a path without a socket.
    pub(super) fn warn(&self, path: &str) {
        let path = without_secrets(path);
        if self.logged.lock().insert(&path, Instant::now()) {
            telemetry::no_socket(&path, &self.routes.join(", "));
        }
    }
}

/// Whether a request is for a socket: clients send the protocol's version, and a path that ends with the
/// transport.
fn is_for_socket<B>(request: &Request<B>) -> bool {
    let uri = request.uri();
    let path = uri.path().trim_end_matches('/');
    handshake::is_websocket_request(request)
        || path.ends_with("/websocket")
        || path.ends_with("/longpoll")
        || uri.query().unwrap_or_default().split('&').any(|pair| pair.starts_with("vsn="))
}

/// The path with an ellipsis for each segment that may be a key or token: the log must not contain any.
///
/// The dashboard, for one, has its key in the path that it prints.
pub(super) fn without_secrets(path: &str) -> Cow<'_, str> {
    if !path.split('/').any(may_be_secret) {
        return path.into();
    }
    let shown = path.split('/').map(|part| if may_be_secret(part) { Cow::from("…") } else { part.into() });
    shown.collect::<Vec<_>>().join("/").into()
}

/// Random keys are long and contain digits or upper-case letters; long names of pages seldom do.
fn may_be_secret(segment: &str) -> bool {
    if segment.len() < SECRET_BYTES_MIN {
        return false;
    }
    let bytes = paths::percent_decode(segment);
    bytes.len() >= SECRET_BYTES_MIN
        && bytes.iter().any(|byte| byte.is_ascii_digit() || byte.is_ascii_uppercase())
}

/// The paths logged within the current hour.
#[derive(Default)]
struct LoggedPaths {
    paths: Vec<Box<str>>,
    since: Option<Instant>,
}

impl LoggedPaths {
    /// Adds a path; returns whether to log it.
    fn insert(&mut self, path: &str, now: Instant) -> bool {
        if self.since.is_none_or(|since| now.duration_since(since) > HOUR) {
            *self = LoggedPaths { paths: Vec::new(), since: Some(now) };
        }
        let is_new = self.paths.len() < WARNINGS_MAX && !self.paths.iter().any(|logged| **logged == *path);
        if is_new {
            self.paths.push(path.into());
        }
        is_new
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_is_logged_once_an_hour_and_the_number_of_paths_is_limited() {
        let (mut logged, now) = (LoggedPaths::default(), Instant::now());
        assert!(logged.insert("/a", now) && !logged.insert("/a", now));
        let new = (0..1_000).filter(|n| logged.insert(&n.to_string(), now)).count();
        assert_eq!(new, WARNINGS_MAX - 1);
        assert!(logged.insert("/a", now + HOUR + Duration::from_secs(1)));
    }

    #[test]
    fn keys_and_tokens_in_a_path_are_hidden() {
        for (path, shown) in [
            ("/chat/socket/websocket", "/chat/socket/websocket"),
            ("/administration-of-the-shop/websocket", "/administration-of-the-shop/websocket"),
            ("//key/0123456789abcdef0123456789abcdef/live/websocket", "//key/…/live/websocket"),
            ("/key//%30123456789abcdef0123456789abcdef/live", "/key//…/live"),
            ("/invite/SGVsbG8gd29ybGQhIQabcd/websocket/", "/invite/…/websocket/"),
        ] {
            assert_eq!(without_secrets(path), shown);
        }
    }
}
