//! Shared parts of the tests: a server, and clients that do not use its crates.

pub(crate) mod binary;
mod client;
mod poller;
mod server;

use serde_json::{Value, json};

pub(crate) use throng_test_support::{
    http::{Request, Response as HttpResponse},
    soon,
    websocket::Raw,
};

pub(crate) use self::{
    binary::Binary,
    client::{Client, End, Frame},
    poller::Poller,
    server::Server,
};

/// The payload of a reply with status `ok`.
pub(crate) fn ok(response: Value) -> Value {
    json!({ "status": "ok", "response": response })
}

/// The payload of a reply with status `error`.
pub(crate) fn error(response: Value) -> Value {
    json!({ "status": "error", "response": response })
}

/// The payload of a refusal that says why.
pub(crate) fn refused(reason: &str) -> Value {
    error(json!({ "reason": reason }))
}
