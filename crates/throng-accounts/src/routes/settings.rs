//! What a user changes while logged in: the address, the password and the API tokens.

use throng_web::{HttpError, axum::response::Response};

use super::{
    sessions::verify,
    visit::{Answer, Owner, Visit, unprocessable, with_cookie},
};
use crate::{
    AccountError, Mistake, PageForm, Pages, User,
    account::messages::{BeginEmailChange, CheckEmailLink, ListApiTokens},
    auth::CookieSite,
    directory::Verified,
    email, password,
    token::Token,
};

pub(super) async fn show_account(Owner(user): Owner, visit: Visit) -> Response {
    visit.auth.pages.account(visit.layout, &user.email)
}

pub(super) async fn show_email(_: Owner, visit: Visit) -> Response {
    visit.show(Pages::change_email)
}

pub(super) async fn change_email(Owner(user): Owner, visit: Visit) -> Answer {
    let Some(email) = email::parse_new(&visit.fields.email) else {
        return Ok(visit.refuse(Pages::change_email, Mistake::InvalidEmail));
    };
    let Some(Verified { account, password_hash }) = verify_again(&visit, &user).await? else {
        return Ok(visit.refuse(Pages::change_email, Mistake::WrongPassword));
    };
    let auth = &visit.auth;
    auth.limits.count_email_change(&account)?;
    let message = BeginEmailChange { password_hash, email, site_url: auth.site_url.to_string() };
    if !auth.directory.processes.begin_email_change(&account, message).await? {
        return Ok(visit.refuse(Pages::change_email, Mistake::WrongPassword));
    }
    Ok(visit.redirect("/account", "Open the link that we are mailing to your new address."))
}

/// It does not use the link up, because mail scanners open links too.
pub(super) async fn show_confirmation(Owner(user): Owner, mut visit: Visit) -> Answer {
    let Some((_, email)) = own_link(&visit, &user).await? else { return Ok(visit.refuse_link()) };
    visit.fields.email = email;
    Ok(visit.show(Pages::confirm_email))
}

pub(super) async fn confirm_email(Owner(user): Owner, mut visit: Visit) -> Answer {
    let Some((link, email)) = own_link(&visit, &user).await? else { return Ok(visit.refuse_link()) };
    match visit.auth.directory.confirm_email(&link, &email).await {
        Ok(true) => {
            tracing::info!(account = user.id, client = %visit.client.ip(), "an address was changed");
            Ok(visit.redirect("/account", "Your email address is changed."))
        }
        Ok(false) => Ok(visit.refuse_link()),
        Err(AccountError::Taken { .. }) => {
            visit.fields.email = email;
            Ok(visit.refuse(Pages::confirm_email, Mistake::TakenEmail))
        }
        Err(error) => Err(error.into()),
    }
}

pub(super) async fn show_password(Owner(user): Owner, mut visit: Visit) -> Response {
    visit.fields.email = user.email;
    visit.show(Pages::change_password)
}

pub(super) async fn change_password(Owner(user): Owner, mut visit: Visit) -> Answer {
    visit.fields.email = user.email.clone();
    if let Err(mistake) = password::validate(&visit.fields.password, &user.email) {
        return Ok(visit.refuse(Pages::change_password, mistake));
    }
    let session = match verify_again(&visit, &user).await? {
        Some(verified) => visit.auth.directory.change_password(verified, &visit.fields.password).await?,
        None => None,
    };
    let Some(session) = session else {
        return Ok(visit.refuse(Pages::change_password, Mistake::WrongPassword));
    };
    tracing::info!(account = user.id, client = %visit.client.ip(), "a password was changed");
    let redirect = visit.redirect("/account", "Your password is changed.");
    with_cookie(redirect, &visit.auth.session_cookie(&session, CookieSite::Same)?)
}

pub(super) async fn show_tokens(Owner(user): Owner, visit: Visit) -> Answer {
    tokens_page(visit, &user, &PageForm::default()).await
}

/// It answers with the page, because a redirect would have to store the secret.
pub(super) async fn create_token(Owner(user): Owner, visit: Visit) -> Answer {
    let created = match verify_again(&visit, &user).await? {
        Some(verified) => visit.auth.directory.create_api_token(verified, &visit.fields.name).await,
        None => Ok(None),
    };
    let mistake = match created {
        Ok(Some(token)) => {
            return tokens_page(visit, &user, &PageForm { token, ..PageForm::default() }).await;
        }
        Ok(None) => Mistake::WrongPassword,
        Err(AccountError::Invalid(mistake)) => mistake,
        Err(error) => return Err(error.into()),
    };
    let form = PageForm { mistake: Some(mistake), ..PageForm::default() };
    tokens_page(visit, &user, &form).await.map(unprocessable)
}

pub(super) async fn revoke_token(Owner(user): Owner, visit: Visit) -> Answer {
    visit.auth.directory.revoke_api_token(&user.id, &visit.fields.id).await?;
    Ok(visit.redirect("/account/tokens", "The token is revoked."))
}

async fn tokens_page(visit: Visit, user: &User, form: &PageForm) -> Answer {
    let tokens = visit.auth.directory.processes.list_api_tokens(&user.id, ListApiTokens).await?;
    Ok(visit.auth.pages.api_tokens(visit.layout, &tokens, form))
}

/// A stolen session must not be enough to keep the account.
async fn verify_again(visit: &Visit, user: &User) -> Result<Option<Verified>, HttpError> {
    visit.auth.limits.count_for_client(visit.client)?;
    verify(&visit.auth, visit.client, Some(&user.id), &user.email, &visit.fields.current_password).await
}

/// Returns the link, and the address that it confirms.
///
/// It works only in a session of its account. Otherwise the owner of a mailbox could be lured into giving
/// that address to a stranger's account.
async fn own_link(visit: &Visit, user: &User) -> Result<Option<(Token, String)>, HttpError> {
    visit.auth.limits.count_for_client(visit.client)?;
    let Some(link) = visit.link().filter(|link| link.account == user.id) else {
        return Ok(None);
    };
    let message = CheckEmailLink { link: link.hash() };
    let email = visit.auth.directory.processes.check_email_link(&user.id, message).await?;
    Ok(email.map(|email| (link, email)))
}
