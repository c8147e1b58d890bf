//! Admission: queues an attempt for its key, or refuses it so that its sender tries again.
//!
//! An attempt carries its deadline by the receiver's wall clock, which the sender estimates from the
//! receiver's announcements. So the receiver recognizes a late copy, and a wrong clock fails no call.

use std::{sync::Arc, time::Duration};

use throng_runtime::{__private::warn_limited, CallError, Target};
use tokio::{sync::oneshot, time::Instant};

use super::{
    Host,
    hosts::{HostResponder, LinkError},
    link::PendingAnswer,
    wire::{self, Answer, Attempt, CallAttempt},
    wire_error::WireStoreError,
};
use crate::{
    format::CallId,
    process::{Call, CallOutcome, CallTrace, Caller, Origin, Payload, Refusal, Request, Step, enqueue},
    store::StoreError,
};

/// An attempt is not run later than this after its deadline. The sender only estimates this node's clock.
const CLOCK_TOLERANCE: Duration = Duration::from_secs(5);
/// More than the bytes of an answer besides its reply.
const ANSWER_OVERHEAD_BYTES: usize = 512;

/// The route that has sent an attempt.
enum Sender {
    /// An attempt of this node continues the trace of its call.
    Local(oneshot::Sender<Answer>, Option<Arc<CallTrace>>),
    Remote {
        respond: HostResponder,
        reply_bytes_max: usize,
        deadline: Option<Instant>,
    },
}

impl Host<'_> {
    pub(super) fn admit_local(self, attempt: Attempt, trace: Option<Arc<CallTrace>>) -> PendingAnswer {
        let (sender, answer) = oneshot::channel();
        self.admit(attempt, Sender::Local(sender, trace));
        Box::pin(async { answer.await.map_err(|_| LinkError::Lost) })
    }

    pub(super) fn admit_remote(self, attempt: Attempt, respond: HostResponder) {
        let reply_bytes_max = self.state.port.message_bytes_max().saturating_sub(ANSWER_OVERHEAD_BYTES);
        let deadline = attempt.call.as_ref().map(|call| Instant::now() + self.remaining(call));
        self.admit(attempt, Sender::Remote { respond, reply_bytes_max, deadline });
    }

    fn admit(self, attempt: Attempt, sender: Sender) {
        let key = attempt.key.clone();
        let round = (attempt.caller, attempt.round);
        if !self.may_serve(&attempt) {
            return self.refuse(round, sender);
        }
        let Some(payload) = self.namespace.server.payload(&attempt.name, attempt.body.clone()) else {
            let reason = format!(
                "the server on node {} has no handler for the message {}",
                self.state.me, attempt.name
            );
            self.namespace.report_incompatible(&reason);
            return sender.send(Answer::Failed(CallError::NotAccepted {
                target: self.target(&key),
                reason: reason.into(),
            }));
        };
        match enqueue(self.namespace, &key, self.to_request(attempt, payload, sender)) {
            Ok(()) => {}
            Err((Refusal::Overloaded, Request::Call(call))) if !call.is_retry => {
                call.answer(Err(CallError::Overloaded { target: self.target(&key) }));
            }
            // A cast, and a call that may have run, wait at their senders for room.
            Err((_, request)) => {
                self.state.refused.lock().insert(round);
                request.hand_back();
            }
        }
    }

    fn may_serve(self, attempt: &Attempt) -> bool {
        let is_mine = {
            let view = self.state.view.read();
            let can_serve = view.own.weight > 0 && view.outage_at(&view.own, &attempt.key).is_none();
            can_serve && (attempt.is_forced || view.owns(&attempt.key, attempt.version_min))
        };
        let is_late = attempt.call.as_ref().is_some_and(|call| self.remaining(call).is_zero());
        is_mine && !is_late && !self.state.refused.lock().contains((attempt.caller, attempt.round))
    }

    fn refuse(self, round: (u64, u64), sender: Sender) {
        self.state.refused.lock().insert(round);
        sender.send(Answer::Refused(self.announcement(None)));
    }

    /// An attempt can wait for hours in the socket of a frozen node, and the record forgets its call after a
    /// minute.
    fn remaining(self, call: &CallAttempt) -> Duration {
        let by_clock =
            call.deadline.map(|deadline| deadline.plus(CLOCK_TOLERANCE).since(self.namespace.own_time()));
        Duration::from_micros(call.remaining_micros).min(by_clock.unwrap_or(Duration::MAX))
    }

    fn to_request(self, attempt: Attempt, payload: Payload, sender: Sender) -> Request {
        let Some(call) = attempt.call else { return Request::Cast(payload, Some(Box::new(sender))) };
        let timeout = self.remaining(&call);
        let id = CallId { caller: attempt.caller, number: call.number };
        let trace = match &sender {
            Sender::Local(_, Some(trace)) => trace.clone(),
            _ => Arc::new(CallTrace::new(attempt.key.clone(), payload.name, Step::Queue)),
        };
        let is_remote = matches!(sender, Sender::Remote { .. });
        let parent = call.trace.map(Into::into);
        let mut call = Call {
            number: 0,
            origin: Some(Origin {
                id,
                attempt: call.attempt,
                lowest: call.lowest,
                confirmed: call.confirmed,
            }),
            payload,
            idempotency: call.idempotency,
            rank: call.rank,
            timeout,
            deadline: self.now() + timeout,
            safe_until: self.namespace.safe_until(timeout),
            is_retry: call.is_retry,
            unconfirmed: None,
            target: self.target(&attempt.key),
            caller: Box::new(sender),
            trace,
        };
        if is_remote {
            call = self.namespace.tracer.follow_attempt(call, parent);
        }
        Request::Call(Box::new(call))
    }

    pub(super) fn target(self, key: &str) -> Target {
        Target::Name(self.namespace.label(key).into())
    }
}

impl Sender {
    fn send(self, answer: Answer) {
        match self {
            // An error means that the route has sent another attempt, or has given up.
            Sender::Local(sender, _) => drop(sender.send(answer)),
            Sender::Remote { respond, .. } => respond(&wire::encode(&answer)),
        }
    }
}

impl Caller for Sender {
    fn is_waiting(&self) -> bool {
        match self {
            Sender::Local(sender, _) => !sender.is_closed(),
            Sender::Remote { deadline, .. } => deadline.is_none_or(|deadline| Instant::now() < deadline),
        }
    }

    fn answer(self: Box<Self>, outcome: CallOutcome, target: Target) {
        let answer = match (outcome, &*self) {
            (Ok(reply), Sender::Remote { reply_bytes_max, .. }) if reply.len() > *reply_bytes_max => {
                let detail = format_args!(
                    "the reply of {target} ({} bytes) exceeds the limit of {reply_bytes_max} bytes set by \
                     the cluster's `message_bytes_max` and `queue_bytes_max`",
                    reply.len()
                );
                warn_limited(
                    "durable",
                    "a reply is too large to send to another node; the reply was dropped",
                    &detail,
                );
                Answer::Failed(CallError::ReplyDropped { target })
            }
            (Ok(reply), _) => Answer::Done(reply),
            (Err(error), _) => Answer::Failed(error),
        };
        self.send(answer);
    }

    fn hand_back(self: Box<Self>, error: Option<StoreError>, was_taken: bool) {
        self.send(Answer::HandedBack { error: error.map(WireStoreError), was_taken });
    }
}
