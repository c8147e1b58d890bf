//! Authenticates connecting clients.

use std::{sync::Arc, time::Duration};

use axum::{
    http::StatusCode,
    response::{IntoResponse, Response},
};
use serde_json::Value;
use throng::{
    prelude::*,
    web::{ConnectInfo, Params, Tokens},
};

use crate::client::{Client, ConnectData, Services};

/// The salt of user tokens.
pub(crate) const USER_SALT: &str = "user socket";
/// The reason of a refusal by the simulated rate limit.
const RATE_LIMIT: &str = "rate limit";
const DAY: Duration = Duration::from_secs(86_400);

/// Accepts or refuses a client.
///
/// # Errors
///
/// The client asks to be refused, or its token is invalid.
pub(crate) async fn connect(services: Arc<Services>, info: ConnectInfo) -> Result<Client, Refusal> {
    if info.params.text("reject") == Some("true") {
        return Err(Refusal::FORBIDDEN);
    }
    if info.params.text("ratelimit") == Some("true") {
        return Err(Refusal::because(RATE_LIMIT));
    }
    let user_id = user_id(&info.params, &services.tokens)?;
    Ok(Client { connect_data: Arc::new(ConnectData::new(user_id, info)), services })
}

/// The HTTP response to a refused client (§1.6).
pub(crate) fn answer_to_refusal(refusal: &Refusal) -> Response {
    match refusal.reason() {
        Some(RATE_LIMIT) => (StatusCode::TOO_MANY_REQUESTS, "Too many requests").into_response(),
        _ => refusal.clone().into_response(),
    }
}

/// The user id from the token, if there is one, else from the parameters.
fn user_id(params: &Params, tokens: &Tokens) -> Result<Value, Refusal> {
    match params.get("user_token") {
        Some(token) => signed(token.as_str().unwrap_or_default(), tokens).ok_or(Refusal::FORBIDDEN),
        None => Ok(params.get("user_id").or_else(|| params.get("user")).cloned().unwrap_or_default()),
    }
}

fn signed(token: &str, tokens: &Tokens) -> Option<Value> {
    let data = tokens.verify(USER_SALT, token, DAY.into()).ok()?;
    data.as_str().map(Value::from)
}
