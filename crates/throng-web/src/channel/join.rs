//! Completes an accepted join: subscribes, replays missed messages, sends the reply (§4.2, §18.6).

use parking_lot::Mutex;
use throng_pubsub::{Missed, Subscription};
use throng_runtime::{__private::has_new_defaults, Address, Ctx, Halt};

use super::{
    Channel, Membership,
    server::{ChannelServer, Gap},
    socket::{Intercepted, Socket},
};
use crate::{
    connection::ChannelSignal,
    fastlane,
    protocol::{Frame, Payload, PayloadError, Ref},
    recovery::{self, Pages, Request},
    telemetry,
};

/// A subscription to a channel's topic, whose broadcasts are held until the join is answered.
pub(super) struct HeldSubscription {
    subscription: Subscription,
    missed: Option<Missed>,
}

impl<C: Channel> ChannelServer<C> {
    /// Under the new defaults, subscribes before `Channel::join`, so that the client misses no change of what
    /// that reads. A client that recovers gets those changes from the history.
    pub(super) fn subscribe_before_join(
        &self,
        request: Request,
        ctx: &Ctx<Self>,
    ) -> Option<HeldSubscription> {
        (has_new_defaults(ctx.node()) && request.since.is_none()).then(|| self.subscribe(request, ctx))
    }

    /// Subscribes to the topic and answers the join. Broadcasts that come meanwhile follow the reply.
    pub(super) async fn open(
        &mut self,
        request: Request,
        held: Option<HeldSubscription>,
        ctx: &mut Ctx<Self>,
    ) -> Result<(), Halt> {
        let socket = &mut self.socket;
        let response = socket.join_reply.take().map_or_else(Payload::empty, |response| *response);
        // Encoded before anything else, because a response that cannot be encoded crashes the join.
        let reference = socket.reference.take().unwrap_or_default();
        let membership = socket.membership.clone();
        let (outbox, channel) = (&membership.outbox, membership.channel);
        let reply = membership.join_reply(&reference, "ok", &response)?;
        let replay_lock =
            if C::RECOVERS && request.since.is_some() { Some(outbox.lock_replay().await) } else { None };
        // A confirmation lasts ten seconds, so this waits only after a slower `Channel::join`.
        membership.confirm_topic().await;
        let HeldSubscription { subscription, missed } = held.unwrap_or_else(|| self.subscribe(request, ctx));
        self.socket.subscription = Some(subscription);
        let mut frames = vec![reply];
        if let Some(missed) = missed {
            let pages = Box::pin(self.replay(missed, ctx)).await?;
            frames = membership.with_pages(frames, &reference, &response, &pages)?;
        }
        outbox.signal(ChannelSignal::Joined(channel));
        let last = frames.pop();
        for frame in frames {
            // Replayed messages wait here and not in the outbox, so that they do not make the client a slow
            // one.
            outbox.wait_for_room().await;
            outbox.send(frame);
        }
        if replay_lock.is_some() {
            outbox.wait_for_room().await;
        }
        if let Some(last) = last {
            outbox.release(channel, last);
        }
        drop(replay_lock);
        membership.report_joined();
        Ok(())
    }

    /// Subscribes the client to the topic, and finds the messages that it has missed if there is a history.
    fn subscribe(&self, request: Request, ctx: &Ctx<Self>) -> HeldSubscription {
        let Request { since, client_recovers } = request;
        let membership = &self.socket.membership;
        membership.outbox.hold(membership.channel);
        let pubsub = membership.connection.pubsub();
        let topic = membership.topic.clone();
        let deliver = fastlane::to_channel(ctx.me(), membership);
        let (subscription, missed) = if C::RECOVERS {
            pubsub.subscribe_batched_since(ctx, topic, since, deliver)
        } else {
            (pubsub.subscribe_batched(ctx, topic, deliver), None)
        };
        if let Some(missed) = &missed {
            let me = ctx.me();
            // A cast to a pid cannot fail.
            pubsub.on_gap(ctx, membership.topic.clone(), missed, move || {
                drop(me.cast(Gap { client_recovers }))
            });
        }
        HeldSubscription { subscription, missed }
    }

    /// The pages of missed messages for the client. Intercepted events go through `handle_out`.
    async fn replay(&mut self, missed: Missed, ctx: &mut Ctx<Self>) -> Result<Vec<Payload>, Halt> {
        let Missed { position, gap, messages, .. } = missed;
        telemetry::channel_recovered(&self.socket.membership.topic, messages.len(), gap);
        let mut pages = Pages::new(position, gap, self.socket.membership.connection.limits().frame_bytes_max);
        for broadcast in messages {
            let (Some(channel), Some(position)) = (&mut self.channel, broadcast.position()) else { break };
            let mut socket = Socket { state: &mut self.socket, ctx };
            if !channel.replays(&broadcast, &socket) {
                continue;
            }
            if !C::INTERCEPTS.contains(&broadcast.event()) {
                pages.add(position.offset, broadcast.event(), broadcast.client_payload());
                continue;
            }
            let replayed = Some(Mutex::default());
            socket.state.intercepted = Some(Box::new(Intercepted { position, replayed }));
            let handled = channel.handle_out(&broadcast, &mut socket).await;
            let replayed = socket.state.intercepted.take().and_then(|intercepted| intercepted.replayed);
            handled?;
            for (event, payload) in replayed.into_iter().flat_map(Mutex::into_inner) {
                pages.add(position.offset, &event, &payload);
            }
        }
        Ok(pages.into_payloads())
    }
}

impl Membership {
    /// Waits until the other nodes send the topic to this node (K34).
    pub(super) async fn confirm_topic(&self) {
        // An unreachable node fails no join. The `PubSub` logs the loss, and reports it as a gap.
        let _ = self.connection.pubsub().confirm_subscriptions(&self.topic).await;
    }

    /// The join reply with the first page in its response, and frames for the other pages. If the response is
    /// no object, it stays as it is, and all pages follow.
    fn with_pages(
        &self,
        plain: Vec<Frame>,
        reference: &Ref,
        response: &Payload,
        pages: &[Payload],
    ) -> Result<Vec<Frame>, PayloadError> {
        let first = pages.first().and_then(|page| recovery::reply_with(response, page));
        let (mut frames, rest) = match &first {
            Some(reply) => (vec![self.join_reply(reference, "ok", reply)?], &pages[1..]),
            None => (plain, pages),
        };
        for page in rest {
            frames.push(self.push(recovery::HISTORY, page)?);
        }
        Ok(frames)
    }
}
