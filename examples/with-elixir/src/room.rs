//! The channel of the chat. It knows nothing of Elixir: the bridge shares its broadcasts.

use serde::Deserialize;
use serde_json::{Value, json};
use throng::prelude::*;

pub(crate) struct Room;

#[derive(Deserialize)]
#[serde(tag = "event", content = "payload", rename_all = "snake_case")]
pub(crate) enum RoomEvent {
    Say { text: String },
}

impl Channel for Room {
    type Assigns = ();
    type Params = Value;
    type Event = RoomEvent;

    async fn join(_: Value, _: &mut Socket<'_, Self>) -> Result<Self, JoinError> {
        Ok(Room)
    }

    async fn handle_in(
        &mut self,
        RoomEvent::Say { text }: RoomEvent,
        socket: &mut Socket<'_, Self>,
    ) -> Result<Reply, Exit> {
        socket.broadcast("said", json!({ "from": "browser", "text": text }))?;
        Ok(Reply::ack())
    }
}
