//! Gives each HTTP request an id, a log line and a telemetry event.
//!
//! Requests are reported by their route's pattern, because clients choose paths, and paths contain secrets.
//! If the router of one endpoint is mounted in another, only the outer endpoint reports.

use std::{
    array,
    hash::{BuildHasher, RandomState},
    panic::catch_unwind,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread,
};

use axum::{
    Router,
    extract::{MatchedPath, Request},
    http::{HeaderName, HeaderValue, Method, header::RANGE},
    response::Response,
};
use throng_runtime::telemetry::events::HTTP_REQUEST;
use tokio::time::Instant;
use tracing::{Instrument, Level, Span};

use super::not_found::without_secrets;
use crate::http::{Inner, around};

/// Outside of `throng::web`, so that a filter for sockets and channels does not turn on a line per request.
const TARGET: &str = "throng::http";
const REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");
const ID_BYTES_MAX: usize = 64;
const PATH_BYTES_MAX: usize = 200;
/// The route of requests for a fallback or a nested service, for which axum has no pattern.
const UNMATCHED: &str = "unmatched";
/// The status of a request whose connection ended before the response, as in the logs of nginx.
const CANCELLED: u16 = 499;

/// How an endpoint reports its requests.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RequestLog {
    /// Logs at the trace level, and emits no event.
    Quiet,
    Debug,
    Info,
}

impl RequestLog {
    /// Reports the requests of all routes that the router has now, and of its fallback.
    pub(super) fn wrap(self, router: Router) -> Router {
        around(router, move |request, inner| self.serve(request, inner))
    }

    async fn serve(self, mut request: Request, inner: Inner) -> Response {
        // Only GET has ranges (RFC 9110 §14.2), and axum gives HEAD to the handler of GET. All routes pass
        // here.
        if request.method() == Method::HEAD {
            request.headers_mut().remove(RANGE);
        }
        if request.extensions().get::<QuietFlag>().is_some() {
            if self == RequestLog::Quiet {
                QuietFlag::set(&request);
            }
            return inner.run(request).await;
        }
        let id = request.headers().get(REQUEST_ID).filter(|id| is_valid_id(id)).cloned();
        let id = id.unwrap_or_else(new_id);
        // At the error level, so that a log of only warnings and errors has the id too.
        let span = tracing::error_span!(target: TARGET, "request", request_id = id.to_str().ok());
        let mut report = Report::new(&request, self, span.clone());
        request.extensions_mut().insert(report.quiet.clone());
        request.extensions_mut().insert(RequestId(id.clone()));
        let mut response = inner.run(request).instrument(span).await;
        report.status = Some(response.status().as_u16());
        response.headers_mut().entry(REQUEST_ID).or_insert(id);
        response
    }
}

/// The extension of a request with the id that its response and its log lines have.
#[derive(Clone)]
pub(super) struct RequestId(pub(super) HeaderValue);

/// The extension of a request by which its handler makes it quiet.
///
/// A mark on the response would miss the polls that their clients cancel.
#[derive(Clone, Default)]
pub(crate) struct QuietFlag(Arc<AtomicBool>);

impl QuietFlag {
    pub(crate) fn set(request: &Request) {
        if let Some(QuietFlag(is_quiet)) = request.extensions().get() {
            is_quiet.store(true, Ordering::Relaxed);
        }
    }
}

/// Reports a request when it is dropped, and so also after a panic or a cancellation.
struct Report {
    log: RequestLog,
    quiet: QuietFlag,
    span: Span,
    method: &'static str,
    route: Option<MatchedPath>,
    /// Only for a request without a route.
    path: Option<String>,
    status: Option<u16>,
    began: Instant,
}

impl Report {
    fn new(request: &Request, log: RequestLog, span: Span) -> Report {
        let route = request.extensions().get::<MatchedPath>().cloned();
        let is_quiet = route.as_ref().is_some_and(|route| is_for_monitoring(route.as_str()));
        Report {
            log: if is_quiet { RequestLog::Quiet } else { log },
            quiet: QuietFlag::default(),
            span,
            method: method_label(request.method()),
            path: route.is_none().then(|| path_for_log(request.uri().path())),
            route,
            status: None,
            began: Instant::now(),
        }
    }
}

impl Drop for Report {
    fn drop(&mut self) {
        let _entered = self.span.enter();
        let log = if self.quiet.0.load(Ordering::Relaxed) { RequestLog::Quiet } else { self.log };
        let status = self.status.unwrap_or(if thread::panicking() { 500 } else { CANCELLED });
        // The pattern of a webhook may contain its key.
        let route = without_secrets(self.route.as_ref().map_or(UNMATCHED, MatchedPath::as_str));
        let (method, route, path) = (self.method, &*route, self.path.as_deref());
        let duration = self.began.elapsed();
        let duration_ms = duration.as_micros() as f64 / 1_000.0;
        // `tracing` needs a constant level.
        macro_rules! log_at {
            ($level:expr) => {
                tracing::event!(
                    target: TARGET, $level, method, route, path, status, duration_ms, "request ended"
                )
            };
        }
        // A subscriber may panic, as on a closed pipe. After a handler's panic that would abort the program.
        let _ = catch_unwind(|| match log {
            RequestLog::Quiet => log_at!(Level::TRACE),
            RequestLog::Debug => log_at!(Level::DEBUG),
            RequestLog::Info => log_at!(Level::INFO),
        });
        if log != RequestLog::Quiet {
            HTTP_REQUEST.emit([duration.as_secs_f64()], [&method, &route, &status]);
        }
    }
}

fn is_valid_id(id: &HeaderValue) -> bool {
    (1..=ID_BYTES_MAX).contains(&id.len())
        && id.as_bytes().iter().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(byte))
}

/// Returns 64 random bits without a system call: each `RandomState` has other keys.
fn new_id() -> HeaderValue {
    let bits = RandomState::new().hash_one(());
    let digits: [u8; 16] = array::from_fn(|place| b"0123456789abcdef"[(bits >> (4 * place)) as usize % 16]);
    HeaderValue::from_bytes(&digits).expect("hexadecimal digits are a valid header")
}

/// The endpoint's health checks also count below a prefix, but `/shops/{id}/metrics` is an ordinary route.
fn is_for_monitoring(route: &str) -> bool {
    ["/metrics", "/health", "/healthz", "/livez", "/readyz"].contains(&route)
        || route.ends_with("/health/live")
        || route.ends_with("/health/ready")
}

/// Clients can invent methods, and each would be a series of a metric.
fn method_label(method: &Method) -> &'static str {
    let standard = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS", "CONNECT", "TRACE"];
    standard.into_iter().find(|name| method == name).unwrap_or("OTHER")
}

fn path_for_log(path: &str) -> String {
    let path = without_secrets(path);
    path[..path.floor_char_boundary(PATH_BYTES_MAX)].to_owned()
}
