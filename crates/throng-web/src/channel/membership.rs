//! Membership: one client in one topic.
//!
//! It lasts from the join to the end of the channel's process.

use std::{
    fmt,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use throng_pubsub::{Claim, Owner, StoredReply};
use throng_runtime::{Exit, OnExit, ProcessId};

use crate::{
    connection::{ChannelId, ChannelSignal, ConnectionHandle, FramePolicy, Mergeable, Outbox, WhenSlowRules},
    protocol::{Frame, Message, Payload, PayloadError, Ref, Serializer, event},
    telemetry::{self, ChannelWatch},
};

/// One client in one topic, shared by its channel, its subscription and its replies.
pub(crate) struct Membership {
    pub(crate) connection: Arc<ConnectionHandle>,
    /// Copied from the connection, as the serializer is, because every broadcast needs both.
    pub(crate) outbox: Arc<Outbox>,
    pub(crate) serializer: Serializer,
    pub(crate) channel: ChannelId,
    pub(crate) topic: Arc<str>,
    /// The `join_ref` of the join, or else its `ref`. Replies and pushes carry it (§2.8).
    pub(crate) join_ref: Ref,
    join: JoinKind,
    /// Whether `phx_close` is sent or the process has ended, after which the client gets no broadcasts.
    is_closed: AtomicBool,
    has_ended: AtomicBool,
    /// Set if the endpoint has observers.
    watch: Option<Box<ChannelWatch>>,
}

/// How the client joined.
#[derive(Clone, Copy, PartialEq, Eq)]
enum JoinKind {
    /// Without a `join_ref`, as clients do that cannot tell their joins apart.
    WithoutRef,
    First,
    /// The connection may have had an earlier channel of the topic.
    Repeated,
}

impl Membership {
    pub(crate) fn new(
        connection: &Arc<ConnectionHandle>,
        channel: ChannelId,
        join: &Message,
        is_repeated: bool,
    ) -> Membership {
        Membership {
            outbox: connection.outbox.clone(),
            serializer: connection.serializer,
            channel,
            topic: join.topic.clone(),
            join_ref: join.join_ref.or(&join.reference),
            join: match (join.join_ref.is_null(), is_repeated) {
                (true, _) => JoinKind::WithoutRef,
                (false, false) => JoinKind::First,
                (false, true) => JoinKind::Repeated,
            },
            is_closed: AtomicBool::new(false),
            has_ended: AtomicBool::new(false),
            watch: ChannelWatch::begin(
                connection.observers(),
                join,
                connection.redact_join(),
                connection.id(),
            ),
            connection: connection.clone(),
        }
    }

    /// Counts the channel's process as running, and signals its end to the connection.
    pub(super) fn process_started(self: &Arc<Membership>, process: &impl Owner) {
        self.connection.channels().opened();
        process.on_exit(self.clone());
    }

    /// The socket id.
    pub(super) fn id(&self) -> Option<&str> {
        self.connection.id().map(|id| &**id)
    }

    /// The `join_ref` as the client sent it. The join reply, `phx_close` and `phx_error` carry it.
    fn stored_join_ref(&self) -> &Ref {
        if self.join == JoinKind::WithoutRef { &Ref::NULL } else { &self.join_ref }
    }

    /// Whether the client may have taken broadcasts to an earlier join of the topic for those to this one.
    pub(super) fn is_repeated(&self) -> bool {
        self.join == JoinKind::Repeated
    }

    /// Reports to the observers of the endpoint, if there are any.
    pub(super) fn watch(&self) -> Option<&ChannelWatch> {
        self.watch.as_deref()
    }

    /// Encodes the reply to the join. It fails for bytes and a client of protocol version 1 (§3.6).
    pub(super) fn join_reply(
        &self,
        reference: &Ref,
        status: &str,
        response: &Payload,
    ) -> Result<Frame, PayloadError> {
        self.serializer.reply(self.stored_join_ref(), reference, &self.topic, status, response)
    }

    /// Logs and reports that the client has joined.
    pub(super) fn report_joined(&self) {
        telemetry::channel_joined(&self.topic, self.id());
        self.watch().inspect(|watch| watch.joined());
    }

    /// Answers the join with an error. No `phx_close` follows (§4.2). The detail goes into the log alone.
    pub(super) fn refuse(
        &self,
        reference: &Ref,
        response: &Payload,
        detail: Option<&str>,
    ) -> Result<(), PayloadError> {
        let reply = self.join_reply(reference, "error", response)?;
        self.outbox.send_and_signal([reply], ChannelSignal::Closing(self.channel));
        telemetry::join_refused(&self.topic, self.id(), response, detail);
        self.watch().inspect(|watch| watch.refused());
        Ok(())
    }

    /// Answers an event. If the event has a message id, the answer is stored for when the client sends it
    /// again.
    pub(super) fn answer(
        &self,
        reference: &Ref,
        claim: Option<&Claim>,
        status: &str,
        response: Payload,
    ) -> Result<(), PayloadError> {
        let reply = self.serializer.reply(&self.join_ref, reference, &self.topic, status, &response)?;
        if let Some(claim) = claim {
            claim.reply(StoredReply { status: status.into(), response });
        }
        self.outbox.send(reply);
        Ok(())
    }

    /// Encodes the reply to a leave.
    pub(super) fn leave_reply(&self, reference: &Ref) -> Frame {
        self.serializer.text_reply(&self.join_ref, reference, &self.topic, "ok", &Payload::empty())
    }

    /// Encodes an event for this client alone.
    pub(super) fn push(&self, event: &str, payload: &Payload) -> Result<Frame, PayloadError> {
        self.serializer.push(&self.join_ref, &self.topic, event, payload)
    }

    /// Sends the last frames and `phx_close`.
    pub(super) fn close<const N: usize>(&self, last: [Frame; N]) {
        // Before the frames are queued: a broadcaster may have begun its delivery before the subscription
        // ended.
        self.is_closed.store(true, Ordering::Release);
        let frames = last.into_iter().chain([self.close_frame()]);
        self.outbox.send_and_signal(frames, ChannelSignal::Closing(self.channel));
    }

    /// Whether `phx_close` is sent, or the process has ended.
    pub(crate) fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Acquire)
    }

    /// Encodes `phx_close`.
    pub(super) fn close_frame(&self) -> Frame {
        let join_ref = self.stored_join_ref();
        let empty = Payload::empty();
        self.serializer.end_frame(join_ref, &self.topic, event::CLOSE, &empty)
    }

    /// The slow-client policy of an event, by the rules of its channel type.
    pub(crate) fn frame_policy(
        &self,
        rules: WhenSlowRules,
        join_ref: &Ref,
        event: &str,
        payload: &Payload,
        is_recorded: bool,
    ) -> Option<Box<FramePolicy>> {
        FramePolicy::new(rules, self.channel, event, is_recorded, |merge| Mergeable {
            merge,
            serializer: self.serializer,
            join_ref: join_ref.clone(),
            topic: (*self.topic).into(),
            payload: payload.clone(),
        })
    }
}

impl OnExit for Membership {
    fn process_exited(&self, _: ProcessId, reason: &Exit) {
        if self.has_ended.swap(true, Ordering::AcqRel) {
            return;
        }
        // A broadcast that is on its way must not reach a client whose join was refused.
        self.is_closed.store(true, Ordering::Release);
        self.connection.channels().closed();
        self.outbox.signal(ChannelSignal::Down(self.channel));
        self.watch().inspect(|watch| watch.ended(reason));
    }

    /// Runs after all other exit hooks, because the client may join again as soon as the connection knows of
    /// the end.
    fn is_last(&self) -> bool {
        true
    }
}

impl fmt::Debug for Membership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Membership").field("topic", &self.topic).finish_non_exhaustive()
    }
}
