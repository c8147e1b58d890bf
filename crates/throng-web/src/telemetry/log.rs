//! Log lines of the crate, written through `tracing`.

use throng_runtime::{__private::warn_limited, Exit, StartError};

use crate::{
    overload::OVERLOADED,
    protocol::{DecodeError, Payload, PayloadError},
};

pub(super) const TARGET: &str = "throng::web";

// Text that may come from a client is recorded as a string, never by its `Display`. Subscribers escape
// strings, and write a `Display` as it is: a line end in it could forge a log line, and control codes would
// reach the operator's terminal.

pub(crate) fn connected(path: &str, id: Option<&str>) {
    tracing::info!(target: TARGET, path, id, "socket connected");
}

pub(crate) fn refused(path: &str, status: u16, why: &str) {
    if status == 500 {
        tracing::error!(target: TARGET, path, status, why, "socket refused");
    } else {
        tracing::info!(target: TARGET, path, status, why, "socket refused");
    }
}

pub(crate) fn origin_refused(path: &str, origin: &str) {
    let hint = "to allow this origin, add it to the setting `web.origins`, or to `check_origin`; behind a \
                proxy that terminates TLS, call `behind_tls()` on the endpoint builder";
    tracing::warn!(target: TARGET, path, origin, hint, "origin refused");
}

pub(crate) fn no_longpoll(path: &str) {
    let hint = "enable it with `SocketRouter::longpoll`; for phoenix.js in Node.js, set \
                `transport: WebSocket`";
    tracing::warn!(target: TARGET, path, hint, "request refused: long-polling is not enabled on this socket");
}

pub(crate) fn no_socket(path: &str, sockets: &str) {
    let hint = "connect to one of the paths in `sockets`; if a proxy adds or strips a path prefix, mount \
                the socket at the path that this server receives";
    tracing::warn!(target: TARGET, path, sockets, hint, "there is no socket at this path");
}

pub(crate) fn no_subject(salt: &str) {
    let hint = "set `TokenGate::subject` to identify a token's user; only `revoke_all_before` revokes \
                tokens without a subject";
    tracing::warn!(
        target: TARGET,
        salt,
        hint,
        "accepted a token without a subject; cannot check it against subjects revoked after it was signed"
    );
}

pub(crate) fn connection_closed(id: Option<&str>, why: &str) {
    tracing::info!(target: TARGET, id, why, "socket closed");
}

pub(crate) fn malformed_message(id: Option<&str>, error: &DecodeError) {
    // The parser's message may quote the client's text, so only the position is logged.
    match error {
        DecodeError::Malformed(error) => {
            let (line, column, kind) = (error.line(), error.column(), error.classify());
            tracing::warn!(
                target: TARGET,
                id,
                line,
                column,
                ?kind,
                "malformed message from the client; closing the connection"
            );
        }
        error => tracing::warn!(
            target: TARGET,
            id,
            error = error.to_string(),
            "invalid message from the client; closing the connection"
        ),
    }
}

pub(crate) fn broadcast_skipped(topic: &str, error: &PayloadError) {
    tracing::warn!(
        target: TARGET,
        topic,
        error = error.to_string(),
        "broadcast skipped for clients whose protocol version cannot encode it"
    );
}

pub(crate) fn unmatched_topic(topic: &str) {
    tracing::debug!(target: TARGET, topic, "unmatched topic");
}

pub(crate) fn channel_joined(topic: &str, id: Option<&str>) {
    tracing::info!(target: TARGET, topic, id, "channel joined");
}

pub(crate) fn channel_recovered(topic: &str, messages: usize, gap: bool) {
    tracing::debug!(target: TARGET, topic, messages, gap, "channel recovered");
}

pub(crate) fn no_history(topic: &str) {
    let hint = "record the topic with `History::builder().topics(…)`, and pass the history to \
                `PubSub::with_history`";
    tracing::warn!(
        target: TARGET,
        topic,
        hint,
        "channel sets `RECOVERS`, but its topic has no history; clients cannot recover missed messages"
    );
}

/// The response has the reason. The detail is for the log alone.
pub(crate) fn join_refused(topic: &str, id: Option<&str>, response: &Payload, detail: Option<&str>) {
    let reason = reason(response);
    if reason.as_deref() == Some(OVERLOADED) {
        tracing::debug!(target: TARGET, topic, id, reason, "join refused");
    } else {
        tracing::info!(target: TARGET, topic, id, reason, detail, "join refused");
    }
}

pub(crate) fn channel_overloaded(channel: &str, reason: &dyn std::fmt::Display) {
    warn_limited(channel, "the work of a channel was refused", reason);
}

/// Whether [`event_refused`] is logged.
pub(crate) fn logs_refused_events() -> bool {
    tracing::enabled!(target: TARGET, tracing::Level::DEBUG)
}

pub(crate) fn event_refused(topic: &str, id: Option<&str>, event: &str, reason: &str, detail: Option<&str>) {
    tracing::debug!(target: TARGET, topic, id, event, reason, detail, "event refused");
}

pub(crate) fn channel_ended(topic: &str, reason: &Exit) {
    if reason.is_clean() {
        tracing::debug!(target: TARGET, topic, reason = reason.to_string(), "channel ended");
    } else {
        tracing::warn!(target: TARGET, topic, reason = reason.to_string(), "channel crashed");
    }
}

/// `None` if the start panicked.
pub(crate) fn channel_not_started(error: Option<&StartError>) {
    let why = error.map_or("the channel's route panicked".to_owned(), StartError::to_string);
    tracing::error!(target: TARGET, why, "cannot start the channel; the join failed");
}

pub(crate) fn listening(addr: std::net::SocketAddr) {
    tracing::info!(target: TARGET, %addr, "listening");
}

pub(crate) fn draining(connections: usize) {
    tracing::info!(target: TARGET, connections, "draining");
}

pub(crate) fn drained(left: usize) {
    tracing::info!(target: TARGET, left, "drained");
}

pub(crate) fn accept_failed(error: &std::io::Error) {
    tracing::warn!(target: TARGET, %error, "failed to accept a connection; retrying");
}

pub(crate) fn peer_refused(peer: std::net::IpAddr) {
    tracing::debug!(
        target: TARGET,
        %peer,
        "connection refused: the peer has reached `Limits::connections_per_peer_max`"
    );
}

pub(crate) fn descriptors_limited(granted: u64) {
    static LOGGED: std::sync::Once = std::sync::Once::new();
    LOGGED.call_once(|| tracing::info!(target: TARGET, granted, "the system limits open files and connections (`ulimit -Hn`)"));
}

pub(crate) fn descriptors_few(granted: u64, wanted: u64) {
    let hint = "raise the hard limit of open files (`ulimit -Hn`, systemd's `LimitNOFILE`), or lower \
                `Limits::sockets_max` and `Limits::connections_max`";
    tracing::warn!(
        target: TARGET,
        granted,
        wanted,
        hint,
        "the file descriptor limit is below the connection limit"
    );
}

/// The `reason` of an error response.
fn reason(response: &Payload) -> Option<String> {
    #[derive(serde::Deserialize)]
    struct ErrorResponse {
        reason: String,
    }
    response.parse().ok().map(|ErrorResponse { reason }| reason)
}
