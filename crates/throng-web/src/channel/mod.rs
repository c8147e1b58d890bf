//! Channels: one process for each topic that a client has joined.

mod custom;
mod event;
mod join;
mod lateness;
mod membership;
mod mismatch;
mod presence;
mod replaced;
mod reply;
mod server;
mod socket;
mod start;

use std::time::Duration;

use serde::de::DeserializeOwned;
use throng_pubsub::Broadcast;
use throng_runtime::{Exit, Handled, Message};

pub(crate) use self::{
    custom::{AdoptingRoute, CustomRoute},
    membership::Membership,
    replaced::Replaced,
    server::{ChannelServer, Inbound},
    start::{ChannelArgs, ChannelProcess, JoinRequest, Route, StartChannel, StartFuture},
};
pub use self::{
    custom::{ClientEvent, ClientLeave, CustomJoin, CustomSocket, FromClient},
    presence::SocketTrackError,
    reply::{JoinError, Reply, SocketRef},
    socket::{ChannelPid, PushError, Socket},
};
use crate::WhenSlow;

/// The server's side of one topic for one client. The [crate's front page](crate) has an example.
///
/// A channel is a process: it handles one message at a time, and a crash affects no other channel. The client
/// is told of the crash (`phx_error`) and rejoins. The channel ends with its connection.
///
/// # Overload
///
/// An error such as [`CallError::Overloaded`](throng_runtime::CallError::Overloaded) is no crash. A join or
/// an event is answered with the error `overloaded`. After `joined`, and after `handle_out` with
/// [`RECOVERS`](Channel::RECOVERS), the client joins again. Other messages are skipped, and the client gets
/// the event `overloaded`. What the callback has changed before the error stays changed.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a channel",
    note = "write `impl Channel for {Self}`, with `join` and `handle_in`"
)]
pub trait Channel: Sized + Send + 'static {
    /// What the connection knows of its client: the value that the socket's connect function returned. Each
    /// channel has a copy, so all channels of a socket have the same type.
    type Assigns: Clone + Send + Sync + 'static;

    /// The payload of a join: a type that deserializes from JSON, or [`Binary`](crate::Binary). A join with
    /// another payload is refused.
    type Params: DeserializeOwned + Send;

    /// The events that a client may send: an enum with `#[serde(tag = "event", content = "payload")]` and a
    /// variant for each event. Other events are answered with an error. A struct with the fields `event` and
    /// `payload` accepts any event.
    ///
    /// A variant that holds a [`Binary`](crate::Binary) accepts bytes, and one that holds a
    /// [`Payload`](crate::Payload) both bytes and JSON.
    type Event: DeserializeOwned + Send;

    /// Broadcast events that go to [`Channel::handle_out`] instead of the client.
    const INTERCEPTS: &'static [&'static str] = &[];

    /// Whether clients that reconnect get the messages they missed, if the topic has a
    /// [`History`](throng_pubsub::History).
    ///
    /// The reply to a join then has the field `history`: the client's position, and the messages since the
    /// position that the client sent in the parameter `since`. Events with a `_message_id` are handled once,
    /// even if the client sends them again. The application does not see these fields.
    const RECOVERS: bool = false;

    /// What happens to broadcast and pushed events that wait for a slow client. Other events wait, and close
    /// the connection when too many bytes wait.
    const WHEN_SLOW: &'static [(&'static str, WhenSlow)] = &[];

    /// How long a broadcast may wait, so that one write sends several to a client. A write costs the system
    /// many times what a message does: in a topic with fifty broadcasts a second, 50 ms save two thirds of
    /// the processor time.
    ///
    /// Replies and pushes never wait, nor do broadcasts of channel types without a delay. They are sent
    /// together with the broadcasts that wait. [`Channel::WHEN_SLOW`] applies to these as well: of an event
    /// with `KeepLatest`, one is sent each time. Transports other than WebSocket send broadcasts at once.
    const BROADCAST_DELAY: Duration = Duration::ZERO;

    /// How long a channel of this type may take to end before it is killed, instead of
    /// [`Limits::channel_grace`]. For channels whose [`terminate`](Channel::terminate) saves data, for
    /// example.
    ///
    /// [`Limits::channel_grace`]: crate::Limits::channel_grace
    const GRACE: Option<Duration> = None;

    /// Decides whether the client may join, and creates the channel's state.
    ///
    /// Pushes are possible once this has returned. Under the new defaults, an accepted client gets the
    /// broadcasts from the start of this call, and otherwise from its end.
    /// [`Socket::reply_to_join`] sets the payload of the reply.
    ///
    /// # Errors
    ///
    /// [`JoinError`]: the join is refused with a response, or has crashed.
    ///
    /// # Cancel safety
    ///
    /// Dropped at an await point when the process is killed.
    fn join(
        params: Self::Params,
        socket: &mut Socket<'_, Self>,
    ) -> impl Future<Output = Result<Self, JoinError>> + Send;

    /// Runs after the join is answered and before any event. Pushes for a new member belong here.
    ///
    /// # Errors
    ///
    /// A clean exit reason closes the channel, any other is a crash, except an [overload](Channel#overload).
    ///
    /// # Cancel safety
    ///
    /// Dropped at an await point when the process is killed.
    fn joined(&mut self, socket: &mut Socket<'_, Self>) -> impl Future<Output = Result<(), Exit>> + Send {
        let _ = socket;
        async { Ok(()) }
    }

    /// Handles an event of the client.
    ///
    /// # Errors
    ///
    /// A clean exit reason closes the channel, any other is a crash. The event is not answered in either
    /// case. An [overload](Channel#overload) is answered, and ends nothing.
    ///
    /// # Cancel safety
    ///
    /// Dropped at an await point when the process is killed.
    fn handle_in(
        &mut self,
        event: Self::Event,
        socket: &mut Socket<'_, Self>,
    ) -> impl Future<Output = Result<Reply, Exit>> + Send;

    /// Handles a broadcast of an [intercepted](Channel::INTERCEPTS) event: pushes it to the client, changed
    /// or not, or drops it.
    ///
    /// # Errors
    ///
    /// As [`Channel::handle_in`].
    ///
    /// # Cancel safety
    ///
    /// As [`Channel::handle_in`].
    fn handle_out(
        &mut self,
        broadcast: &Broadcast,
        socket: &mut Socket<'_, Self>,
    ) -> impl Future<Output = Result<(), Exit>> + Send {
        async move { Ok(socket.push(broadcast.event(), broadcast.payload())?) }
    }

    /// Whether the client gets a broadcast that it missed. By default it gets all of them.
    ///
    /// A client that may join can ask for everything that the topic's history keeps, also from before its
    /// first join. Intercepted events go to [`Channel::handle_out`] after this.
    fn replays(&self, missed: &Broadcast, socket: &Socket<'_, Self>) -> bool {
        let _ = (missed, socket);
        true
    }

    /// Runs before the channel ends: after a leave, a stop, a crash of this code, or the end of the
    /// connection. Not after a kill.
    ///
    /// # Cancel safety
    ///
    /// Dropped at an await point when the process is killed. After the end of the connection this happens
    /// when the [grace period](crate::Limits::channel_grace) is over.
    fn terminate(&mut self, reason: &Exit, socket: &mut Socket<'_, Self>) -> impl Future<Output = ()> + Send {
        let _ = (reason, socket);
        async {}
    }
}

/// Handles messages that other processes send to the [`ChannelPid`].
///
/// [`Down`](throng_runtime::Down) is one of them, for processes that the channel [monitors](Socket::monitor).
#[diagnostic::on_unimplemented(
    message = "the channel `{Self}` does not handle `{M}`",
    note = "write `impl ChannelHandler<{M}> for {Self}`"
)]
pub trait ChannelHandler<M: Message>: Channel {
    /// Handles a message.
    ///
    /// # Errors
    ///
    /// A clean exit reason closes the channel, any other is a crash, except an [overload](Channel#overload).
    ///
    /// # Cancel safety
    ///
    /// Dropped at an await point when the process is killed.
    fn handle(
        &mut self,
        message: M,
        socket: &mut Socket<'_, Self>,
    ) -> impl Future<Output = Handled<M>> + Send;
}
