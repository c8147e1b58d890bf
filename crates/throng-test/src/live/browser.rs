//! The cookies of one user, and the requests that carry them.

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use throng_web::{
    Endpoint,
    axum::{
        body::{Body, to_bytes},
        extract::ConnectInfo,
        http::{HeaderValue, Request, Response, StatusCode, header},
    },
};
use tower::ServiceExt;
use url::form_urlencoded;

use super::TestPage;
use crate::{
    channels::connection::Connection,
    deadline::{DEFAULT_DEADLINE, in_time},
};

pub(super) const ORIGIN: &str = "http://localhost";

/// A browser that sends its requests to an endpoint, as to `http://localhost`. Clones share the cookies.
///
/// Each request has all cookies, whatever their path and age. The [module](super) has an example.
#[derive(Clone, Debug)]
pub struct TestBrowser {
    pub(super) endpoint: Endpoint,
    pub(super) deadline: Duration,
    pub(super) allows_crashes: bool,
    cookies: Arc<Mutex<BTreeMap<String, String>>>,
}

impl TestBrowser {
    /// A browser without cookies.
    pub fn new(endpoint: &Endpoint) -> TestBrowser {
        let endpoint = endpoint.clone();
        TestBrowser { endpoint, deadline: DEFAULT_DEADLINE, allows_crashes: false, cookies: Arc::default() }
    }

    /// Sets how long requests, actions and waits may take, instead of [`DEFAULT_DEADLINE`].
    #[must_use]
    pub fn deadline(self, deadline: Duration) -> TestBrowser {
        TestBrowser { deadline, ..self }
    }

    /// Lets pages join again after a crash of their view, which otherwise fails the test.
    #[must_use]
    pub fn allow_crashes(self) -> TestBrowser {
        TestBrowser { allows_crashes: true, ..self }
    }

    /// Opens a URL in a new tab, follows redirects, and joins the page's view if it has one.
    ///
    /// # Panics
    ///
    /// If the view refuses the join, or after the deadline. A response with an error status is a page too.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future closes the tab.
    #[track_caller]
    pub fn open(&self, url: &str) -> impl Future<Output = TestPage> + use<> {
        let loading = self.load(url);
        async move {
            let mut page = loading.await;
            page.join_if_live().await;
            page
        }
    }

    /// As [`open`](TestBrowser::open), but the page joins its view only at [`TestPage::connect`].
    ///
    /// # Panics
    ///
    /// After the deadline.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future closes the tab.
    #[track_caller]
    pub fn load(&self, url: &str) -> impl Future<Output = TestPage> + use<> {
        let page = TestPage::blank(self.clone());
        page.load_first(url.to_owned())
    }

    /// Sends a request with the cookies, and stores those of the response. It follows no redirect.
    ///
    /// # Panics
    ///
    /// If the response fails, or is not complete at the deadline.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future cancels the request's handler.
    #[track_caller]
    pub fn request(&self, request: Request<impl Into<Body>>) -> impl Future<Output = Response<String>> {
        let mut request: Request<Body> = request.map(Into::into);
        let awaited = format!("the response to {} {}", request.method(), request.uri());
        self.add_headers(&mut request);
        let exchange = async move {
            let Ok(response) = self.endpoint.router().oneshot(request).await;
            let (parts, body) = response.into_parts();
            for cookie in parts.headers.get_all(header::SET_COOKIE) {
                self.store_cookie(cookie.to_str().unwrap_or_default());
            }
            let body = to_bytes(body, usize::MAX).await.expect("failed to read the body of the response");
            Response::from_parts(parts, String::from_utf8_lossy(&body).into_owned())
        };
        in_time(self.deadline, exchange, || awaited)
    }

    /// The value of a cookie.
    pub fn cookie(&self, name: &str) -> Option<String> {
        self.cookies().get(name).cloned()
    }

    /// Sets a cookie for later requests and connections.
    pub fn set_cookie(&self, name: &str, value: &str) {
        self.cookies().insert(name.to_owned(), value.to_owned());
    }

    /// Removes a cookie.
    pub fn remove_cookie(&self, name: &str) {
        self.cookies().remove(name);
    }

    /// Connects to the socket of live views. It sends no origin, so that the endpoint may have any host.
    pub(super) async fn connect(&self, token: &str) -> Result<Connection, StatusCode> {
        let token = String::from_iter(form_urlencoded::byte_serialize(token.as_bytes()));
        self.connect_to(&format!("/live/websocket?vsn=2.0.0&_csrf_token={token}")).await
    }

    pub(super) async fn connect_to(&self, url: &str) -> Result<Connection, StatusCode> {
        let mut request = Request::get(url).body(()).map_err(|_| StatusCode::BAD_REQUEST)?;
        self.add_headers(&mut request);
        let socket = self.endpoint.connect(request).await.map_err(|response| response.status())?;
        Ok(Connection::new(socket))
    }

    fn add_headers<B>(&self, request: &mut Request<B>) {
        request.extensions_mut().get_or_insert(ConnectInfo(SocketAddr::from(([127, 0, 0, 1], 50_000))));
        let headers = request.headers_mut();
        headers.entry(header::HOST).or_insert(HeaderValue::from_static("localhost"));
        let cookies = Vec::from_iter(self.cookies().iter().map(|(name, value)| format!("{name}={value}")));
        if !cookies.is_empty() {
            let cookies = cookies.join("; ").parse().expect("a cookie has a control character");
            headers.append(header::COOKIE, cookies);
        }
    }

    fn store_cookie(&self, header: &str) {
        let mut parts = header.split(';').map(str::trim);
        let Some((name, value)) = parts.next().and_then(|pair| pair.split_once('=')) else { return };
        if value.is_empty() || parts.any(|part| part.eq_ignore_ascii_case("max-age=0")) {
            self.remove_cookie(name);
        } else {
            self.set_cookie(name, value);
        }
    }

    fn cookies(&self) -> MutexGuard<'_, BTreeMap<String, String>> {
        self.cookies.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
