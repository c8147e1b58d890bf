//! One task for each client, which speaks the part of Phoenix's channel protocol that the chat uses.

use std::sync::Arc;

use axum::{
    extract::{
        State, WebSocketUpgrade,
        ws::{Message, Utf8Bytes, WebSocket},
    },
    response::Response,
};
use futures_util::{
    SinkExt, StreamExt,
    stream::{SplitSink, SplitStream},
};
use serde::{Deserialize, Serialize};
use serde_json::{json, value::RawValue};
use tokio::sync::mpsc::{self, Receiver};

use crate::{
    Chat,
    room::{Membership, Outbox, encode},
};

/// The library clears its buffer before each read, and the default has 128 KiB.
const READ_BUFFER_BYTES: usize = 1_024;
const FRAME_BYTES_MAX: usize = 64 << 10;
const OUTBOX_FRAMES_MAX: usize = 1_024;
const NAME_CHARS_MAX: usize = 24;
const TEXT_CHARS_MAX: usize = 500;

/// The reference of the join, that of the push, the topic, the event and the payload.
#[derive(Deserialize)]
struct Push<'a>(#[serde(borrow)] &'a RawValue, &'a RawValue, &'a str, &'a str, &'a RawValue);

#[derive(Deserialize)]
struct Join {
    name: String,
}

#[derive(Deserialize)]
struct Say {
    id: u64,
    text: String,
}

#[derive(Serialize)]
struct Reply<T> {
    status: &'static str,
    response: T,
}

struct Client<'a> {
    chat: &'a Chat,
    outbox: Outbox,
    memberships: Vec<Membership<'a>>,
}

pub(crate) async fn upgrade(State(chat): State<Arc<Chat>>, upgrade: WebSocketUpgrade) -> Response {
    let upgrade = upgrade.read_buffer_size(READ_BUFFER_BYTES).max_message_size(FRAME_BYTES_MAX);
    upgrade.on_upgrade(async move |socket| {
        let (sink, stream) = socket.split();
        let (outbox, frames) = mpsc::channel(OUTBOX_FRAMES_MAX);
        let client = Client { chat: &chat, outbox, memberships: Vec::new() };
        tokio::select! {
            biased;
            () = client.read(stream) => {}
            _ = write(sink, frames) => {}
        }
    })
}

/// The frames that wait share one write.
async fn write(
    mut sink: SplitSink<WebSocket, Message>,
    mut frames: Receiver<Utf8Bytes>,
) -> Result<(), axum::Error> {
    while let Some(frame) = frames.recv().await {
        sink.feed(Message::Text(frame)).await?;
        if frames.is_empty() {
            sink.flush().await?;
        }
    }
    Ok(())
}

impl Client<'_> {
    async fn read(mut self, mut stream: SplitStream<WebSocket>) {
        while let Some(Ok(message)) = stream.next().await {
            let Message::Text(text) = message else { continue };
            let Ok(push) = serde_json::from_str(&text) else { return };
            if let Err(reason) = self.handle(&push).await {
                self.reply(&push, "error", json!({ "reason": reason }));
            }
        }
    }

    async fn handle(&mut self, push: &Push<'_>) -> Result<(), &'static str> {
        let Push(_, _, topic, event, _) = *push;
        match event {
            "say" => return self.say(push).await,
            "phx_join" => return self.join(push),
            "phx_leave" => self.leave(topic),
            "heartbeat" => {}
            _ => return Err("unknown event"),
        }
        self.reply(push, "ok", json!({}));
        Ok(())
    }

    fn join(&mut self, push: &Push<'_>) -> Result<(), &'static str> {
        let Push(_, _, topic, _, payload) = *push;
        let room = topic.strip_prefix("room:").and_then(|name| self.chat.rooms.get(name));
        let room = room.ok_or("there is no such room")?;
        let Join { name } = serde_json::from_str(payload.get()).map_err(|_| "invalid parameters")?;
        let name = trimmed(&name, NAME_CHARS_MAX)?;
        self.leave(topic);
        self.reply(push, "ok", json!({}));
        self.memberships.push(room.join(name, &self.outbox));
        Ok(())
    }

    fn leave(&mut self, topic: &str) {
        self.memberships.retain(|membership| membership.room.topic != topic);
    }

    async fn say(&self, push: &Push<'_>) -> Result<(), &'static str> {
        let Push(_, _, topic, _, payload) = *push;
        let membership = self.memberships.iter().find(|membership| membership.room.topic == topic);
        let membership = membership.ok_or("unmatched topic")?;
        let Say { id, text } = serde_json::from_str(payload.get()).map_err(|_| "invalid payload")?;
        let text = trimmed(&text, TEXT_CHARS_MAX)?;
        let added =
            self.chat.database.add(membership.room.id, id.cast_signed(), &membership.name, text).await;
        let message = added.map_err(|_| "the room is unavailable; try again")?;
        membership.broadcast("said", &message);
        self.reply(push, "ok", message);
        Ok(())
    }

    fn reply(&self, push: &Push<'_>, status: &'static str, response: impl Serialize) {
        let Push(join, reference, topic, ..) = *push;
        drop(self.outbox.try_send(encode(&(
            join,
            reference,
            topic,
            "phx_reply",
            Reply { status, response },
        ))));
    }
}

fn trimmed(text: &str, chars_max: usize) -> Result<&str, &'static str> {
    let text = text.trim();
    if (1..=chars_max).contains(&text.chars().count()) { Ok(text) } else { Err("invalid length") }
}
