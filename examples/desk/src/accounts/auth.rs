//! Finds the user of a request or a socket.

use std::{fmt, sync::Arc, time::Duration};

use throng::live::SocketId;
use throng::web::axum::extract::{FromRequestParts, OptionalFromRequestParts, OriginalUri};
use throng::web::axum::http::{Method, StatusCode, header, request::Parts};
use throng::web::axum::response::{IntoResponse, Redirect, Response};
use throng::web::axum::{Extension, Router, middleware};
use throng::web::{ConnectInfo, Cookies, HttpError, MaxAge, Refusal, Tokens, refuse_cross_origin};

use super::account::{self, DurableAccountClient, SESSION_LIFETIME};
use super::{Accounts, attempts::Attempts, routes, token::Token};

const COOKIE_SALT: &str = "session cookie";
const SOCKET_SALT: &str = "session socket";
const SOCKET_TOKEN_LIFETIME: Duration = Duration::from_secs(60);

/// The accounts, as the web application uses them.
#[derive(Clone)]
pub struct Auth {
    pub(super) accounts: Accounts,
    pub(super) attempts: Arc<Attempts>,
    /// Links begin with it. They never use the header `Host`, which the client chooses.
    pub(super) site_url: String,
    tokens: Arc<Tokens>,
}

impl Auth {
    /// `site_url` is the address that users open, such as `https://shop.example`.
    pub fn new(accounts: Accounts, tokens: Arc<Tokens>, site_url: &str) -> Auth {
        Auth {
            accounts,
            attempts: Arc::new(Attempts::new()),
            site_url: site_url.trim_end_matches('/').to_owned(),
            tokens,
        }
    }

    /// Adds the pages of accounts, refuses forged requests, and lets the routes take a [`User`].
    pub fn wrap(&self, routes: Router) -> Router {
        routes
            .merge(routes::router().with_state(self.clone()))
            .layer(Extension(self.clone()))
            .layer(middleware::from_fn(refuse_cross_origin))
    }

    /// The connect function of a socket whose `authToken` comes from `/socket-token`.
    pub async fn connect(self, info: ConnectInfo) -> Result<User, Refusal> {
        let token = info.auth_token.ok_or(Refusal::FORBIDDEN)?;
        match self.user(SOCKET_SALT, &token, SOCKET_TOKEN_LIFETIME).await {
            Ok(user) => user.ok_or(Refusal::FORBIDDEN),
            Err(error) => Err(Refusal::new(error.status(), error.to_string())),
        }
    }

    pub(super) fn socket_token(&self, user: &User) -> Result<String, HttpError> {
        Ok(self.tokens.encrypt(SOCKET_SALT, user.session.text())?)
    }

    pub(super) fn session_cookie(&self, session: &Token) -> Result<String, HttpError> {
        let value = self.tokens.encrypt(COOKIE_SALT, session.text())?;
        Ok(self.cookie(&value, SESSION_LIFETIME))
    }

    /// A value for `Set-Cookie`.
    pub(super) fn cookie(&self, value: &str, lifetime: Duration) -> String {
        let name = self.cookie_name();
        let seconds = lifetime.as_secs();
        let secure = if self.is_https() { "; Secure" } else { "" };
        format!("{name}={value}; Max-Age={seconds}; Path=/; HttpOnly; SameSite=Lax{secure}")
    }

    /// With the prefix, browsers let no subdomain set the cookie.
    fn cookie_name(&self) -> &'static str {
        if self.is_https() {
            "__Host-session"
        } else {
            "session"
        }
    }

    fn is_https(&self) -> bool {
        self.site_url.starts_with("https:")
    }

    async fn user(
        &self,
        salt: &str,
        encrypted: &str,
        max_age: Duration,
    ) -> Result<Option<User>, HttpError> {
        let text = self.tokens.decrypt(salt, encrypted, MaxAge::from(max_age));
        let Some(session) = text.ok().and_then(|text| Token::parse(text.as_str()?)) else {
            return Ok(None);
        };
        let id = session.account.clone();
        let account = self.accounts.account(&id);
        let email = account.check_session(session.hash()).await?;
        Ok(email.map(|email| User { id, email, session }))
    }
}

/// A user who is logged in: an extractor for handlers and live views.
#[derive(Clone)]
pub struct User {
    pub id: String,
    pub email: String,
    pub(super) session: Token,
}

impl User {
    /// A logout closes the sockets that have this id.
    pub fn socket_id(&self) -> String {
        account::socket_id(&self.id)
    }

    async fn of_request(parts: &mut Parts) -> Result<Option<User>, HttpError> {
        let Some(auth) = parts.extensions.get::<Auth>() else {
            return Err(HttpError::boxed(
                "a route outside of `Auth::wrap` takes a `User`",
            ));
        };
        let Some(cookie) = Cookies::new(&parts.headers).get(auth.cookie_name()) else {
            return Ok(None);
        };
        let user = auth.user(COOKIE_SALT, cookie, SESSION_LIFETIME).await?;
        if let Some(user) = &user {
            // It binds a live view to its user.
            parts.extensions.insert(SocketId::new(user.socket_id()));
            // The layout finds it in `page.request`.
            parts.extensions.insert(user.clone());
        }
        Ok(user)
    }
}

impl<S: Sync> FromRequestParts<S> for User {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<User, Response> {
        match User::of_request(parts).await {
            Ok(Some(user)) => Ok(user),
            Ok(None) => Err(ask_for_login(parts)),
            Err(error) => Err(error.into_response()),
        }
    }
}

impl<S: Sync> OptionalFromRequestParts<S> for User {
    type Rejection = HttpError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Option<User>, HttpError> {
        User::of_request(parts).await
    }
}

/// Keeps the address and the session out of logs.
impl fmt::Debug for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("User").field(&self.id).finish()
    }
}

/// Sends a browser to the login, and then back to its page. Other clients get 401.
fn ask_for_login(parts: &Parts) -> Response {
    let accept = parts.headers.get(header::ACCEPT);
    if !accept.is_some_and(|types| types.as_bytes().starts_with(b"text/html")) {
        return (StatusCode::UNAUTHORIZED, "log in first, at /log-in").into_response();
    }
    let uri = parts.extensions.get::<OriginalUri>();
    let next = match uri.and_then(|uri| uri.path_and_query()) {
        Some(path) if parts.method == Method::GET => path.as_str(),
        _ => routes::HOME,
    };
    Redirect::to(&with_next("/log-in", next)).into_response()
}

/// Adds the page that follows the login to a URL.
pub(super) fn with_next(url: &str, next: &str) -> String {
    if next.is_empty() {
        return url.to_owned();
    }
    let separator = if url.contains('?') { '&' } else { '?' };
    let next = String::from_iter(next.bytes().map(percent_encode));
    format!("{url}{separator}next={next}")
}

fn percent_encode(byte: u8) -> String {
    if byte.is_ascii_alphanumeric() || b"/-_.".contains(&byte) {
        char::from(byte).to_string()
    } else {
        format!("%{byte:02X}")
    }
}
