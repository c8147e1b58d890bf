//! `User`: the extractor of a user who is logged in.

use std::fmt;

use throng_durable::records::{Id, Referable};
use throng_web::{
    __private::CrossOriginAllowed,
    HttpError,
    axum::{
        extract::{FromRequestParts, OptionalFromRequestParts, OriginalUri},
        http::{Method, StatusCode, header, request::Parts},
        response::{IntoResponse, Redirect, Response},
    },
};

use crate::{
    Auth, account, api_token,
    auth::own_bearer_token,
    redirect::{HOME, with_next},
    token::Token,
};

/// A user with a session or an API token: an extractor for the handlers and views within [`Auth::wrap`].
///
/// Without either, a browser is sent to `/log-in`, and a program gets 401. `Option<User>` admits guests too.
/// A layout finds the user in `page.request.extensions`, if the handler has taken one.
///
/// ```
/// use throng::accounts::User;
///
/// async fn greet(user: Option<User>) -> String {
///     user.map_or("Hello, guest".into(), |user| format!("Hello, {}", user.email))
/// }
/// ```
#[derive(Clone)]
pub struct User {
    /// The id of the account. It is random, and never changes: keep it in your own data.
    pub id: String,
    /// The confirmed address, in lower case. The user can change it.
    pub email: String,
    pub(crate) credential: Credential,
}

/// What an `Id<Account>` refers to. [`Accounts::erase`](crate::Accounts::erase) follows such references.
#[derive(Debug)]
pub enum Account {}

impl Referable for Account {
    const STORED_AS: &'static str = "accounts";
}

/// What a client presents.
#[derive(Clone)]
pub(crate) enum Credential {
    Session(Token),
    Api(Token),
}

impl User {
    /// The [id](User::id), for a field of a record.
    ///
    /// # Panics
    ///
    /// If the application has replaced the id with a text that is none.
    pub fn account(&self) -> Id<Account> {
        self.id.parse().expect("the id of an account has 32 hexadecimal digits")
    }

    /// Whether the user has logged in with a password, and does not present an API token.
    pub fn has_session(&self) -> bool {
        matches!(self.credential, Credential::Session(_))
    }

    /// The id for the user's sockets, by which a logout closes them.
    pub fn socket_id(&self) -> String {
        account::socket_id(&self.id).as_str().to_owned()
    }

    async fn of_request(parts: &mut Parts) -> Result<Option<User>, HttpError> {
        let Some(auth) = parts.extensions.get::<Auth>() else {
            return Err(HttpError::boxed("a route outside of `Auth::wrap` takes a `User`"));
        };
        // A browser adds the cookie to the request of another site, and no bearer token.
        let is_cross_origin = parts.extensions.get::<CrossOriginAllowed>().is_some();
        let may_be_forged = is_cross_origin && own_bearer_token(&parts.headers).is_none();
        let credential = if may_be_forged { None } else { auth.credential(&parts.headers) };
        let user = auth.user(credential).await?;
        if let Some(user) = &user {
            // It binds a live view to its user.
            parts.extensions.insert(account::socket_id(&user.id));
            parts.extensions.insert(user.clone());
        }
        Ok(user)
    }
}

impl<S: Sync> FromRequestParts<S> for User {
    type Rejection = Response;

    /// # Cancel safety
    ///
    /// A read changes nothing.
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

    /// # Cancel safety
    ///
    /// A read changes nothing.
    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Option<User>, HttpError> {
        User::of_request(parts).await
    }
}

/// Keeps the address and the secret out of logs.
impl fmt::Debug for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("User").field(&self.id).finish()
    }
}

impl Credential {
    pub(crate) fn parse(text: &str) -> Option<Credential> {
        match text.strip_prefix(api_token::PREFIX) {
            Some(token) => Token::parse(token).map(Credential::Api),
            None => Token::parse(text).map(Credential::Session),
        }
    }

    pub(crate) fn text(&self) -> String {
        match self {
            Credential::Session(token) => token.text(),
            Credential::Api(token) => format!("{}{}", api_token::PREFIX, token.text()),
        }
    }
}

/// Sends a browser to the login, and then back to its page. Other clients get 401.
fn ask_for_login(parts: &Parts) -> Response {
    let accept = parts.headers.get(header::ACCEPT);
    if !accept.is_some_and(|types| types.as_bytes().starts_with(b"text/html")) {
        let challenge = [(header::WWW_AUTHENTICATE, "Bearer")];
        return (StatusCode::UNAUTHORIZED, challenge, "log in first, at /log-in").into_response();
    }
    let uri = parts.extensions.get::<OriginalUri>();
    let next = match uri.and_then(|uri| uri.path_and_query()) {
        Some(path) if parts.method == Method::GET => path.as_str(),
        _ => HOME,
    };
    Redirect::to(&with_next("/log-in", next)).into_response()
}
