//! What tools need of a running `Durable`: its keys and messages as JSON, and its deliverer.

use std::{sync::Arc, time::Duration};

use serde_json::{Map, Value};
use throng_runtime::{__private::catch, CallError};

use crate::{
    calls::{DurableVia, send_call},
    format::json::{self, Json},
    process::{FromJson, Namespace, Payload, ServerType},
    store::{Rank, Store},
    time::Timestamp,
};

const TIMEOUT_MAX: Duration = Duration::from_secs(86_400);

/// Why a message with JSON arguments was not sent.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SendError {
    /// This node does not run the `Durable` of this name.
    #[error("the Durable {0:?} is not running on this node")]
    NotRunning(String),
    /// The key has another type, or is too long.
    #[error("{0}")]
    InvalidKey(String),
    /// The name fits no message of the server, or several.
    #[error("unknown message {message:?}; expected one of {}", .known.join(", "))]
    UnknownMessage {
        /// The given name.
        message: String,
        /// The names of the server's messages.
        known: Vec<&'static str>,
    },
    /// The arguments do not match the message.
    #[error("invalid arguments for {message}: {cause}")]
    InvalidArguments {
        /// The name of the message.
        message: &'static str,
        /// The error of decoding.
        cause: String,
    },
}

/// Whether the `Durable` of a name runs on the store's node.
pub fn is_running(store: &Store, name: &str) -> bool {
    Namespace::running(store, name).is_some()
}

/// Converts the JSON of a key to the form in which it is stored, with its fields in their order.
///
/// # Errors
///
/// This node does not run the `Durable`, or its keys have another type.
pub fn canonical_key(store: &Store, name: &str, key: &str) -> Result<String, SendError> {
    running(store, name)?.server.key_from_json(key)
}

/// Sends a message to a key now, and returns the future of its reply as JSON.
///
/// `message` is the name of a method, or the whole name of a message. `arguments` has a field for each
/// argument. A cast also has a reply, `null`, which means that its changes are saved. The timeout is at most
/// a day.
///
/// # Errors
///
/// After a [`SendError`], nothing was sent. The future fails as a [`DurableCall`](crate::DurableCall) does.
///
/// # Cancel safety
///
/// Dropping the future stops waiting: the message is still handled within its timeout.
pub fn send(
    store: &Store,
    name: &str,
    key: &str,
    message: &str,
    arguments: &Value,
    timeout: Duration,
) -> Result<impl Future<Output = Result<Value, CallError>> + Send + use<>, SendError> {
    let namespace = running(store, name)?;
    let key: Arc<str> = namespace.server.key_from_json(key)?.into();
    let payload = namespace.server.payload_from_json(message, arguments)?;
    let via = DurableVia::<()>::new(namespace, Ok(key.to_string()));
    let reply =
        Rank::Urgent.run(|| send_call::<_, Json>(&via, Ok((&key, payload, None)), timeout.min(TIMEOUT_MAX)));
    Ok(async move { reply.await.map(|Json(reply)| reply) })
}

/// The time by which the messages of a name are due.
pub(super) fn delivery_time(store: &Store, name: &str) -> Timestamp {
    match Namespace::running(store, name) {
        Some(namespace) => namespace.now(),
        None => Timestamp::now(&store.node().clock()),
    }
}

/// The next scan finds the messages for the keys of other nodes.
pub(super) fn wake_deliverer(store: &Store, name: &str) {
    if let Some(namespace) = Namespace::running(store, name) {
        namespace.deliverer().request_own_scan();
    }
}

impl ServerType {
    fn key_from_json(&self, key: &str) -> Result<String, SendError> {
        let key = catch(|| (self.to_key)(key)).unwrap_or_else(|panic| Err(panic.to_string()));
        key.map_err(SendError::InvalidKey)
    }

    fn payload_from_json(&self, message: &str, arguments: &Value) -> Result<Payload, SendError> {
        let unknown = || SendError::UnknownMessage {
            message: message.to_owned(),
            known: self.from_json.keys().copied().collect(),
        };
        let name = self.whole_name(message).ok_or_else(unknown)?;
        let body = catch(|| encode_arguments(self.from_json[name], arguments))
            .unwrap_or_else(|panic| Err(panic.to_string()))
            .map_err(|cause| SendError::InvalidArguments { message: name, cause })?;
        self.payload(name, body.into()).ok_or_else(unknown)
    }

    fn whole_name(&self, message: &str) -> Option<&'static str> {
        if let Some((&name, _)) = self.from_json.get_key_value(message) {
            return Some(name);
        }
        let suffix = format!(".{message}");
        let mut matching = self.from_json.keys().copied().filter(|name| name.ends_with(&suffix));
        let first = matching.next()?;
        matching.next().is_none().then_some(first)
    }
}

fn running(store: &Store, name: &str) -> Result<Arc<Namespace>, SendError> {
    Namespace::running(store, name).ok_or_else(|| SendError::NotRunning(name.to_owned()))
}

fn encode_arguments(convert: FromJson, arguments: &Value) -> Result<Vec<u8>, String> {
    // A method without arguments needs `null`, and a method with only optional arguments needs `{}`.
    if arguments.is_null() || arguments.as_object().is_some_and(Map::is_empty) {
        return convert(&Value::Null).or_else(|_| convert(&Value::Object(Map::new())));
    }
    let body = convert(arguments)?;
    // serde ignores unknown fields, so a mistyped optional argument would become `None`.
    if let (Value::Object(given), Some(Value::Object(known))) = (arguments, json::decode(&body))
        && let Some(unknown) = given.keys().find(|field| !known.contains_key(*field))
    {
        return Err(format!("unknown field {unknown:?}; expected {:?}", Vec::from_iter(known.keys())));
    }
    Ok(body)
}
