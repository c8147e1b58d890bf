//! Events that cause replies and pushes to their sender.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use throng::{
    prelude::*,
    web::{Binary, Payload},
};

use super::{Count, RoomChannel};
use crate::{client::ConnectData, connect::USER_SALT, event::IncomingEvent};

type Outcome = Result<Reply, Exit>;

/// Replies with a status only.
pub(super) fn status_only(event: &IncomingEvent) -> Outcome {
    let asked: Value = event.read()?;
    Ok(if asked["status"] == "error" { Reply::error(json!({})) } else { Reply::ack() })
}

/// Replies with the client's bytes and two more.
pub(super) fn append_bytes(event: &IncomingEvent) -> Outcome {
    let Binary(bytes) = event.read()?;
    let longer = [&bytes[..], &[3, 4]].concat();
    Ok(Reply::ok(Payload::bytes(longer)))
}

/// Pushes the event back.
pub(super) fn push_back(event: &IncomingEvent, socket: &Socket<'_, RoomChannel>) -> Outcome {
    socket.push(&event.name, &event.payload)?;
    Ok(Reply::none())
}

/// Pushes an event that the client chooses, without a reply.
pub(super) fn push(event: &IncomingEvent, socket: &Socket<'_, RoomChannel>) -> Outcome {
    #[derive(Deserialize)]
    struct PushRequest {
        event: String,
        payload: Payload,
    }
    let PushRequest { event, payload } = event.read()?;
    socket.push(&event, payload)?;
    Ok(Reply::none())
}

/// Pushes several events, and then replies.
pub(super) fn push_many(event: &IncomingEvent, socket: &Socket<'_, RoomChannel>) -> Outcome {
    let Count { n } = event.read()?;
    for i in 1..=n {
        socket.push("seq", json!({ "i": i }))?;
    }
    Ok(Reply::ok(json!({ "n": n })))
}

/// Replies after a delay that blocks the channel.
pub(super) async fn sleep(event: &IncomingEvent) -> Outcome {
    #[derive(Deserialize)]
    struct Sleep {
        ms: u64,
    }
    let Sleep { ms } = event.read()?;
    tokio::time::sleep(Duration::from_millis(ms)).await;
    Ok(Reply::ok(json!({ "slept": ms })))
}

/// Replies after a delay that does not block the channel (§5.3).
pub(super) fn later(event: &IncomingEvent, socket: &Socket<'_, RoomChannel>) -> Outcome {
    #[derive(Deserialize)]
    struct Wait {
        #[serde(default)]
        delay_ms: u64,
    }
    let Wait { delay_ms } = event.read()?;
    let answer = event.payload.clone();
    let socket_ref = socket.socket_ref().ok_or_else(|| Exit::other("there is nothing to answer to"))?;
    socket.node().spawn(async move |_| {
        tokio::time::sleep(Duration::from_millis(delay_ms)).await;
        socket_ref.ok(answer).map_err(Exit::from)
    });
    Ok(Reply::none())
}

/// Replies with the server's data about the client.
pub(super) fn whoami(socket: &Socket<'_, RoomChannel>) -> Outcome {
    #[derive(Serialize)]
    struct ClientInfo<'a> {
        #[serde(flatten)]
        connect_data: &'a ConnectData,
        transport: &'a str,
        topic: &'a str,
        join_ref: Value,
    }
    let info = ClientInfo {
        connect_data: &socket.assigns().connect_data,
        transport: socket.transport(),
        topic: socket.topic(),
        join_ref: serde_json::from_str(socket.join_ref().as_json())?,
    };
    Ok(Reply::ok(info))
}

/// Replies with a token for any user, signed at any time.
pub(super) fn issue_token(event: &IncomingEvent, socket: &Socket<'_, RoomChannel>) -> Outcome {
    #[derive(Deserialize)]
    struct TokenRequest {
        user_id: String,
        /// In seconds.
        signed_at: Option<u64>,
    }
    let TokenRequest { user_id, signed_at } = event.read()?;
    let at = match signed_at {
        Some(seconds) => UNIX_EPOCH + Duration::from_secs(seconds),
        None => SystemTime::now(),
    };
    let token = socket.assigns().services.tokens.sign_at(USER_SALT, user_id, at)?;
    Ok(Reply::ok(json!({ "token": token })))
}
