//! The telemetry events of sockets, channels and broadcasts, with their measurements.

use std::{borrow::Cow, fmt, time::Duration};

use serde_json::Value;
use throng_runtime::Exit;

use super::{Filter, Redact};
use crate::{OutboundCounts, Params, protocol::Payload};

/// A telemetry event of an endpoint.
///
/// | event | the same in Phoenix |
/// |---|---|
/// | `socket.connected` | `socket_connected`, if the connect function was called |
/// | `socket.refused`, `socket.disconnected` | |
/// | `socket.drain` | `socket_drain` |
/// | `channel.joined`, `channel.handled_in` | `channel_joined`, `channel_handled_in` |
/// | `channel.ended` | |
/// | `broadcast`, `presence.tracked` | |
#[derive(Debug)]
#[non_exhaustive]
pub enum Event<'a> {
    /// The application accepted or refused a client.
    SocketConnected(SocketConnected<'a>),
    /// A client was refused before the application's connect function was called.
    SocketRefused(SocketRefused<'a>),
    /// A connection has ended.
    SocketDisconnected(SocketDisconnected<'a>),
    /// A draining endpoint closed a batch of connections.
    SocketDrain(SocketDrain),
    /// A channel's join was answered.
    ChannelJoined(ChannelJoined<'a>),
    /// A channel handled an event of its client.
    ChannelHandledIn(ChannelHandledIn<'a>),
    /// A joined channel has ended.
    ChannelEnded(ChannelEnded<'a>),
    /// A broadcast was delivered to the subscribers on this node.
    Broadcast(FanOut<'a>),
    /// A channel tracks its client's presence.
    PresenceTracked(PresenceTracked<'a>),
}

impl Event<'_> {
    /// The name of the event, for metrics.
    pub fn name(&self) -> &'static str {
        match self {
            Event::SocketConnected(_) => "socket.connected",
            Event::SocketRefused(_) => "socket.refused",
            Event::SocketDisconnected(_) => "socket.disconnected",
            Event::SocketDrain(_) => "socket.drain",
            Event::ChannelJoined(_) => "channel.joined",
            Event::ChannelHandledIn(_) => "channel.handled_in",
            Event::ChannelEnded(_) => "channel.ended",
            Event::Broadcast(_) => "broadcast",
            Event::PresenceTracked(_) => "presence.tracked",
        }
    }
}

/// See [`Event::SocketConnected`].
#[derive(Debug)]
#[non_exhaustive]
pub struct SocketConnected<'a> {
    /// How long the connect function took.
    pub duration: Duration,
    /// The path of the request.
    pub path: &'a str,
    /// The path at which the socket is mounted, for example `/of/{tenant}/socket`.
    pub mount: &'a str,
    /// `websocket` or `longpoll`.
    pub transport: &'static str,
    /// The protocol version: `1.0.0` or `2.0.0`.
    pub vsn: &'static str,
    /// The socket id, if the client was accepted and has one.
    pub id: Option<&'a str>,
    /// The connect parameters.
    pub params: Parameters<'a>,
    /// The error is the reason for which the client was refused.
    pub result: Result<(), &'a str>,
}

/// See [`Event::SocketRefused`].
#[derive(Debug)]
#[non_exhaustive]
pub struct SocketRefused<'a> {
    /// The path of the request.
    pub path: &'a str,
    /// The status of the response.
    pub status: u16,
    /// The reason.
    pub reason: &'a str,
}

/// See [`Event::SocketDisconnected`].
#[derive(Debug)]
#[non_exhaustive]
pub struct SocketDisconnected<'a> {
    /// How long the connection was open.
    pub duration: Duration,
    /// `websocket` or `longpoll`.
    pub transport: &'static str,
    /// The socket id.
    pub id: Option<&'a str>,
    /// Why the connection ended.
    pub reason: Cow<'static, str>,
    /// The close code, if the server closed the connection.
    pub code: Option<u16>,
    /// Messages that the client sent.
    pub received: Traffic,
    /// Messages that were sent to the client, without the transport's framing.
    pub sent: Traffic,
    /// The maximum number of bytes that waited for the client.
    pub queued_bytes_peak: usize,
    /// Frames that were still queued when the connection ended, and were dropped.
    pub frames_dropped: u64,
    /// Events that were dropped, replaced or merged because the client was slow.
    pub outbound: OutboundCounts,
}

/// The number and size of messages in one direction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Traffic {
    /// The number of messages.
    pub messages: u64,
    /// Their total size.
    pub bytes: u64,
}

impl Traffic {
    pub(crate) fn count(&mut self, bytes: usize) {
        self.messages += 1;
        self.bytes += bytes as u64;
    }
}

/// See [`Event::SocketDrain`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct SocketDrain {
    /// The number of connections in this batch.
    pub count: usize,
    /// The number of connections in all batches.
    pub total: usize,
    /// The index of this batch, starting with 1.
    pub index: usize,
    /// The number of batches.
    pub rounds: usize,
    /// The time between two batches.
    pub interval: Duration,
}

/// See [`Event::ChannelJoined`].
#[derive(Debug)]
#[non_exhaustive]
pub struct ChannelJoined<'a> {
    /// The time until the join was answered, including the start of the channel's process.
    pub duration: Duration,
    /// The topic.
    pub topic: &'a str,
    /// The socket id.
    pub id: Option<&'a str>,
    /// The payload of the join.
    pub params: Parameters<'a>,
    /// The result.
    pub result: JoinResult<'a>,
}

/// The result of a join.
#[derive(Clone, Copy, Debug)]
pub enum JoinResult<'a> {
    /// The join was accepted.
    Ok,
    /// The join was refused.
    Refused,
    /// The channel ended before it answered the join.
    Crashed(&'a Exit),
}

/// See [`Event::ChannelHandledIn`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ChannelHandledIn<'a> {
    /// How long the channel took.
    pub duration: Duration,
    /// The topic.
    pub topic: &'a str,
    /// The name of the event. Clients may send any text, so do not use it as the label of a metric.
    pub event: &'a str,
    /// The socket id.
    pub id: Option<&'a str>,
}

/// See [`Event::ChannelEnded`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ChannelEnded<'a> {
    /// The time since the join was accepted.
    pub duration: Duration,
    /// The topic.
    pub topic: &'a str,
    /// The socket id.
    pub id: Option<&'a str>,
    /// The exit reason.
    pub reason: &'a Exit,
}

impl ChannelEnded<'_> {
    /// Whether the client left the topic.
    pub fn is_leave(&self) -> bool {
        matches!(self.reason, Exit::ShutdownWith(why) if **why == *"left")
    }

    /// Whether the channel crashed or was killed.
    pub fn is_crash(&self) -> bool {
        !self.reason.is_clean()
    }
}

/// See [`Event::Broadcast`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct FanOut<'a> {
    /// The topic.
    pub topic: &'a str,
    /// The event.
    pub event: &'a str,
    /// The size of the payload.
    pub bytes: usize,
    /// The number of subscriptions on this node that got it.
    pub deliveries: usize,
}

/// See [`Event::PresenceTracked`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct PresenceTracked<'a> {
    /// The name of the presence.
    pub presence: &'a str,
    /// The topic.
    pub topic: &'a str,
    /// The number of presences on the topic.
    pub size: usize,
}

/// The parameters of a client, without [filtered](Filter) values.
#[derive(Clone, Copy)]
pub struct Parameters<'a> {
    pub(super) of: Source<'a>,
    pub(super) filter: &'a Filter,
}

#[derive(Clone, Copy)]
pub(super) enum Source<'a> {
    Query(&'a Params),
    Join(&'a Payload, Redact),
}

impl Parameters<'_> {
    /// The parameters as JSON. Binary parameters are shown as their length.
    pub fn to_json(&self) -> Value {
        let value = match self.of {
            Source::Query(params) => Value::Object(params.clone().into_map()),
            Source::Join(payload, _) if payload.is_binary() => return payload.as_wire().len().into(),
            Source::Join(payload, redact) => {
                let mut value = payload.parse().unwrap_or(Value::Null);
                redact(&mut value);
                value
            }
        };
        self.filter.apply(value)
    }
}

impl fmt::Debug for Parameters<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.to_json(), f)
    }
}
