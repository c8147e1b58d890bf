//! The accounts, and the routes by which the harness gets and revokes their API tokens.

use serde::{Deserialize, Serialize};
use throng::{
    accounts::User,
    app::App,
    live::client,
    web::{
        HttpError,
        axum::{
            extract::{Path, State},
            routing::{delete, post},
        },
    },
};

use crate::{
    Services,
    blank::{Blank, layout},
};

pub(crate) type Accounts = throng::accounts::Accounts<Profile>;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Profile {}

impl throng::accounts::Profile for Profile {}

pub(crate) fn add(app: App<Services>) -> App<Services> {
    app.pages(client!(), layout)
        .accounts::<Profile>(Blank, Blank)
        .route("/users/{email}", post(add_user))
        .route("/tokens", delete(revoke_tokens))
}

/// Returns the API token of the new user.
async fn add_user(services: State<Services>, Path(email): Path<String>) -> Result<String, HttpError> {
    let id = services.accounts.create(&email, "correct-horse-battery").await?;
    let token = services.accounts.create_api_token(&id, "benchmark").await?;
    token.ok_or_else(|| HttpError::not_found("There is no such account."))
}

async fn revoke_tokens(user: User, services: State<Services>) -> Result<(), HttpError> {
    for token in services.accounts.api_tokens(&user.id).await? {
        services.accounts.revoke_api_token(&user.id, &token.id).await?;
    }
    Ok(())
}
