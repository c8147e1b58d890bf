//! Events that cause broadcasts.

use serde::Deserialize;
use serde_json::json;
use throng::prelude::*;

use super::{Count, RoomChannel};
use crate::{
    client::socket_id,
    event::{BroadcastRequest, IncomingEvent},
};

type Outcome = Result<Reply, Exit>;

/// Broadcasts the event to all clients in the room, including the sender.
pub(super) fn to_all(event: &IncomingEvent, socket: &Socket<'_, RoomChannel>) -> Outcome {
    socket.broadcast(&event.name, &event.payload)?;
    Ok(Reply::ack())
}

/// Broadcasts the event to all channels except this one.
pub(super) fn to_others(event: &IncomingEvent, socket: &Socket<'_, RoomChannel>) -> Outcome {
    socket.broadcast_from(&event.name, &event.payload)?;
    Ok(Reply::ack())
}

/// Broadcasts the event without a reply.
pub(super) fn without_reply(event: &IncomingEvent, socket: &Socket<'_, RoomChannel>) -> Outcome {
    socket.broadcast(&event.name, &event.payload)?;
    Ok(Reply::none())
}

/// Sends several broadcasts in a row.
pub(super) fn several(event: &IncomingEvent, socket: &Socket<'_, RoomChannel>) -> Outcome {
    let Count { n } = event.read()?;
    for i in 1..=n {
        socket.broadcast("bulk", json!({ "i": i }))?;
    }
    Ok(Reply::ok(json!({ "n": n })))
}

/// Broadcasts on any topic.
pub(super) fn on_topic(event: &IncomingEvent, socket: &Socket<'_, RoomChannel>) -> Outcome {
    let BroadcastRequest { topic, event, payload } = event.read()?;
    socket.pubsub().broadcast(topic, event, payload)?;
    Ok(Reply::ack())
}

/// Disconnects all connections of a user (§7.4).
pub(super) fn disconnect(event: &IncomingEvent, socket: &Socket<'_, RoomChannel>) -> Outcome {
    #[derive(Deserialize)]
    struct User {
        user_id: String,
    }
    let User { user_id } = event.read()?;
    socket.pubsub().broadcast(socket_id(&user_id), "disconnect", json!({}))?;
    Ok(Reply::ack())
}
