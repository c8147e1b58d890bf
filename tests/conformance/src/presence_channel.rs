//! `presence:*`: a channel that tracks its clients' presence.

use serde::Deserialize;
use serde_json::{Value, json};
use throng::{
    prelude::*,
    pubsub::{TrackError, UpdateError},
    web::SocketTrackError,
};

use crate::{client::Client, event::IncomingEvent};

/// A client's channel.
#[derive(Debug)]
pub(crate) struct PresenceChannel {
    /// The client's default presence key.
    key: String,
    /// The metadata to track after the join; `None` if the client does not want to be tracked.
    initial_meta: Option<Value>,
}

/// The key and the metadata of a presence.
#[derive(Debug, Deserialize)]
struct PresenceRequest {
    key: Option<String>,
    #[serde(default = "nothing")]
    meta: Value,
}

impl Channel for PresenceChannel {
    type Assigns = Client;
    type Params = Value;
    type Event = IncomingEvent;

    async fn join(params: Value, socket: &mut Socket<'_, Self>) -> Result<Self, JoinError> {
        let key = as_key(&params["key"]).or_else(|| as_key(socket.assigns().user_id()));
        let meta = Some(&params["meta"]).filter(|meta| !meta.is_null()).cloned().unwrap_or_else(nothing);
        let initial_meta = (params["track"] != false).then_some(meta);
        Ok(PresenceChannel { key: key.unwrap_or_else(|| "anon".to_owned()), initial_meta })
    }

    async fn joined(&mut self, socket: &mut Socket<'_, Self>) -> Result<(), Exit> {
        let presence = &socket.assigns().services.presence;
        if let Some(meta) = self.initial_meta.take() {
            socket.track(presence, &*self.key, meta)?;
        }
        socket.push_presence_state(presence)?;
        Ok(())
    }

    async fn handle_in(
        &mut self,
        event: IncomingEvent,
        socket: &mut Socket<'_, Self>,
    ) -> Result<Reply, Exit> {
        match &*event.name {
            "track" => self.track(event.read()?, socket),
            "update" => self.update(event.read()?, socket),
            "untrack" => Ok(self.untrack(event.read()?, socket)),
            "list" => Ok(Reply::ok(socket.assigns().services.presence.fetch_list(socket.topic()).await?)),
            "get" => self.look_up(event.read()?, socket).await,
            "crash" => panic!("the channel was told to crash"),
            _ => Err(event.unknown_event()),
        }
    }
}

impl PresenceChannel {
    fn track(&self, request: PresenceRequest, socket: &Socket<'_, Self>) -> Result<Reply, Exit> {
        let key = request.key.as_ref().unwrap_or(&self.key);
        match socket.track(&socket.assigns().services.presence, &**key, request.meta) {
            Ok(phx_ref) => Ok(Reply::ok(json!({ "phx_ref": phx_ref }))),
            Err(SocketTrackError::Refused(TrackError::AlreadyTracked)) => {
                Ok(Reply::refused("already_tracked"))
            }
            Err(error) => Err(error.into()),
        }
    }

    fn update(&self, request: PresenceRequest, socket: &Socket<'_, Self>) -> Result<Reply, Exit> {
        let key = request.key.as_ref().unwrap_or(&self.key);
        match socket.update_presence(&socket.assigns().services.presence, &**key, request.meta) {
            Ok(phx_ref) => Ok(Reply::ok(json!({ "phx_ref": phx_ref }))),
            Err(UpdateError::NoPresence) => Ok(Reply::refused("nopresence")),
            Err(error) => Err(error.into()),
        }
    }

    async fn look_up(&self, request: PresenceRequest, socket: &Socket<'_, Self>) -> Result<Reply, Exit> {
        let key = request.key.as_ref().unwrap_or(&self.key);
        let found = socket.assigns().services.presence.fetch_by_key(socket.topic(), key).await?;
        Ok(Reply::ok(json!({ "presence": found.get(key) })))
    }

    fn untrack(&self, request: PresenceRequest, socket: &Socket<'_, Self>) -> Reply {
        let key = request.key.as_ref().unwrap_or(&self.key);
        socket.untrack(&socket.assigns().services.presence, &**key);
        Reply::ack()
    }
}

/// Converts a value to a presence key, which is always a string.
fn as_key(value: &Value) -> Option<String> {
    match value {
        Value::Null => None,
        Value::String(text) => Some(text.clone()),
        other => Some(other.to_string()),
    }
}

fn nothing() -> Value {
    json!({})
}
