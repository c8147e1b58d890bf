//! The session as a JSON resource, for a front end of the application's own (AC21).

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use throng_api::{
    Created, Input, Json, Methods, Operation, Validate, get,
    schemars::{self, JsonSchema},
};
use throng_web::{
    HttpError,
    axum::{
        Extension,
        extract::{ConnectInfo, DefaultBodyLimit},
        http::{HeaderMap, StatusCode, header},
        middleware,
        response::NoContent,
    },
};

use super::{FORM_BYTES_MAX, keep_private, sessions::start_session, visit::end_session};
use crate::{
    Auth, User,
    auth::{CookieSite, HTTPS_COOKIE, refuse_forged},
    email,
};

#[derive(Deserialize, JsonSchema)]
struct Login {
    email: String,
    password: String,
    /// Asks for a token to send as `Authorization: Bearer`, instead of a cookie.
    #[serde(default)]
    bearer: bool,
}

impl Validate for Login {}

#[derive(Serialize, JsonSchema)]
struct Session {
    /// The id of the account.
    account: String,
    email: String,
    /// Only a login that has asked for it gets it.
    #[serde(skip_serializing_if = "Option::is_none")]
    token: Option<String>,
}

/// The handlers of `/api/session`. They have to be within [`Auth::wrap`].
pub fn methods<S: Clone + Send + Sync + 'static>() -> Methods<S> {
    get(read).post(log_in).delete(log_out).with(|router| {
        let layers = (middleware::map_response(keep_private), middleware::from_fn(refuse_forged));
        router.route_layer((layers, DefaultBodyLimit::max(FORM_BYTES_MAX)))
    })
}

async fn read(user: User) -> Json<Session> {
    Json(Session { account: user.id, email: user.email, token: None })
}

async fn log_in(
    Extension(auth): Extension<Auth>,
    ConnectInfo(client): ConnectInfo<SocketAddr>,
    earlier: Option<User>,
    request: HeaderMap,
    Json(login): Json<Login>,
) -> Result<(HeaderMap, Created<Session>), HttpError> {
    let session = start_session(&auth, client, &login.email, &login.password).await?;
    let session = session.map_err(|mistake| HttpError::invalid(mistake.to_string()).code("wrong_login"))?;
    let email = email::parse(&login.email).expect("the login has parsed this address");
    let mut body = Session { account: session.account.clone(), email, token: None };
    if login.bearer {
        body.token = Some(auth.session_bearer_token(&session)?);
        return Ok((HeaderMap::new(), Created(body)));
    }
    end_session(&auth, earlier).await?;
    Ok((set_cookie(&auth.session_cookie(&session, site_of(&request))?)?, Created(body)))
}

async fn log_out(
    Extension(auth): Extension<Auth>,
    user: Option<User>,
    request: HeaderMap,
) -> Result<(HeaderMap, NoContent), HttpError> {
    if user.as_ref().is_some_and(|user| !user.has_session()) {
        let message = "an API token has no session; revoke it at /account/tokens";
        return Err(HttpError::new(StatusCode::FORBIDDEN, message));
    }
    end_session(&auth, user).await?;
    Ok((set_cookie(&auth.expired_cookie(site_of(&request)))?, NoContent))
}

/// A request of another site gets this far only if its origin is trusted.
fn site_of(request: &HeaderMap) -> CookieSite {
    match request.get("sec-fetch-site") {
        Some(site) if site == "cross-site" => CookieSite::Other,
        _ => CookieSite::Same,
    }
}

fn set_cookie(cookie: &str) -> Result<HeaderMap, HttpError> {
    Ok(HeaderMap::from_iter([(header::SET_COOKIE, cookie.parse()?)]))
}

impl Input for User {
    fn describe(operation: &mut Operation) {
        operation.cookie_login(HTTPS_COOKIE);
        operation.bearer_login();
    }
}
