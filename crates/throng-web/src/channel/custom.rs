//! Custom channels: `GenServer`s of the application that serve a topic (§5.8).

use std::{fmt, sync::Arc};

use parking_lot::Mutex;
use throng_pubsub::{IntoPayload, OtherProcess, Owner, Payload, PayloadError, PubSub, Subscription};
use throng_runtime::{
    Address, ChildSpec, GenServer, Handler, Message, Node, OnExit, Pid, ProcessId, Restart, StartError,
};

use super::{
    Membership, PushError, SocketRef,
    server::Inbound,
    start::{ChannelArgs, ChannelProcess, JoinRequest, StartChannel, StartFuture},
};
use crate::{
    connection::{ChannelSignal, InFlight},
    fastlane,
    protocol::{Frame, Ref},
};

/// A client's join of a topic with a custom channel, for the server that
/// [`SocketRouter::custom`](crate::SocketRouter::custom) starts.
#[derive(Clone)]
#[non_exhaustive]
pub struct CustomJoin<A> {
    /// The value that the socket's connect function returned.
    pub assigns: A,
    /// The payload of the join.
    pub params: Payload,
    /// Answers the join, and sends to the client.
    pub socket: CustomSocket,
}

/// The client of a custom channel. Clones refer to the same client.
#[derive(Clone)]
pub struct CustomSocket(Arc<CustomState>);

struct CustomState {
    membership: Arc<Membership>,
    phase: Mutex<Phase>,
    topic: TopicUse,
}

/// Whether the topic of a custom channel is also a topic of the `PubSub`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TopicUse {
    Broadcasts,
    /// The topic only names the channel, so other nodes are not told of it.
    NameOnly,
}

/// The phase of a custom channel.
enum Phase {
    Joining {
        reference: Ref,
        /// Keeps the topic confirmed, however long the server takes to accept.
        _route: Option<Subscription>,
    },
    Joined {
        subscription: Option<Subscription>,
    },
    Ended,
}

/// A message from the client of a custom channel or its connection, in order.
#[derive(Debug)]
#[non_exhaustive]
pub enum FromClient {
    /// The client sent an event.
    Event(ClientEvent),
    /// The client leaves. [Confirm](ClientLeave::confirm) it and stop.
    Leave(ClientLeave),
    /// The client joined the topic again, and a new server replaces this one. Stop within the
    /// [grace period](crate::Limits::channel_grace), after which the process is killed.
    Replaced,
    /// The endpoint shuts down. [`FromClient::Closed`] follows.
    Drain,
    /// The connection is closed. Stop.
    Closed,
}

impl Message for FromClient {
    type Reply = ();
}

/// An event from the client of a custom channel. Counts as handled when it is dropped.
#[derive(Debug)]
#[non_exhaustive]
pub struct ClientEvent {
    /// The name of the event.
    pub event: Box<str>,
    /// The payload: JSON or bytes.
    pub payload: Payload,
    /// Answers the event.
    pub reply: SocketRef,
    _in_flight: InFlight,
}

/// A request of the client of a custom channel to leave the topic.
#[derive(Debug)]
pub struct ClientLeave {
    socket: CustomSocket,
    reference: Ref,
    _in_flight: InFlight,
}

impl ClientLeave {
    /// Tells the client that it has left. The server should stop then.
    pub fn confirm(self) {
        self.socket.close_with([self.socket.membership().leave_reply(&self.reference)]);
    }
}

impl CustomSocket {
    fn new(node: &Node, join: &JoinRequest, topic: TopicUse) -> CustomSocket {
        let connection = &join.membership.connection;
        let needs_route = topic == TopicUse::Broadcasts && connection.pubsub().is_routed();
        let route = needs_route.then(|| {
            let owner = OtherProcess::new(node, connection.process);
            connection.pubsub().subscribe_with(&owner, join.membership.topic.clone(), |_| ())
        });
        let phase = Mutex::new(Phase::Joining { reference: join.reference.clone(), _route: route });
        CustomSocket(Arc::new(CustomState { membership: join.membership.clone(), phase, topic }))
    }

    /// The topic.
    pub fn topic(&self) -> &str {
        &self.membership().topic
    }

    /// The socket id, if the client has one.
    pub fn id(&self) -> Option<&str> {
        self.membership().id()
    }

    /// The client's transport: `websocket`, `longpoll` or `memory`.
    pub fn transport(&self) -> &'static str {
        self.membership().connection.transport
    }

    /// The process of the client's connection.
    pub fn connection(&self) -> ProcessId {
        self.membership().connection.process
    }

    /// The `PubSub` of the endpoint.
    pub fn pubsub(&self) -> &PubSub {
        self.membership().connection.pubsub()
    }

    /// Accepts the join. Broadcasts on the topic reach the client from now on, until the owner ends. Has no
    /// effect if the join was answered before.
    ///
    /// # Errors
    ///
    /// When the response cannot be encoded. The join is not answered then.
    pub fn accept(&self, owner: &impl Owner, response: impl IntoPayload) -> Result<(), PayloadError> {
        let mut phase = self.0.phase.lock();
        let Phase::Joining { reference, .. } = &*phase else { return Ok(()) };
        let membership = self.membership();
        let reply = membership.join_reply(reference, "ok", &Payload::new(response)?)?;
        let (outbox, channel) = (&membership.outbox, membership.channel);
        outbox.hold(channel);
        let subscription = (self.0.topic == TopicUse::Broadcasts).then(|| {
            let deliver = fastlane::to_client(membership, &[]);
            self.pubsub().subscribe_batched(owner, membership.topic.clone(), deliver)
        });
        outbox.signal(ChannelSignal::Joined(channel));
        outbox.release(channel, reply);
        *phase = Phase::Joined { subscription };
        membership.report_joined();
        Ok(())
    }

    /// Refuses the join. The server should stop then. Has no effect if the join was answered before.
    ///
    /// # Errors
    ///
    /// When the response cannot be encoded. The join is not answered then.
    pub fn refuse(&self, response: impl IntoPayload) -> Result<(), PayloadError> {
        let mut phase = self.0.phase.lock();
        let Phase::Joining { reference, .. } = &*phase else { return Ok(()) };
        self.membership().refuse(reference, &Payload::new(response)?, None)?;
        *phase = Phase::Ended;
        Ok(())
    }

    /// Sends an event to this client.
    ///
    /// # Errors
    ///
    /// Before the join is accepted, and when the payload is neither a JSON object nor bytes that this client
    /// can be sent.
    pub fn push(&self, event: &str, payload: impl IntoPayload) -> Result<(), PushError> {
        if matches!(*self.0.phase.lock(), Phase::Joining { .. }) {
            return Err(PushError::NotJoined);
        }
        let payload = Payload::new(payload)?.into_pushed()?;
        self.membership().outbox.send(self.membership().push(event, &payload)?);
        Ok(())
    }

    /// Whether frames of any channel wait to be sent to this client.
    pub fn has_queued_frames(&self) -> bool {
        !self.membership().outbox.is_empty()
    }

    /// Waits until no frames wait for this client, or its connection is closed.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    pub async fn flushed(&self) {
        self.membership().outbox.wait_until_empty().await;
    }

    /// Tells the client that the channel closes. The server should stop then. If a server ends without this
    /// call, its client is told of a crash.
    pub fn close(&self) {
        self.close_with([]);
    }

    /// Ends the subscription, and sends the last frames and `phx_close`. Has no effect after the first call.
    fn close_with<const N: usize>(&self, last: [Frame; N]) {
        let Phase::Joined { subscription } = std::mem::replace(&mut *self.0.phase.lock(), Phase::Ended)
        else {
            return;
        };
        drop(subscription);
        self.membership().close(last);
    }

    /// Ends the subscription. The connection has told the client already.
    fn replaced(&self) {
        if let Phase::Joined { subscription } = std::mem::replace(&mut *self.0.phase.lock(), Phase::Ended) {
            drop(subscription);
        }
    }

    fn membership(&self) -> &Arc<Membership> {
        &self.0.membership
    }

    /// Converts a message of the connection to those of custom channels.
    fn convert(&self, inbound: Inbound) -> [Option<FromClient>; 2] {
        let one = |message| [Some(message), None];
        match inbound {
            Inbound::Event { message, in_flight } => {
                let membership = self.membership().clone();
                let reference = message.reference;
                let reply = SocketRef { membership, reference, claim: None };
                let (event, payload) = (message.event, message.payload);
                one(FromClient::Event(ClientEvent { event, payload, reply, _in_flight: in_flight }))
            }
            Inbound::Leave { reference, in_flight } => {
                let socket = self.clone();
                one(FromClient::Leave(ClientLeave { socket, reference, _in_flight: in_flight }))
            }
            Inbound::Replaced { .. } => {
                self.replaced();
                one(FromClient::Replaced)
            }
            Inbound::Closed { is_drain: true } => [Some(FromClient::Drain), Some(FromClient::Closed)],
            Inbound::Closed { is_drain: false } => one(FromClient::Closed),
            // Custom channels have neither intercepted events nor message ids.
            Inbound::Intercepted { .. } | Inbound::Deduplicated { .. } => [None, None],
        }
    }
}

/// A route to a custom channel. `F` returns the specification of its server.
pub(crate) struct CustomRoute<F>(pub(crate) F);

impl<A, S, F> StartChannel<A> for CustomRoute<F>
where
    A: Clone + Send + Sync + 'static,
    S: GenServer + Handler<FromClient>,
    F: Fn(CustomJoin<A>) -> ChildSpec<S> + Send + Sync,
{
    fn start<'a>(&'a self, node: &'a Node, start: ChannelArgs<A>) -> StartFuture<'a> {
        Box::pin(async move {
            let ChannelArgs { assigns, join } = start;
            end_replaced(node, &join);
            join.membership.confirm_topic().await;
            let socket = CustomSocket::new(node, &join, TopicUse::Broadcasts);
            let spec = (self.0)(CustomJoin { assigns, params: join.params, socket: socket.clone() });
            let pid = node.start(spec.restart(Restart::Temporary)).await?;
            Ok(attach(node, socket, pid).await)
        })
    }
}

/// A route to a custom channel without broadcasts. `F` returns its server, which may be running already.
pub(crate) struct AdoptingRoute<F>(pub(crate) F);

impl<A, S, F, Fut> StartChannel<A> for AdoptingRoute<F>
where
    A: Clone + Send + Sync + 'static,
    S: GenServer + Handler<FromClient>,
    F: Fn(CustomJoin<A>) -> Fut + Send + Sync,
    Fut: Future<Output = Result<Pid<S>, StartError>> + Send,
{
    fn start<'a>(&'a self, node: &'a Node, start: ChannelArgs<A>) -> StartFuture<'a> {
        Box::pin(async move {
            let ChannelArgs { assigns, join } = start;
            end_replaced(node, &join);
            let socket = CustomSocket::new(node, &join, TopicUse::NameOnly);
            let pid = (self.0)(CustomJoin { assigns, params: join.params, socket: socket.clone() }).await?;
            Ok(attach(node, socket, pid).await)
        })
    }
}

fn end_replaced(node: &Node, join: &JoinRequest) {
    if let Some(replaced) = join.replaces {
        // In a process of its own, because the connection waits for this start.
        let watched = node.clone();
        node.spawn(async move |_| replaced.wait_or_kill(&watched).await);
    }
}

/// Makes a running server the process of a channel.
async fn attach<S: Handler<FromClient>>(node: &Node, socket: CustomSocket, pid: Pid<S>) -> ChannelProcess {
    let process = OtherProcess::new(node, pid);
    socket.membership().process_started(&process);
    if process.has_ended() {
        // The exit hook may have been added too late, so it is called here. It has an effect only once.
        socket.membership().process_exited(pid.id(), &node.wait(pid).await);
    }
    ChannelProcess::new(pid.id(), &None, move |inbound| {
        for message in socket.convert(inbound).into_iter().flatten() {
            // A cast to a pid cannot fail.
            drop(pid.cast(message));
        }
    })
}

impl fmt::Debug for CustomSocket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CustomSocket").field("topic", &self.topic()).finish_non_exhaustive()
    }
}

impl<A> fmt::Debug for CustomJoin<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CustomJoin").field("params", &self.params).finish_non_exhaustive()
    }
}
