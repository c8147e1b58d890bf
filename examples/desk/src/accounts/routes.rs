//! The routes of accounts. No response says whether an address has an account.

use std::{net::SocketAddr, time::Duration};

use serde::Deserialize;
use throng::live::{Flash, Layout};
use throng::web::HttpError;
use throng::web::axum::extract::{ConnectInfo, DefaultBodyLimit, Form, Query, State};
use throng::web::axum::http::{StatusCode, header};
use throng::web::axum::response::{IntoResponse, Redirect, Response};
use throng::web::axum::routing::{MethodRouter, get, post};
use throng::web::axum::{Extension, Router, middleware};

use super::mail::{LinkPurpose, SendLink};
use super::{Auth, INVALID_EMAIL, User, pages, parse_email, parse_new_email, password};
use super::{account::DurableAccountClient, token::Token};

/// Where a login leads, unless the user has asked for another page.
pub(super) const HOME: &str = "/";
const FORM_BYTES_MAX: usize = 16 * 1024;

/// The fields of all forms and queries. A missing field is empty.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Fields {
    email: String,
    password: String,
    token: String,
    next: String,
}

pub(super) fn router() -> Router<Auth> {
    Router::new()
        .route("/sign-up", link_route(LinkPurpose::SignUp))
        .route("/forgot-password", link_route(LinkPurpose::Reset))
        .route("/password", get(show_password).post(set_password))
        .route("/log-in", get(show_log_in).post(log_in))
        .route("/log-out", post(log_out))
        .route("/account", get(show_account))
        .route("/socket-token", get(socket_token))
        .route_layer(DefaultBodyLimit::max(FORM_BYTES_MAX))
        .route_layer(middleware::map_response(keep_private))
}

fn link_route(purpose: LinkPurpose) -> MethodRouter<Auth> {
    let show = move |layout: Layout, Query(query): Query<Fields>| async move {
        pages::ask_for_link(layout, purpose, "", &query.next, None)
    };
    get(show).post(send_link).layer(Extension(purpose))
}

async fn send_link(
    State(auth): State<Auth>,
    Extension(purpose): Extension<LinkPurpose>,
    ConnectInfo(client): ConnectInfo<SocketAddr>,
    layout: Layout,
    Form(form): Form<Fields>,
) -> Result<Response, HttpError> {
    auth.attempts.count_for_client(client)?;
    let email = match purpose {
        LinkPurpose::SignUp => parse_new_email(&form.email),
        LinkPurpose::Reset => parse_email(&form.email),
    };
    let Some(email) = email else {
        let error = Some(INVALID_EMAIL);
        let page = pages::ask_for_link(layout, purpose, &form.email, &form.next, error);
        return Ok(refuse(page));
    };
    if let LinkPurpose::SignUp = purpose {
        auth.attempts.count_for_mailbox(&email)?;
    }
    let job = SendLink {
        email,
        purpose,
        site_url: auth.site_url,
        next: local_path(&form.next).unwrap_or_default().to_owned(),
    };
    auth.accounts.jobs.enqueue(job).await?;
    Ok(pages::link_sent(layout, purpose))
}

/// It does not use the link up, because mail scanners open links too.
async fn show_password(
    State(auth): State<Auth>,
    ConnectInfo(client): ConnectInfo<SocketAddr>,
    layout: Layout,
    Query(query): Query<Fields>,
) -> Result<Response, HttpError> {
    auth.attempts.count_for_client(client)?;
    Ok(match valid_link(&auth, &query.token).await? {
        Some(_) => pages::choose_password(layout, &query.token, &query.next, None),
        None => refuse(pages::invalid_link(layout)),
    })
}

async fn set_password(
    State(auth): State<Auth>,
    earlier: Option<User>,
    ConnectInfo(client): ConnectInfo<SocketAddr>,
    layout: Layout,
    Form(form): Form<Fields>,
) -> Result<Response, HttpError> {
    auth.attempts.count_for_client(client)?;
    let Some(link) = valid_link(&auth, &form.token).await? else {
        tracing::warn!(client = %client.ip(), "a password came with an invalid link");
        return Ok(refuse(pages::invalid_link(layout)));
    };
    let email = auth.accounts.email(&link.account).await?;
    if let Err(error) = password::validate(&form.password, &email.unwrap_or_default()) {
        let page = pages::choose_password(layout, &form.token, &form.next, Some(&error));
        return Ok(refuse(page));
    }
    let Some(session) = auth.accounts.set_password(&link, &form.password).await? else {
        return Ok(refuse(pages::invalid_link(layout)));
    };
    tracing::info!(account = link.account, client = %client.ip(), "a password was set");
    end_session(&auth, earlier).await?;
    let next = local_path(&form.next).unwrap_or(HOME);
    let redirect = layout.redirect(next, Flash::info("Your password is set."));
    with_cookie(redirect, auth.session_cookie(&session)?)
}

async fn show_log_in(layout: Layout, Query(query): Query<Fields>) -> Response {
    pages::log_in(layout, "", &query.next, None)
}

async fn log_in(
    State(auth): State<Auth>,
    earlier: Option<User>,
    ConnectInfo(client): ConnectInfo<SocketAddr>,
    layout: Layout,
    Form(form): Form<Fields>,
) -> Result<Response, HttpError> {
    auth.attempts.count_for_client(client)?;
    let Some(email) = parse_email(&form.email) else {
        let page = pages::log_in(layout, &form.email, &form.next, Some(INVALID_EMAIL));
        return Ok(refuse(page));
    };
    if let Err(limit) = auth.attempts.count_for_email(&email) {
        tracing::warn!(client = %client.ip(), "an address has had too many failed logins");
        return Err(limit.into());
    }
    let login = auth.accounts.log_in(&email, &form.password, client.ip());
    let Some(session) = login.await? else {
        let error = Some("The email address or the password is wrong.");
        return Ok(refuse(pages::log_in(layout, &email, &form.next, error)));
    };
    auth.attempts.forgive(&email);
    end_session(&auth, earlier).await?;
    let redirect = Redirect::to(local_path(&form.next).unwrap_or(HOME));
    with_cookie(redirect.into_response(), auth.session_cookie(&session)?)
}

async fn log_out(
    State(auth): State<Auth>,
    user: Option<User>,
    layout: Layout,
) -> Result<Response, HttpError> {
    end_session(&auth, user).await?;
    let redirect = layout.redirect("/log-in", Flash::info("You are logged out."));
    with_cookie(redirect, auth.cookie("", Duration::ZERO))
}

async fn show_account(user: User, layout: Layout) -> Response {
    pages::account(layout, &user.email)
}

async fn socket_token(State(auth): State<Auth>, user: User) -> Result<String, HttpError> {
    auth.socket_token(&user)
}

/// Ends the session of a cookie that is about to be removed or replaced.
async fn end_session(auth: &Auth, user: Option<User>) -> Result<(), HttpError> {
    if let Some(user) = user {
        let account = auth.accounts.account(&user.id);
        account.end_session(user.session.hash()).await?;
    }
    Ok(())
}

async fn valid_link(auth: &Auth, token: &str) -> Result<Option<Token>, HttpError> {
    let Some(link) = Token::parse(token) else {
        return Ok(None);
    };
    let account = auth.accounts.account(&link.account);
    Ok(account.has_link(link.hash()).await?.then_some(link))
}

/// Keeps the pages out of caches, and the token of a link out of `Referer`.
async fn keep_private(response: Response) -> impl IntoResponse {
    let headers = [
        (header::CACHE_CONTROL, "no-store"),
        (header::REFERRER_POLICY, "strict-origin"),
    ];
    (headers, response)
}

/// Browsers read `//host` and `/\host` as other sites, and skip tabs within them.
fn local_path(path: &str) -> Option<&str> {
    let is_local = !path.strip_prefix('/')?.starts_with(['/', '\\']);
    (is_local && path.bytes().all(|byte| byte.is_ascii_graphic())).then_some(path)
}

fn refuse(page: Response) -> Response {
    (StatusCode::UNPROCESSABLE_ENTITY, page).into_response()
}

fn with_cookie(mut response: Response, cookie: String) -> Result<Response, HttpError> {
    let headers = response.headers_mut();
    headers.append(header::SET_COOKIE, cookie.parse()?);
    Ok(response)
}
