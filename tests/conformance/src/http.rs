//! The HTTP routes.

use std::sync::{Arc, OnceLock};

use axum::{
    Json, Router,
    body::Bytes,
    extract::State,
    http::StatusCode,
    response::{IntoResponse, Response},
    routing::{get, post},
};
use serde_json::{Value, json};
use throng::prelude::*;

use crate::event::BroadcastRequest;

/// The endpoint, for the routes that it serves itself. It is set before the endpoint listens.
type SharedEndpoint = Arc<OnceLock<Endpoint>>;

/// `/demo/health`, `/demo/stats` and `/demo/broadcast`. Other methods get a 404.
pub(crate) fn routes(endpoint: SharedEndpoint) -> Router {
    Router::new()
        .route("/demo/health", get(async || Json(json!({ "ok": true }))))
        .route("/demo/stats", get(stats))
        .route("/demo/broadcast", post(broadcast))
        .method_not_allowed_fallback(async || StatusCode::NOT_FOUND)
        .with_state(endpoint)
}

async fn stats(State(endpoint): State<SharedEndpoint>) -> Json<Value> {
    Json(json!({ "channels": endpoint.get().map_or(0, Endpoint::channel_count) }))
}

async fn broadcast(State(endpoint): State<SharedEndpoint>, body: Bytes) -> Response {
    let Some(endpoint) = endpoint.get() else { return StatusCode::SERVICE_UNAVAILABLE.into_response() };
    let Ok(BroadcastRequest { topic, event, payload }) = serde_json::from_slice(&body) else {
        return StatusCode::BAD_REQUEST.into_response();
    };
    match endpoint.broadcast(&topic, &event, payload) {
        Ok(()) => Json(json!({ "ok": true })).into_response(),
        Err(error) => (StatusCode::UNPROCESSABLE_ENTITY, error.to_string()).into_response(),
    }
}
