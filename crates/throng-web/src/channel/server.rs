//! Channel server: the `GenServer` that runs a channel's callbacks.

use std::{any::type_name, pin::Pin, sync::Arc, time::Instant};

use throng_pubsub::{Broadcast, Claim, Dedup, StoredReply};
use throng_runtime::{
    __private::{has_new_defaults, warn_of_earlier_default},
    Ctx, Down, Exit, GenServer, Halt, Handled, Handler, Init, Message,
};

use super::{
    Channel, ChannelHandler, Replaced,
    event::{self, EventError},
    lateness::Lateness,
    mismatch,
    reply::{JoinError, Reply, ReplyBody},
    socket::{Intercepted, Socket, SocketState},
    start::{ChannelArgs, JoinRequest},
};
use crate::{
    connection::{ConnectionHandle, InFlight, Reservation},
    fastlane,
    http::is_overload,
    overload::OVERLOADED,
    protocol::{self, Payload, PayloadError, Ref},
    recovery, telemetry,
};

/// The `GenServer` that runs a channel's callbacks.
pub(crate) struct ChannelServer<C: Channel> {
    /// `None` until the join is accepted.
    pub(super) channel: Option<C>,
    pub(super) socket: SocketState<C>,
    lateness: Lateness,
}

/// A message from a connection, or from the subscription to the topic, to a channel.
#[derive(Debug)]
pub(crate) enum Inbound {
    /// The client sent an event.
    Event { message: protocol::Message, in_flight: InFlight },
    /// The client sent an event with a message id. `dedup` tells whether it was handled before.
    Deduplicated { message: protocol::Message, in_flight: InFlight, dedup: Dedup },
    /// The client leaves.
    Leave { reference: Ref, in_flight: InFlight },
    /// The client joined the topic again. With `announce` the channel sends `phx_close`.
    Replaced { announce: bool },
    /// A broadcast that the channel intercepts, or that must not overtake such a broadcast.
    Intercepted { broadcast: Broadcast, reservation: Reservation },
    /// The connection is closed. `is_drain` tells whether the endpoint shuts down.
    Closed { is_drain: bool },
}

impl Message for Inbound {
    type Reply = ();
}

/// Runs the join. The first message of each channel.
pub(super) struct Join {
    params: Payload,
    replaces: Option<Replaced>,
}

impl Message for Join {
    type Reply = ();
}

/// This node may have missed broadcasts on the channel's topic.
pub(super) struct Gap {
    pub(super) client_recovers: bool,
}

impl Message for Gap {
    type Reply = ();
}

/// A message of the application, for a [`ChannelHandler`].
#[derive(Debug)]
pub(crate) struct Info<M>(pub(super) M);

impl<M: Message> Message for Info<M> {
    type Reply = M::Reply;
}

/// A broadcast on a topic that the channel [subscribed](Socket::subscribe) to.
#[derive(Debug)]
pub(super) struct Subscribed {
    pub(super) broadcast: Broadcast,
    pub(super) reservation: Reservation,
}

impl Message for Subscribed {
    type Reply = ();
}

/// Calls the channel's handler for `Down`. A function pointer, because not every channel type has one.
pub(super) type DownHandler<C> =
    for<'a> fn(&'a mut C, Down, Socket<'a, C>) -> Pin<Box<dyn Future<Output = Result<(), Halt>> + Send + 'a>>;

pub(super) fn handle_down<'a, C: ChannelHandler<Down>>(
    channel: &'a mut C,
    down: Down,
    mut socket: Socket<'a, C>,
) -> Pin<Box<dyn Future<Output = Result<(), Halt>> + Send + 'a>> {
    Box::pin(async move { channel.handle(down, &mut socket).await })
}

impl<C: Channel> GenServer for ChannelServer<C> {
    type Args = Arc<ChannelArgs<C::Assigns>>;

    async fn init(start: Arc<ChannelArgs<C::Assigns>>, ctx: &mut Ctx<Self>) -> Init<Self> {
        let ChannelArgs { assigns, join: JoinRequest { membership, reference, params, replaces } } = &*start;
        membership.process_started(ctx);
        ctx.continue_with(Join { params: params.clone(), replaces: *replaces });
        let socket = SocketState {
            assigns: assigns.clone(),
            membership: membership.clone(),
            reference: Some(reference.clone()),
            join_reply: None,
            subscription: None,
            down_handler: None,
            intercepted: None,
            claim: None,
        };
        Ok(ChannelServer { channel: None, socket, lateness: Lateness::default() })
    }

    async fn terminate(&mut self, reason: &Exit, ctx: &mut Ctx<Self>) {
        self.socket.reference = None;
        if let Some(channel) = &mut self.channel {
            channel.terminate(reason, &mut Socket { state: &mut self.socket, ctx }).await;
        }
        telemetry::channel_ended(&self.socket.membership.topic, reason);
    }
}

#[diagnostic::do_not_recommend]
impl<C: Channel> Handler<Join> for ChannelServer<C> {
    async fn handle(&mut self, join: Join, ctx: &mut Ctx<Self>) -> Handled<Join> {
        if let Some(old) = join.replaces {
            old.wait_or_kill(ctx.node()).await;
        }
        let (request, params) = if C::RECOVERS {
            recovery::request(&join.params)
        } else {
            (recovery::Request::default(), join.params)
        };
        let Ok(read) = params.parse::<C::Params>() else {
            let detail = mismatch::in_params::<C::Params>(&params);
            return Err(self.refuse(&Payload::reason("invalid params"), Some(&detail)));
        };
        // Before `join`, so that no wait lies between what it reads and the subscription.
        self.socket.membership.confirm_topic().await;
        let held = self.subscribe_before_join(request, ctx);
        let joined = C::join(read, &mut Socket { state: &mut self.socket, ctx }).await;
        match joined {
            Ok(channel) => self.channel = Some(channel),
            Err(JoinError::Refused(response)) => return Err(self.refuse(&response, None)),
            Err(JoinError::Crashed(reason)) if is_overload(&reason) => {
                telemetry::channel_overloaded(type_name::<C>(), &reason);
                return Err(self.refuse(&Payload::reason(OVERLOADED), None));
            }
            Err(JoinError::Crashed(reason)) => return Err(Halt::Stop(reason)),
        }
        self.open(request, held, ctx).await.map_err(|halt| self.rejoin_if_overloaded(halt))?;
        let Some(channel) = &mut self.channel else { return Ok(()) };
        let result = channel.joined(&mut Socket { state: &mut self.socket, ctx }).await;
        self.close_if_stopped(result.map_err(Halt::Stop)).map_err(|halt| self.rejoin_if_overloaded(halt))
    }
}

#[diagnostic::do_not_recommend]
impl<C: Channel> Handler<Inbound> for ChannelServer<C> {
    async fn handle(&mut self, inbound: Inbound, ctx: &mut Ctx<Self>) -> Handled<Inbound> {
        match inbound {
            Inbound::Event { message, in_flight } => {
                let handled = self.handle_event(message, &in_flight, ctx).await;
                drop(in_flight);
                handled
            }
            Inbound::Leave { reference, in_flight } => {
                drop(in_flight);
                Err(self.leave(&reference))
            }
            Inbound::Replaced { announce } => Err(self.replaced(announce)),
            Inbound::Deduplicated { message, in_flight, dedup } => {
                let handled = self.handle_deduplicated(message, &in_flight, dedup, ctx).await;
                drop(in_flight);
                handled
            }
            Inbound::Intercepted { broadcast, reservation } => {
                let handled = self.handle_broadcast(&broadcast, ctx).await;
                drop(reservation);
                handled
            }
            Inbound::Closed { .. } => Err(closed()),
        }
    }
}

#[diagnostic::do_not_recommend]
impl<C: Channel> Handler<Gap> for ChannelServer<C> {
    async fn handle(&mut self, gap: Gap, _: &mut Ctx<Self>) -> Handled<Gap> {
        if gap.client_recovers {
            // Without `phx_close` the client gets `phx_error`. It joins again, and the reply reports the gap.
            self.socket.unsubscribe();
            return Err(Halt::Stop(Exit::shutdown_with("gap")));
        }
        // Any other client would miss further broadcasts while it joins again.
        let membership = &self.socket.membership;
        membership.outbox.send(membership.push(recovery::HISTORY_GAP, &Payload::empty())?);
        Ok(())
    }
}

#[diagnostic::do_not_recommend]
impl<C: Channel> Handler<Down> for ChannelServer<C> {
    async fn handle(&mut self, down: Down, ctx: &mut Ctx<Self>) -> Handled<Down> {
        let (Some(channel), Some(handle)) = (&mut self.channel, self.socket.down_handler) else {
            return Ok(());
        };
        let result = handle(channel, down, Socket { state: &mut self.socket, ctx }).await;
        self.close_if_stopped(result).map_err(|halt| self.skip_if_overloaded(halt))
    }
}

#[diagnostic::do_not_recommend]
impl<C: ChannelHandler<Broadcast>> Handler<Subscribed> for ChannelServer<C> {
    async fn handle(&mut self, message: Subscribed, ctx: &mut Ctx<Self>) -> Handled<Subscribed> {
        let Subscribed { broadcast, reservation } = message;
        let handled = self.handle(Info(broadcast), ctx).await;
        drop(reservation);
        handled
    }
}

#[diagnostic::do_not_recommend]
impl<C: ChannelHandler<M>, M: Message> Handler<Info<M>> for ChannelServer<C> {
    async fn handle(&mut self, Info(message): Info<M>, ctx: &mut Ctx<Self>) -> Handled<Info<M>> {
        let Some(channel) = &mut self.channel else {
            // The join runs before any other message, so this channel is about to end.
            return Err(Halt::Stop(Exit::Normal));
        };
        let result = channel.handle(message, &mut Socket { state: &mut self.socket, ctx }).await;
        self.close_if_stopped(result).map_err(|halt| self.skip_if_overloaded(halt))
    }
}

impl<C: Channel> ChannelServer<C> {
    /// Answers the join with an error, and stops. The detail goes into the log alone.
    fn refuse(&mut self, response: &Payload, detail: Option<&str>) -> Halt {
        let reference = self.socket.reference.take().unwrap_or_default();
        match self.socket.membership.refuse(&reference, response, detail) {
            Ok(()) => Halt::Stop(Exit::Normal),
            Err(error) => error.into(),
        }
    }

    /// Handles an event with a message id, or answers it again if it was handled before.
    async fn handle_deduplicated(
        &mut self,
        message: protocol::Message,
        in_flight: &InFlight,
        dedup: Dedup,
        ctx: &mut Ctx<Self>,
    ) -> Result<(), Halt> {
        match dedup {
            // The client will send it again.
            Dedup::Yours(_) if self.channel.is_none() => Ok(()),
            Dedup::Yours(claim) => self.handle_claimed(message, in_flight, claim, ctx).await,
            Dedup::Handled(Some(StoredReply { status, response })) => {
                Ok(self.answer(&message.reference, &status, response)?)
            }
            Dedup::Handled(None) => Ok(()),
            Dedup::Crashed => Ok(self.answer(&message.reference, "error", Payload::reason("crashed"))?),
        }
    }

    async fn handle_claimed(
        &mut self,
        message: protocol::Message,
        in_flight: &InFlight,
        claim: Claim,
        ctx: &mut Ctx<Self>,
    ) -> Result<(), Halt> {
        claim.begin();
        self.socket.claim = Some(claim);
        let handled = self.handle_event(message, in_flight, ctx).await;
        let is_crash = matches!(&handled, Err(Halt::Stop(reason)) if !reason.is_clean());
        if let Some(claim) = self.socket.claim.take()
            && !is_crash
        {
            claim.done();
        }
        handled
    }

    async fn handle_event(
        &mut self,
        message: protocol::Message,
        in_flight: &InFlight,
        ctx: &mut Ctx<Self>,
    ) -> Result<(), Halt> {
        let Some(channel) = &mut self.channel else { return Ok(()) };
        if refuses_late(&mut self.lateness, in_flight, &self.socket.membership.connection, type_name::<C>()) {
            return Ok(self.answer(&message.reference, "error", Payload::reason(OVERLOADED))?);
        }
        let event = match event::read::<C::Event>(&message.event, &message.payload) {
            Ok(event) => event,
            Err(error) => {
                self.log_refused(&message, &error);
                self.answer(&message.reference, "error", event_error(&error))?;
                return Ok(());
            }
        };
        self.socket.reference = Some(message.reference.clone());
        let began = self.socket.membership.watch().map(|_| Instant::now());
        let result = channel.handle_in(event, &mut Socket { state: &mut self.socket, ctx }).await;
        if let (Some(watch), Some(began)) = (self.socket.membership.watch(), began) {
            watch.handled(&message.event, began);
        }
        self.socket.reference = None;
        let Reply { answer, stop } = match result {
            Ok(reply) => reply,
            Err(reason) if is_overload(&reason) => {
                telemetry::channel_overloaded(type_name::<C>(), &reason);
                Reply::refused(OVERLOADED)
            }
            Err(reason) => return self.close_if_stopped(Err(Halt::Stop(reason))),
        };
        if let Some(ReplyBody { status, response }) = answer {
            self.answer(&message.reference, &status, response?)?;
        }
        self.close_if_stopped(stop.map_or(Ok(()), |reason| Err(Halt::Stop(reason))))
    }

    /// Logs why an event was refused, at the level debug, because a client may send many.
    fn log_refused(&self, message: &protocol::Message, error: &EventError) {
        if !telemetry::logs_refused_events() {
            return;
        }
        let membership = &self.socket.membership;
        let event = &*message.event;
        let tell = |reason, detail| {
            telemetry::event_refused(&membership.topic, membership.id(), event, reason, detail);
        };
        match error {
            EventError::Unknown => tell("unknown event", None),
            EventError::Payload(_) => {
                let detail = mismatch::in_event::<C::Event>(event, &message.payload);
                tell("invalid payload", Some(&detail));
            }
        }
    }

    fn answer(&self, reference: &Ref, status: &str, response: Payload) -> Result<(), PayloadError> {
        let SocketState { membership, claim, .. } = &self.socket;
        membership.answer(reference, claim.as_ref(), status, response)
    }

    /// Calls `handle_out` for an intercepted broadcast, and sends any other to the client.
    async fn handle_broadcast(&mut self, broadcast: &Broadcast, ctx: &mut Ctx<Self>) -> Result<(), Halt> {
        let Some(channel) = &mut self.channel else { return Ok(()) };
        if !C::INTERCEPTS.contains(&broadcast.event()) {
            fastlane::send(broadcast, &self.socket.membership, C::WHEN_SLOW);
            return Ok(());
        }
        if C::RECOVERS {
            let intercepted = |position| Box::new(Intercepted { position, replayed: None });
            self.socket.intercepted = broadcast.position().map(intercepted);
        }
        let result = channel.handle_out(broadcast, &mut Socket { state: &mut self.socket, ctx }).await;
        self.socket.intercepted = None;
        match self.close_if_stopped(result.map_err(Halt::Stop)) {
            Ok(()) => Ok(()),
            // The next join replays the broadcast.
            Err(halt) if C::RECOVERS => Err(self.rejoin_if_overloaded(halt)),
            Err(halt) => Err(self.skip_if_overloaded(halt)),
        }
    }

    /// Sends the reply to the leave and `phx_close`. Events that `terminate` pushes follow (§4.4).
    fn leave(&mut self, reference: &Ref) -> Halt {
        self.socket.unsubscribe();
        let membership = &self.socket.membership;
        membership.close([membership.leave_reply(reference)]);
        Halt::Stop(Exit::shutdown_with("left"))
    }

    fn replaced(&mut self, announce: bool) -> Halt {
        self.socket.unsubscribe();
        if announce {
            self.socket.membership.outbox.send(self.socket.membership.close_frame());
        }
        Halt::Stop(Exit::shutdown_with("duplicate_join"))
    }

    /// Keeps the channel running if the work for a message was refused, and tells the client (§5.2).
    fn skip_if_overloaded(&self, halt: Halt) -> Halt {
        let reason = match halt {
            Halt::Stop(reason) if is_overload(&reason) => reason,
            other => return other,
        };
        telemetry::channel_overloaded(type_name::<C>(), &reason);
        let membership = &self.socket.membership;
        match membership.push(OVERLOADED, &Payload::empty()) {
            Ok(frame) => {
                membership.outbox.send(frame);
                // There is no reply, so a caller gets `ReplyDropped`.
                Halt::ReplyLater
            }
            Err(error) => error.into(),
        }
    }

    /// Ends the channel without a crash if work was refused that only another join repeats. Without
    /// `phx_close` the client gets `phx_error`.
    fn rejoin_if_overloaded(&mut self, halt: Halt) -> Halt {
        let reason = match halt {
            Halt::Stop(reason) if is_overload(&reason) => reason,
            other => return other,
        };
        telemetry::channel_overloaded(type_name::<C>(), &reason);
        self.socket.unsubscribe();
        Halt::Stop(Exit::shutdown_with(OVERLOADED))
    }

    /// Closes the channel for the client if a callback stopped it with a clean exit reason. After any other
    /// reason the connection tells the client of a crash (§7.3).
    fn close_if_stopped<T>(&mut self, result: Result<T, Halt>) -> Result<T, Halt> {
        if let Err(Halt::Stop(reason)) = &result
            && reason.is_clean()
        {
            self.socket.unsubscribe();
            self.socket.membership.close([]);
        }
        result
    }
}

impl<C: Channel> SocketState<C> {
    /// Ends the subscription to the topic. Pushes still reach the client.
    fn unsubscribe(&mut self) {
        if let Some(subscription) = &self.subscription {
            subscription.end();
        }
    }
}

/// Whether a push is refused because it has waited too long. Only the new defaults refuse it.
fn refuses_late(
    lateness: &mut Lateness,
    push: &InFlight,
    connection: &ConnectionHandle,
    channel: &str,
) -> bool {
    let wait_max = connection.limits().push_wait_max;
    if !lateness.is_late(push.received, tokio::time::Instant::now(), wait_max) {
        return false;
    }
    let cause = format_args!(
        "a push has waited longer than `push_wait_max` ({wait_max:?}) for the earlier pushes of its channel"
    );
    if !has_new_defaults(connection.node()) {
        let detail = format_args!("{cause}; it was handled, and the new defaults would refuse it");
        warn_of_earlier_default(connection.node(), &format!("a late push to {channel}"), &detail);
        return false;
    }
    telemetry::channel_overloaded(channel, &cause);
    true
}

/// The exit of a channel whose connection is closed (§4.6).
fn closed() -> Halt {
    Halt::Stop(Exit::shutdown_with("closed"))
}

fn event_error(error: &EventError) -> Payload {
    match error {
        EventError::Unknown => Payload::reason("unknown event"),
        EventError::Payload(why) => {
            let response = serde_json::json!({ "reason": "invalid payload", "detail": why });
            Payload::new(response).unwrap_or_else(|_| Payload::reason("invalid payload"))
        }
    }
}

impl<C: Channel> std::fmt::Debug for ChannelServer<C> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ChannelServer").field("topic", &self.socket.membership.topic).finish_non_exhaustive()
    }
}
