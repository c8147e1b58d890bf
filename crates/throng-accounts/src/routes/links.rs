//! Sign-up and the reset of a password, which both mail a link.

use throng_web::{HttpError, axum::response::Response};

use super::visit::{Answer, Visit, end_session, with_cookie};
use crate::{
    AccountError, Mistake, Pages, User,
    account::messages::{Email, HasLink},
    auth::CookieSite,
    email,
    jobs::LinkPurpose,
    password,
    redirect::{HOME, local_path},
    token::Token,
};

pub(super) async fn show_sign_up(visit: Visit) -> Response {
    visit.show(Pages::sign_up)
}

pub(super) async fn sign_up(visit: Visit) -> Answer {
    visit.auth.limits.count_for_client(visit.client)?;
    match visit.auth.sign_up(&visit.fields.email, &visit.fields.next).await {
        Ok(()) => Ok(visit.auth.pages.sign_up_sent(visit.layout)),
        Err(AccountError::Invalid(mistake)) => Ok(visit.refuse(Pages::sign_up, mistake)),
        Err(error) => Err(error.into()),
    }
}

pub(super) async fn show_forgot_password(visit: Visit) -> Response {
    visit.show(Pages::forgot_password)
}

pub(super) async fn forgot_password(visit: Visit) -> Answer {
    visit.auth.limits.count_for_client(visit.client)?;
    let Some(email) = email::parse(&visit.fields.email) else {
        return Ok(visit.refuse(Pages::forgot_password, Mistake::InvalidEmail));
    };
    visit.auth.send_link(email, LinkPurpose::Reset, &visit.fields.next).await?;
    Ok(visit.auth.pages.reset_sent(visit.layout))
}

/// It does not use the link up, because mail scanners open links too.
pub(super) async fn show_password(mut visit: Visit) -> Answer {
    let Some((_, email)) = valid_link(&visit).await? else { return Ok(visit.refuse_link()) };
    visit.fields.email = email;
    Ok(visit.show(Pages::choose_password))
}

pub(super) async fn set_password(earlier: Option<User>, mut visit: Visit) -> Answer {
    let client = visit.client.ip();
    let Some((link, email)) = valid_link(&visit).await? else {
        tracing::warn!(%client, "a password came with an invalid link");
        return Ok(visit.refuse_link());
    };
    if let Err(mistake) = password::validate(&visit.fields.password, &email) {
        visit.fields.email = email;
        return Ok(visit.refuse(Pages::choose_password, mistake));
    }
    let auth = &visit.auth;
    let Some(session) = auth.directory.set_password(&link, &visit.fields.password).await? else {
        return Ok(visit.refuse_link());
    };
    tracing::info!(account = link.account, %client, "a password was set");
    // The failures were guesses of the earlier password.
    auth.limits.forgive(&email);
    end_session(auth, earlier).await?;
    let redirect = visit.redirect(local_path(&visit.fields.next).unwrap_or(HOME), "Your password is set.");
    with_cookie(redirect, &auth.session_cookie(&session, CookieSite::Same)?)
}

/// Returns the link, and the address of its account.
async fn valid_link(visit: &Visit) -> Result<Option<(Token, String)>, HttpError> {
    visit.auth.limits.count_for_client(visit.client)?;
    let Some(link) = visit.link() else { return Ok(None) };
    let processes = &visit.auth.directory.processes;
    if !processes.has_link(&link.account, HasLink { link: link.hash() }).await? {
        return Ok(None);
    }
    let email = processes.email(&link.account, Email).await?;
    Ok(email.map(|email| (link, email)))
}
