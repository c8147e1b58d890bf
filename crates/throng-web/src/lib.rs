//! Sockets and channels over WebSocket and long-polling, for the clients of Phoenix.
//!
//! `phoenix.js` and other Phoenix clients connect unmodified. The crate also has health endpoints, graceful
//! shutdown, and signed tokens that are compatible with Phoenix.
//!
//! A [`SocketRouter`] decides which clients may connect, and which channel serves which topic. A [`Channel`]
//! is the server's side of one topic for one client: a process that joins, handles events, pushes and
//! replies. An [`Endpoint`] mounts socket routers at paths and enforces limits. It runs under a supervisor,
//! or within an [axum router](#in-an-axum-router).
//!
//! ```text
//!   browser ══ WebSocket ══ connection ──┬── channel room:1 ──┐
//!                            (process)   └── channel room:2 ──┤ (a process each)
//!   browser ══ WebSocket ══ connection ───── channel room:1 ──┤
//!                                ▲                            ▼ broadcast
//!                                └──────── fastlane ────── PubSub ◄──► other processes, other nodes
//! ```
//!
//! # Example: a chat room
//!
//! ```
//! use serde::Deserialize;
//! use serde_json::json;
//! # use throng_runtime::{Exit, Node};
//! # use throng_web::{Channel, Endpoint, JoinError, PubSub, Refusal, Reply, Socket, SocketRouter};
//!
//! /// One member of a room.
//! struct Room;
//!
//! /// The events that a member may send: `push("shout", {body: "…"})`.
//! #[derive(Deserialize)]
//! #[serde(tag = "event", content = "payload", rename_all = "snake_case")]
//! enum RoomIn {
//!     Shout { body: String },
//!     Ping,
//! }
//!
//! impl Channel for Room {
//!     type Assigns = String; // the result of the connect function: a name
//!     type Params = ();      // the payload of the join
//!     type Event = RoomIn;   // other events are answered with an error
//!
//!     async fn join(_: (), socket: &mut Socket<'_, Self>) -> Result<Room, JoinError> {
//!         match socket.topic() {
//!             "room:secret" => Err(JoinError::unauthorized()),
//!             _ => Ok(Room),
//!         }
//!     }
//!
//!     async fn handle_in(&mut self, event: RoomIn, socket: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
//!         match event {
//!             RoomIn::Shout { body } if body.len() > 500 => Ok(Reply::refused("too long")),
//!             RoomIn::Shout { body } => {
//!                 socket.broadcast("shout", json!({ "by": socket.assigns(), "body": body }))?;
//!                 Ok(Reply::ack())
//!             }
//!             RoomIn::Ping => Ok(Reply::ok("pong")),
//!         }
//!     }
//! }
//!
//! # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let sockets = SocketRouter::new(async |info| {
//!     // Trust a signed token (see `Tokens`) rather than a bare name.
//!     info.params.text("name").map(str::to_owned).ok_or(Refusal::FORBIDDEN)
//! })
//! .channel::<Room>("room:*");
//!
//! let node = Node::new("chat");
//! let pubsub = PubSub::new();
//! let endpoint = Endpoint::builder(&node, &pubsub).socket("/socket", sockets).build()?;
//! // Under a supervisor: `.child(endpoint.listen(addr))`.
//! node.start(endpoint.listen(([127, 0, 0, 1], 0))).await?;
//! println!("ws://{}/socket/websocket", endpoint.local_addr().ok_or("not listening")?);
//! # use futures_util::{SinkExt, StreamExt};
//! # use tokio_tungstenite::{connect_async, tungstenite::Message};
//! # let addr = endpoint.local_addr().ok_or("not listening")?;
//! # assert!(connect_async(format!("ws://{addr}/socket/websocket?vsn=2.0.0")).await.is_err());
//! # let (mut client, _) = connect_async(format!("ws://{addr}/socket/websocket?name=ada&vsn=2.0.0")).await?;
//! # for (sent, expected) in [
//! #     (r#"["1","1","room:1","phx_join",{}]"#, r#"["1","1","room:1","phx_reply",{"status":"ok","response":{}}]"#),
//! #     (r#"["1","2","room:1","ping",{}]"#, r#"["1","2","room:1","phx_reply",{"status":"ok","response":"pong"}]"#),
//! #     (r#"["1","3","room:1","shout",{"body":"hi"}]"#, r#"[null,null,"room:1","shout",{"body":"hi","by":"ada"}]"#),
//! # ] {
//! #     client.send(Message::text(sent)).await?;
//! #     assert_eq!(client.next().await.ok_or("closed")??.to_text()?, expected);
//! # }
//! # Ok(()) }
//! ```
//!
//! In the browser:
//!
//! ```js
//! const socket = new Socket("/socket", { params: { name: "ada" } });
//! socket.connect();
//! const room = socket.channel("room:1");
//! room.on("shout", ({ by, body }) => console.log(`${by}: ${body}`));
//! room.join().receive("ok", () => room.push("shout", { body: "hello" }));
//! ```
//!
//! # In an axum router
//!
//! ```
//! # use std::net::SocketAddr;
//! use axum::{Router, routing::get};
//! # use throng_runtime::Node;
//! # use throng_web::{Endpoint, PubSub, SocketRouter};
//!
//! # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let (node, pubsub) = (Node::new("chat"), PubSub::new());
//! # let sockets = SocketRouter::new(async |_| Ok(()));
//! let endpoint = Endpoint::builder(&node, &pubsub).socket("/socket", sockets).build()?;
//! let app = Router::new().route("/", get(async || "home")).merge(endpoint.router());
//!
//! # let shutdown_signal = async || ();
//! let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
//! axum::serve(listener, app.into_make_service_with_connect_info::<SocketAddr>())
//!     .with_graceful_shutdown(async move {
//!         shutdown_signal().await;
//!         // Refuses new sockets, closes the others in batches, and waits for them.
//!         endpoint.drain().await;
//!     })
//!     .await?;
//! # Ok(()) }
//! ```
//!
//! # Presence
//!
//! The topics are those of the [`PubSub`] that the endpoint is built with. Other processes can use it to
//! broadcast to clients and to subscribe to topics. A [`Presence`] with the same `PubSub` tracks the clients
//! of a topic:
//!
//! ```
//! # use serde_json::json;
//! # use throng_pubsub::Presence;
//! # use throng_runtime::Exit;
//! # use throng_web::{Channel, JoinError, Reply, Socket};
//! # #[derive(Clone)] struct User { name: String, presence: Presence }
//! # struct Room;
//! # impl Channel for Room {
//! #     type Assigns = User; type Params = (); type Event = serde_json::Value;
//! #     async fn join(_: (), _: &mut Socket<'_, Self>) -> Result<Self, JoinError> { Ok(Room) }
//! #     async fn handle_in(&mut self, _: serde_json::Value, _: &mut Socket<'_, Self>) -> Result<Reply, Exit> { Ok(Reply::none()) }
//! // Runs after the join is answered. The presence ends with the channel.
//! async fn joined(&mut self, socket: &mut Socket<'_, Self>) -> Result<(), Exit> {
//!     let User { name, presence } = socket.assigns();
//!     socket.track(presence, name.as_str(), json!({ "typing": false }))?;
//!     socket.push_presence_state(presence)?;
//!     Ok(())
//! }
//! # }
//! ```
//!
//! # Guarantees
//!
//! - Messages of a client are dispatched in the order of their arrival, and each topic handles its messages
//!   in this order. A slow join or event blocks its own topic alone.
//! - A connection may have 128 unhandled events, or a mebibyte of them. Beyond that it is not read until its
//!   channels have caught up, and it is closed if they do not within the idle timeout.
//! - Pushes, broadcasts and replies of one channel arrive in the order in which it sent them.
//! - When a channel crashes, its client is told and rejoins. Its connection and other channels are not
//!   affected.
//! - [`Limits`] bound the size of frames, the number of topics, the rate of messages, the events in flight,
//!   and the bytes that wait for a client that does not read. A client that exceeds a limit gets an error, or
//!   is closed with a [`CloseReason`].
//! - The server never closes a connection with code 1000, after which Phoenix clients do not reconnect.
//!
//! The behaviour differs from that of Phoenix where clients cannot notice: an unknown event is answered with
//! an error and does not crash the channel, a join does not block the connection, and a draining endpoint
//! refuses new sockets before it closes the others.
#![forbid(unsafe_code)]

/// The version of axum whose [`Router`](axum::Router) an endpoint takes and returns, for applications without
/// an axum dependency of their own.
pub use axum;

// The folders of this crate:
//
// channel/           the processes of channels, and what their callbacks see
// connection/        the process of each client: dispatch, outbox, rate limits, session expiry
// endpoint/          mounts, checks before a connection, the listener, drain
// fastlane/          delivers broadcasts to outboxes
// fuzzing/           fuzz targets, and an echo server for conformance suites
// http/              errors, extractors and middleware for an application's routes
// longpoll/          the long-polling transport
// memory_transport/  the transport for clients in the same program
// protocol/          encodes and decodes messages
// recovery/          replays missed messages, and deduplicates pushes
// server_api/        the HTTP API for other servers
// telemetry/         reports the events of connections and channels
// token/             creates and verifies tokens
// websocket/         the WebSocket transport and its codec

mod assets;
mod channel;
mod close;
mod connection;
mod endpoint;
mod fastlane;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub mod fuzzing;
mod http;
mod longpoll;
mod memory_transport;
mod origin;
mod overload;
mod params;
mod protocol;
mod recovery;
mod renamed;
mod server_api;
pub mod telemetry;
mod token;
mod topic_pattern;
mod websocket;

pub use assets::{Asset, JS_CLIENT, secure_headers, serve_assets};
pub use channel::{
    Channel, ChannelHandler, ChannelPid, ClientEvent, ClientLeave, CustomJoin, CustomSocket, FromClient,
    JoinError, PushError, Reply, Socket, SocketRef, SocketTrackError,
};
pub use close::CloseReason;
pub use connection::{OutboundCounts, WhenSlow};
pub use endpoint::{
    ConnectInfo, Cookies, Drain, Endpoint, EndpointBuilder, EndpointError, Limits, ListenError, Listener,
    Mount, Refusal, Revocations, SocketRouter, TokenGate,
};
pub use http::{HttpError, IdempotencyKey, refuse_cross_origin};
pub use longpoll::LongPoll;
pub use memory_transport::{MemorySocket, SocketClosed, SocketFrame};
pub use origin::{CheckOrigin, Origin, OriginPattern, OriginPatternError};
pub use overload::{limit_concurrency, limit_rate};
pub use params::{Params, ParamsError};
pub use protocol::Ref;
#[expect(deprecated, reason = "the former name of `limit_concurrency`")]
pub use renamed::shed_load;
pub use server_api::{ServerApi, WeakKey};
pub use throng_pubsub::{
    Binary, Broadcast, BroadcastError, IntoPayload, Payload, PayloadError, Presence, PubSub,
};
pub use throng_runtime::overload::Quota;
pub use token::{Digest, MaxAge, SignError, Term, TokenData, TokenError, Tokens, Validity, WeakSecret};
pub use topic_pattern::{TopicPattern, TopicPatternError};
pub use websocket::Compress;

/// For Throng's other crates. Not a part of the API.
#[doc(hidden)]
pub mod __private {
    pub use crate::{
        endpoint::{own_paths, wrap_endpoint},
        http::{
            CrossOriginAllowed, FindUser, Inner, Problem, StatusCause, answer_panic, around, is_overload,
            refusal_if_forged,
        },
        overload::OverloadMark,
        protocol::depth::within as is_json_within_depth,
        telemetry::filter::hides_all,
    };
}
