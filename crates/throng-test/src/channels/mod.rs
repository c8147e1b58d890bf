//! Test clients for channels, connected in memory.
//!
//! Payloads are JSON. Tests match them against patterns: an object matches if it has at least the pattern's
//! fields; everything else has to be equal.

mod channel;
pub(crate) mod connection;
mod pattern;
mod query;
mod socket;

pub use serde_json::{Value, json};

pub use self::{
    channel::{JoinRefused, TestChannel, TestReply},
    socket::{Refused, TestSocket},
};

/// Waits for an event with a matching payload, and returns the payload. Without a pattern, any payload
/// matches.
///
/// Events that arrive before it stay available. The event may have been pushed or broadcast;
/// [`assert_broadcast!`](crate::assert_broadcast) accepts broadcasts only.
///
/// ```
/// # use serde_json::Value;
/// # use throng_runtime::Exit;
/// # use throng_web::{Channel, Endpoint, JoinError, PubSub, Reply, Socket, SocketRouter};
/// # use throng_test::{TestNode, TestSocket, assert_push, json, refute_push};
/// # struct Room;
/// # #[derive(serde::Deserialize)] struct Said { event: String, payload: Value }
/// # impl Channel for Room {
/// #     type Assigns = (); type Params = Value; type Event = Said;
/// #     async fn join(_: Value, _: &mut Socket<'_, Self>) -> Result<Self, JoinError> { Ok(Room) }
/// #     async fn handle_in(&mut self, said: Said, socket: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
/// #         socket.broadcast(&said.event, said.payload)?;
/// #         Ok(Reply::ack())
/// #     }
/// # }
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let node = TestNode::new();
/// # let pubsub = PubSub::new();
/// # let sockets = SocketRouter::new(async |_| Ok(())).channel::<Room>("room:*");
/// # let endpoint = Endpoint::builder(&node, &pubsub).socket("/socket", sockets).build()?;
/// let client = TestSocket::connect(&endpoint, "/socket", json!({})).await?;
/// let mut room = client.join("room:1", json!({})).await?;
/// room.push("shout", json!({ "body": "hi", "loud": true })).await.assert_ok(json!({}));
/// let payload = assert_push!(room, "shout", { "body": "hi" });
/// assert_eq!(payload["loud"], true);
/// refute_push!(room, "shout");
/// # Ok(()) }
/// ```
///
/// # Panics
///
/// If none arrives within the deadline; the message lists the events that did.
#[macro_export]
macro_rules! assert_push {
    ($channel:expr, $event:expr $(,)?) => {
        $channel.expect_push($event, $crate::json!({})).await
    };
    ($channel:expr, $event:expr, $($payload:tt)+) => {
        $channel.expect_push($event, $crate::json!($($payload)+)).await
    };
}

/// Checks that no matching event has arrived so far.
///
/// It does not wait. To be sure that the event would have arrived, first wait for something that follows it,
/// such as a reply.
///
/// # Panics
///
/// If one has arrived.
#[macro_export]
macro_rules! refute_push {
    ($channel:expr, $event:expr $(,)?) => {
        $channel.refute_push($event, $crate::json!({})).await
    };
    ($channel:expr, $event:expr, $($payload:tt)+) => {
        $channel.refute_push($event, $crate::json!($($payload)+)).await
    };
}

/// As [`assert_push!`](crate::assert_push), for broadcasts only.
///
/// # Panics
///
/// If none arrives within the deadline; the message lists the events that did.
#[macro_export]
macro_rules! assert_broadcast {
    ($channel:expr, $event:expr $(,)?) => {
        $channel.expect_broadcast($event, $crate::json!({})).await
    };
    ($channel:expr, $event:expr, $($payload:tt)+) => {
        $channel.expect_broadcast($event, $crate::json!($($payload)+)).await
    };
}
