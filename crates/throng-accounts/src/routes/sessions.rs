//! Login and logout.

use std::net::SocketAddr;

use throng_live::{Flash, Layout};
use throng_web::{
    HttpError,
    axum::{
        extract::State,
        response::{IntoResponse, Redirect, Response},
    },
};

use super::visit::{Answer, Owner, Visit, end_session, with_cookie};
use crate::{
    Auth, Mistake, Pages, User,
    auth::CookieSite,
    directory::Verified,
    email,
    redirect::{HOME, local_path},
    token::{self, Token},
};

pub(super) async fn show_log_in(visit: Visit) -> Response {
    visit.show(Pages::log_in)
}

pub(super) async fn log_in(earlier: Option<User>, visit: Visit) -> Answer {
    let auth = &visit.auth;
    let session = match start_session(auth, visit.client, &visit.fields.email, &visit.fields.password).await?
    {
        Ok(session) => session,
        Err(mistake) => return Ok(visit.refuse(Pages::log_in, mistake)),
    };
    end_session(auth, earlier).await?;
    let redirect = Redirect::to(local_path(&visit.fields.next).unwrap_or(HOME));
    with_cookie(redirect.into_response(), &auth.session_cookie(&session, CookieSite::Same)?)
}

pub(super) async fn log_out(State(auth): State<Auth>, user: Option<User>, layout: Layout) -> Answer {
    end_session(&auth, user).await?;
    logged_out(&auth, &layout)
}

pub(super) async fn log_out_everywhere(
    State(auth): State<Auth>,
    Owner(user): Owner,
    layout: Layout,
) -> Answer {
    auth.directory.log_out_everywhere(&user.id).await?;
    logged_out(&auth, &layout)
}

pub(super) async fn socket_token(State(auth): State<Auth>, user: User) -> Result<String, HttpError> {
    auth.socket_token(&user)
}

/// Checks a login within the limits of its client and its address.
pub(super) async fn start_session(
    auth: &Auth,
    client: SocketAddr,
    email: &str,
    password: &str,
) -> Result<Result<Token, Mistake>, HttpError> {
    auth.limits.count_for_client(client)?;
    let Some(email) = email::parse(email) else { return Ok(Err(Mistake::InvalidEmail)) };
    let account = auth.directory.processes.look_up(&email).await?;
    let session = match verify(auth, client, account.as_deref(), &email, password).await? {
        Some(verified) => auth.directory.start_session(verified).await?,
        None => None,
    };
    if session.is_some() {
        tracing::info!(account, client = %client.ip(), "a user logged in");
    }
    Ok(session.ok_or(Mistake::WrongLogin))
}

/// Checks a password within the limit of its address. All guesses of a password pass through here.
pub(super) async fn verify(
    auth: &Auth,
    client: SocketAddr,
    account: Option<&str>,
    email: &str,
    password: &str,
) -> Result<Option<Verified>, HttpError> {
    let Auth { directory, limits, .. } = auth;
    let client = client.ip();
    if let Err(limit) = limits.count_for_email(email) {
        tracing::warn!(account, %client, "an address has had too many failed logins");
        return Err(limit.into());
    }
    // An unknown address takes the same steps, with an empty account of its own, so that the time does not
    // reveal it.
    let verified = directory.verify(account.unwrap_or(&token::hash(email)), password).await?;
    match verified {
        Some(_) => limits.forgive(email),
        None => tracing::warn!(account, %client, "a login failed"),
    }
    Ok(verified)
}

fn logged_out(auth: &Auth, layout: &Layout) -> Answer {
    let flash = Flash::info(auth.pages.translate("You are logged out."));
    with_cookie(layout.redirect("/log-in", flash), &auth.expired_cookie(CookieSite::Same))
}
