//! The HTTP routes of long-polling: polls, posts and new sessions.

use std::sync::Arc;

use axum::{
    Router,
    body::Body,
    extract::{RawPathParams, Request},
    http::{Method, StatusCode, header, request::Parts},
    response::Response,
    routing::any,
};

use super::{
    LongPoll, post,
    request_token::take_token,
    response,
    response::{Messages, Status},
    session::{BinaryFormat, PollResult, PollSession},
    session_token::SessionTokens,
    sessions::Sessions,
    transport::LongPollTransport,
};
use crate::{
    EndpointError,
    connection::Transport as _,
    endpoint::{ConnectError, ConnectRequest, MountedSocket, QuietFlag},
    telemetry,
};

/// The connect parameter that selects the format of binary messages.
const BINARY: &str = "binary";

/// Handles the long-poll requests of one mount.
struct LongPollHandler {
    mounted: Arc<MountedSocket>,
    options: LongPoll,
    tokens: SessionTokens,
    sessions: Arc<Sessions>,
}

/// The long-poll route of one mount.
///
/// # Errors
///
/// When the system returns no random bytes for the secret of session tokens.
pub(crate) fn routes(
    path: &str,
    options: LongPoll,
    mounted: Arc<MountedSocket>,
) -> Result<Router, EndpointError> {
    let tokens = SessionTokens::generate(options.token_max_age)
        .map_err(|error| EndpointError::Random(error.to_string()))?;
    let long_poll = Arc::new(LongPollHandler { mounted, options, tokens, sessions: Arc::default() });
    let handler = move |path_params: RawPathParams, request: Request| {
        let long_poll = long_poll.clone();
        async move { long_poll.handle(request, &path_params).await }
    };
    Ok(Router::new().route(path, any(handler)))
}

impl LongPollHandler {
    async fn handle(&self, request: Request, path_params: &RawPathParams) -> Response {
        QuietFlag::set(&request);
        let (mut parts, body) = request.into_parts();
        if !ConnectRequest::is_origin_allowed(&parts, &self.mounted) {
            return response::status(Status::Forbidden);
        }
        let token = take_token(&mut parts);
        match parts.method {
            Method::GET => self.poll(&parts, path_params, token).await,
            Method::POST => response::status(self.post(&parts, body, token).await),
            Method::OPTIONS => response::preflight(&parts.headers),
            _ => response::bad_request(),
        }
    }

    /// Waits for messages of a session. Opens a new one if there is none, or if it ends meanwhile.
    async fn poll(&self, parts: &Parts, path_params: &RawPathParams, token: Option<String>) -> Response {
        let had_session = token.is_some();
        if let Some(token) = token
            && let Some(session) = self.find(&token)
        {
            // Only phoenix.js before 1.8 sends a content type with polls.
            if session.must_reconnect(parts.headers.contains_key(header::CONTENT_TYPE)) {
                return response::status(Status::Error);
            }
            match session.poll(self.options.window).await {
                PollResult::Messages(messages) => return response::poll(Status::Ok, &token, &messages),
                PollResult::Empty => return response::poll(Status::NoContent, &token, &Messages::none()),
                PollResult::Ended => {}
            }
        }
        match self.open(parts, path_params, had_session).await {
            Ok(token) => response::poll(Status::Gone, &token, &Messages::none()),
            Err(ConnectError { refusal, reason }) => {
                telemetry::refused(parts.uri.path(), refusal.status().as_u16(), &reason);
                refused(refusal.status())
            }
        }
    }

    /// Delivers the messages of a request body to their session.
    async fn post(&self, parts: &Parts, body: Body, token: Option<String>) -> Status {
        let Some(session) = token.and_then(|token| self.find(&token)) else { return Status::Gone };
        let content_type = parts.headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
        post::receive(body, content_type, &session, &self.options, &self.mounted.limits).await
    }

    fn find(&self, token: &str) -> Option<Arc<PollSession>> {
        self.sessions.find(self.tokens.verify(token)?)
    }

    /// Opens a session and returns its token. `is_replacement` tells whether the client had a session before.
    async fn open(
        &self,
        parts: &Parts,
        path_params: &RawPathParams,
        is_replacement: bool,
    ) -> Result<String, ConnectError> {
        let request = ConnectRequest::check(parts, path_params, LongPollTransport::NAME, &self.mounted)?;
        let binary = match request.params().text(BINARY) {
            Some("base64") => BinaryFormat::Text,
            Some("object") => BinaryFormat::Object,
            _ if self.options.binary_objects => BinaryFormat::Object,
            _ => BinaryFormat::Dropped,
        };
        let accepted = request.connect().await?;
        let (session, deliveries) = PollSession::new(accepted.outbox().clone(), binary, is_replacement);
        let entry = self.sessions.add(session);
        let token = self.tokens.sign(entry.key);
        let transport = LongPollTransport::new(entry, deliveries, self.options.session_timeout());
        self.mounted.shared.node.spawn(|ctx| accepted.run(transport, &ctx));
        Ok(token)
    }
}

/// The response to a refused client.
///
/// The client reads the body. Load balancers read the HTTP status, which is 503 if the endpoint is full or
/// shutting down.
fn refused(status: StatusCode) -> Response {
    if !status.is_server_error() {
        return response::status(Status::Forbidden);
    }
    let mut response = response::status(Status::Error);
    if status == StatusCode::SERVICE_UNAVAILABLE {
        *response.status_mut() = status;
    }
    response
}
