//! `lobby`: a minimal channel with an exact topic.

use serde::de::IgnoredAny;
use serde_json::json;
use throng::prelude::*;

use crate::{client::Client, event::IncomingEvent};

#[derive(Debug)]
pub(crate) struct Lobby;

impl Channel for Lobby {
    type Assigns = Client;
    type Params = IgnoredAny;
    type Event = IncomingEvent;

    async fn join(_: IgnoredAny, socket: &mut Socket<'_, Self>) -> Result<Lobby, JoinError> {
        socket.reply_to_join(json!({ "exact": true }))?;
        Ok(Lobby)
    }

    async fn handle_in(&mut self, event: IncomingEvent, _: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        Err(event.unknown_event())
    }
}
