//! Access control: the dashboard's key or password, or the application's own login.
//!
//! ```text
//!   with a password     ─► has the request the password?                                else 401
//!   without a password  ─► is it unforwarded, and its host a loopback name or address?  else 403
//!                          has it the key?                                              else 403
//!   WebSocket           ─► has it a token, which only admitted pages get?               else 403
//! ```
//!
//! The key is in the [URL](crate::Dashboard::url) that the program prints. A browser that opens it gets the
//! key as a cookie and is redirected to the page without it. The key keeps out other users of the machine,
//! and clients of a proxy that does not add a forwarding header. Checking the host name prevents DNS
//! rebinding, by which a page of another site could read the dashboard.
//!
//! Cookies ignore ports, so the browser sends the key to every server on the same host name: another user's
//! server on `localhost` can read it if the browser opens that server.

mod request;

use std::{
    io::{IsTerminal, Write, stderr},
    net::SocketAddr,
    sync::Arc,
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use subtle::ConstantTimeEq;
use throng_runtime::__private::LogLimit;
use throng_web::{
    CheckOrigin, Term, TokenGate, Tokens, Validity,
    axum::{
        extract::{ConnectInfo, OriginalUri, Request, State},
        http::{HeaderMap, HeaderValue, Method, StatusCode, header},
        middleware::Next,
        response::{IntoResponse, Response},
    },
    secure_headers,
};

use crate::{base_path::BasePath, page::Page, views};

/// The path below which the next segment is the key.
pub(crate) const KEY_PATH: &str = "/key";
const SALT: &str = "throng-dashboard";
/// Validity of a page's token. The page renews it.
const VALIDITY: Duration = Duration::from_secs(600);

/// The credential that admits a request.
#[derive(Clone, Debug)]
pub(crate) enum Rule {
    /// The key, and only from this machine.
    Key(Arc<str>),
    /// The password, with any user name.
    Password(Arc<str>),
    /// None: the application's own login has admitted the request.
    Login,
    /// The routes are mounted without a password or a declared login, so they admit no request.
    Closed,
}

pub(crate) struct Access {
    rule: Rule,
    tokens: Arc<Tokens>,
    /// Limits the warnings of wrong keys and passwords.
    warnings: Mutex<LogLimit>,
    /// Limits how often the URL is printed.
    printed_urls: Mutex<LogLimit>,
}

/// Why a request was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    /// A proxy forwarded it, so its client is unknown.
    Forwarded,
    /// Its host is not a loopback name or address.
    ForeignHost,
    NoKey,
    WrongKey,
    NoPassword,
    WrongPassword,
    NoLogin,
}

impl Access {
    pub(crate) fn new(rule: Rule, tokens: Arc<Tokens>) -> Access {
        Access { rule, tokens, warnings: Mutex::default(), printed_urls: Mutex::default() }
    }

    /// Whether a key admits requests.
    pub(crate) fn has_key(&self) -> bool {
        matches!(self.rule, Rule::Key(_))
    }

    /// The URL that opens the dashboard in a browser.
    pub(crate) fn url(&self, addr: SocketAddr) -> String {
        match &self.rule {
            Rule::Key(key) => format!("http://{addr}{KEY_PATH}/{key}"),
            Rule::Password(_) | Rule::Login | Rule::Closed => format!("http://{addr}"),
        }
    }

    /// Checks a request; `key` is the one in its URL.
    fn check(&self, request: &HeaderMap, key: Option<&str>) -> Result<(), Refusal> {
        match &self.rule {
            Rule::Login => Ok(()),
            Rule::Closed => Err(Refusal::NoLogin),
            Rule::Password(password) => match request.get(header::AUTHORIZATION) {
                None => Err(Refusal::NoPassword),
                Some(given) if request::has_password(given, password) => Ok(()),
                Some(_) => Err(Refusal::WrongPassword),
            },
            Rule::Key(_) if request::is_forwarded(request) => Err(Refusal::Forwarded),
            Rule::Key(_) if !request::is_for_loopback(request) => Err(Refusal::ForeignHost),
            Rule::Key(known) => {
                let given = [key.map(str::as_bytes), request::cookie(request)];
                let mut given = given.into_iter().flatten().peekable();
                if given.peek().is_none() {
                    return Err(Refusal::NoKey);
                }
                let is_known = given.any(|key| key.ct_eq(known.as_bytes()).into());
                is_known.then_some(()).ok_or(Refusal::WrongKey)
            }
        }
    }

    /// The cookie with the key.
    fn cookie(&self, request: &HeaderMap) -> HeaderValue {
        let key = if let Rule::Key(key) = &self.rule { Some(&**key) } else { None };
        request::set_cookie(request, key)
    }

    /// The response to a refused request.
    fn refuse(&self, refusal: Refusal, request: &Request) -> Response {
        if matches!(refusal, Refusal::WrongKey | Refusal::WrongPassword) {
            self.log(refusal, request);
        }
        let headers = request.headers();
        let is_printed = matches!(refusal, Refusal::NoKey | Refusal::WrongKey) && self.print_url(headers);
        let page = views::refused(refusal, is_printed, &BasePath::of_request(request));
        match refusal {
            Refusal::NoPassword | Refusal::WrongPassword => {
                let ask = [(header::WWW_AUTHENTICATE, "Basic realm=\"Throng\", charset=\"UTF-8\"")];
                secure_headers((StatusCode::UNAUTHORIZED, ask, page))
            }
            // The browser forgets the key of an earlier run.
            Refusal::WrongKey => {
                let forget = [(header::SET_COOKIE, request::set_cookie(headers, None))];
                secure_headers((StatusCode::FORBIDDEN, forget, page))
            }
            Refusal::Forwarded | Refusal::ForeignHost | Refusal::NoKey | Refusal::NoLogin => {
                secure_headers((StatusCode::FORBIDDEN, page))
            }
        }
    }

    /// Logs a wrong key or password. The line leaves out what was given, which may be close to the right one.
    fn log(&self, refusal: Refusal, request: &Request) {
        let Some(left_out) = self.warnings.lock().admit(Instant::now()) else { return };
        let what = if refusal == Refusal::WrongKey { "key" } else { "password" };
        let peer = request.extensions().get::<ConnectInfo<SocketAddr>>();
        let peer = peer.map_or_else(|| "unknown".to_owned(), |peer| peer.0.ip().to_string());
        // Clients can forge this header, so it stands beside the peer and does not replace it.
        let forwarded_for =
            request.headers().get("x-forwarded-for").map(|value| value.as_bytes().escape_ascii());
        let forwarded_for =
            forwarded_for.map(|addresses| addresses.take(100).map(char::from).collect::<String>());
        let left_out = (left_out > 0).then_some(left_out);
        tracing::warn!(peer, forwarded_for, left_out, "the dashboard refused a request with a wrong {what}");
    }

    /// Prints the URL with the key if standard error is a terminal, as the program may have printed the
    /// address without it.
    ///
    /// The log never gets the key, because more people read it.
    fn print_url(&self, request: &HeaderMap) -> bool {
        let Some(host) = request::authority(request).filter(|_| stderr().is_terminal()) else { return false };
        let Rule::Key(key) = &self.rule else { return false };
        if self.printed_urls.lock().admit(Instant::now()).is_some() {
            let _ = writeln!(stderr(), "The dashboard is at http://{host}{KEY_PATH}/{key}");
        }
        true
    }

    /// The origins whose sockets may connect. With a login or a password any origin may, as the token admits
    /// them.
    pub(crate) fn check_origin(&self) -> CheckOrigin {
        match self.rule {
            Rule::Key(_) => CheckOrigin::Function(Arc::new(|origin| {
                request::is_loopback(request::host_name(&origin.host))
            })),
            Rule::Password(_) | Rule::Login | Rule::Closed => CheckOrigin::Any,
        }
    }

    /// Admits sockets that have a token.
    pub(crate) fn gate(&self) -> TokenGate {
        TokenGate::new(self.tokens.clone(), SALT)
    }

    /// A token for a page's socket.
    pub(crate) fn token(&self) -> Response {
        match self.tokens.sign_for(SALT, Term::from("page"), Validity::lasting(VALIDITY)) {
            // Without these headers, another site could load the token as a script and read it.
            Ok(token) => secure_headers(([(header::CACHE_CONTROL, "no-store")], token)),
            Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
        }
    }
}

/// Middleware that admits requests by cookie, password or login.
pub(crate) async fn admit(State(access): State<Arc<Access>>, request: Request, next: Next) -> Response {
    match access.check(request.headers(), None) {
        Ok(()) => next.run(request).await,
        Err(refusal) => access.refuse(refusal, &request),
    }
}

/// Middleware that admits requests with the key in their URL.
///
/// A browser gets the key as a cookie and is redirected, so that the key is not in its address bar and
/// bookmarks. Other programs, such as curl, get the response at once.
pub(crate) async fn admit_by_address(
    State(access): State<Arc<Access>>,
    OriginalUri(whole): OriginalUri,
    mut request: Request,
    next: Next,
) -> Response {
    let key = whole.path().strip_prefix(KEY_PATH).and_then(|rest| rest.split('/').nth(1)).unwrap_or_default();
    // Links and the redirect leave the key out.
    let root = BasePath::of_path(whole.path(), whole.path());
    request.extensions_mut().insert(root.clone());
    if let Err(refusal) = access.check(request.headers(), Some(key)) {
        return access.refuse(refusal, &request);
    }
    if request.headers().contains_key(header::UPGRADE) {
        // The endpoint logs the path of a socket that it does not find, and the key is in this one.
        return (StatusCode::BAD_REQUEST, "A socket opens at /live, with a token from /token.\n")
            .into_response();
    }
    let cookie = [(header::SET_COOKIE, access.cookie(request.headers()))];
    if request.method() == Method::GET && request::accepts_html(request.headers()) {
        let page = request.uri().path_and_query().and_then(|address| Page::parse(address.as_str()));
        let address = format!("{}{}", root.0, page.unwrap_or(Page::Overview));
        let address = HeaderValue::try_from(address).unwrap_or(HeaderValue::from_static("/"));
        let redirect =
            [(header::LOCATION, address), (header::CACHE_CONTROL, HeaderValue::from_static("no-store"))];
        return secure_headers((StatusCode::SEE_OTHER, cookie, redirect));
    }
    (cookie, next.run(request).await).into_response()
}
