//! `room:*`: a channel with an event for every feature of channels, so that clients can test them.

mod broadcasts;
mod replies;

use std::time::Duration;

use serde::Deserialize;
use serde_json::{Value, json};
use throng::{prelude::*, web::Payload};

use crate::{client::Client, event::IncomingEvent};

/// A client's channel.
#[derive(Debug)]
pub(crate) struct RoomChannel {
    /// Whether it broadcasts when the client joins and leaves.
    announces: bool,
    /// Number of `count` events so far.
    counted: u64,
}

impl Channel for RoomChannel {
    type Assigns = Client;
    /// Any JSON value or bytes; missing parameters have defaults.
    type Params = Payload;
    type Event = IncomingEvent;

    const INTERCEPTS: &'static [&'static str] = &["intercepted", "hidden"];

    async fn join(params: Payload, socket: &mut Socket<'_, Self>) -> Result<Self, JoinError> {
        if socket.topic() == "room:private" {
            return Err(JoinError::unauthorized());
        }
        let params: Value = params.parse().unwrap_or_default();
        if let Some(delay) = params["delay_ms"].as_u64() {
            tokio::time::sleep(Duration::from_millis(delay)).await;
        }
        if params["crash"] == true {
            panic!("the join was told to crash");
        }
        if is_truthy(&params["echo_join"]) {
            socket.reply_to_join(json!({ "echo": params }))?;
        }
        Ok(RoomChannel { announces: params["announce"] == true, counted: 0 })
    }

    async fn joined(&mut self, socket: &mut Socket<'_, Self>) -> Result<(), Exit> {
        if self.announces {
            socket.broadcast("user_entered", json!({ "user": socket.assigns().user_id() }))?;
            socket.push("joined", json!({ "status": "connected" }))?;
        }
        Ok(())
    }

    async fn handle_in(
        &mut self,
        event: IncomingEvent,
        socket: &mut Socket<'_, Self>,
    ) -> Result<Reply, Exit> {
        match &*event.name {
            "new_msg" | "hidden" => broadcasts::to_all(&event, socket),
            "shout" => broadcasts::to_others(&event, socket),
            "bin_bcast" | "intercepted" => broadcasts::without_reply(&event, socket),
            "bulk_bcast" => broadcasts::several(&event, socket),
            "bcast_topic" => broadcasts::on_topic(&event, socket),
            "disconnect_user" => broadcasts::disconnect(&event, socket),
            "echo" => Ok(Reply::ok(event.payload)),
            "echo_error" => Ok(Reply::error(event.payload)),
            "custom_status" => Ok(Reply::status("maybe", event.payload)),
            "status_only" => replies::status_only(&event),
            "bin_reply" => replies::append_bytes(&event),
            "bin_push" => replies::push_back(&event, socket),
            "ping" => Ok(Reply::ack()),
            "noreply" => Ok(Reply::none()),
            "push_me" => replies::push(&event, socket),
            "seq" => replies::push_many(&event, socket),
            "count" => Ok(self.count()),
            "sleep" => replies::sleep(&event).await,
            "async_reply" => replies::later(&event, socket),
            "whoami" => replies::whoami(socket),
            "issue_token" => replies::issue_token(&event, socket),
            "crash" => panic!("the channel was told to crash"),
            "stop_normal" => Err(Exit::Normal),
            "stop_reply" => Ok(Reply::ok(json!({ "bye": true })).then_stop(Exit::Shutdown)),
            "stop_abnormal" => Err(Exit::other("the channel was told to stop")),
            _ => Err(event.unknown_event()),
        }
    }

    /// Adds the client's name to `intercepted`, and drops `hidden` (§6.3).
    async fn handle_out(&mut self, broadcast: &Broadcast, socket: &mut Socket<'_, Self>) -> Result<(), Exit> {
        if broadcast.event() == "intercepted" {
            let mut payload: Value = broadcast.payload().parse()?;
            payload["for"] = socket.assigns().user_id().clone();
            socket.push("intercepted", payload)?;
        }
        Ok(())
    }

    async fn terminate(&mut self, _: &Exit, socket: &mut Socket<'_, Self>) {
        if self.announces {
            // The channel ends even if the broadcast fails.
            let _ = socket.broadcast_from("user_left", json!({ "user": socket.assigns().user_id() }));
        }
    }
}

impl RoomChannel {
    fn count(&mut self) -> Reply {
        self.counted += 1;
        Reply::ok(json!({ "n": self.counted }))
    }
}

/// A number of messages.
#[derive(Debug, Deserialize)]
struct Count {
    n: u64,
}

/// Truthiness as in Elixir: everything except `nil` and `false`.
fn is_truthy(value: &Value) -> bool {
    !matches!(value, Value::Null | Value::Bool(false))
}
