//! Requests: the calls, casts and deliveries that wait for a key's process.

use std::{sync::Arc, time::Duration};

use serde::de::DeserializeOwned;
use throng_codec::stored;
use throng_runtime::{CallError, Exit, ReplyTo, Target};
use tokio::{sync::mpsc, time::Instant};

use super::dispatch::SendTicket;
use crate::{
    format::{Blob, MessageKey},
    store::{Space, StoreError},
};

pub(super) enum Request {
    Call(Box<Call>),
    Cast(Payload),
    Delivery(Box<Delivery>),
}

/// An encoded message. Each attempt decodes it again, so messages need not be `Clone`.
#[derive(Clone)]
pub(super) struct Payload {
    /// It is empty for `sync`, which has no handler.
    pub(super) name: &'static str,
    pub(super) body: Blob,
    pub(super) is_read_only: bool,
    pub(super) send_ticket: SendTicket,
}

pub(super) struct Call {
    /// Set by the queue. It grows in the order of the queue.
    pub(super) number: u64,
    pub(super) payload: Payload,
    pub(super) idempotency: Option<Idempotency>,
    pub(super) timeout: Duration,
    pub(super) deadline: Instant,
    /// Whether a process has taken the call before.
    pub(super) is_retry: bool,
    /// The error of an earlier attempt whose commit may have been applied.
    pub(super) unconfirmed: Option<StoreError>,
    pub(super) target: Target,
    pub(super) caller: Box<dyn Caller>,
}

#[derive(Clone)]
pub(super) struct Idempotency {
    pub(super) key: Arc<str>,
    pub(super) fingerprint: u64,
}

/// The encoded reply to a call, or why there is none.
pub(super) type CallOutcome = Result<Blob, CallError>;

/// A [`ReplyTo`] of any type.
pub(super) trait Caller: Send {
    fn is_waiting(&self) -> bool;

    fn answer(self: Box<Self>, outcome: CallOutcome, target: Target);
}

/// Asks a process to handle a stored message. Dropping it reports the result to the deliverer.
pub(super) struct Delivery {
    pub(super) space: &'static Space,
    pub(super) message: MessageKey,
    pub(super) name: &'static str,
    /// The name of its timer, unless it was posted.
    pub(super) timer: Option<String>,
    pub(super) send_ticket: SendTicket,
    pub(super) result: DeliveryResult,
    pub(super) deliverer: mpsc::UnboundedSender<Delivered>,
}

#[derive(Clone)]
pub(super) enum DeliveryResult {
    /// The handler's changes are committed.
    Handled,
    /// The message was handled before, or its timer was replaced.
    Obsolete,
    /// The record does not list its timer, so no process was started for it.
    Unlisted,
    /// The handler failed, or the process did not start.
    Failed(Exit),
    /// The process could not take the message now.
    Postponed,
    /// The store failed.
    StoreFailed,
}

/// The report of a [`Delivery`].
pub(super) struct Delivered {
    pub(super) space: &'static Space,
    pub(super) message: MessageKey,
    pub(super) name: Arc<str>,
    pub(super) result: DeliveryResult,
}

impl Request {
    pub(super) fn send_ticket(&self) -> SendTicket {
        match self {
            Request::Call(call) => call.payload.send_ticket,
            Request::Cast(payload) => payload.send_ticket,
            Request::Delivery(delivery) => delivery.send_ticket,
        }
    }

    pub(super) fn bytes(&self) -> usize {
        match self {
            Request::Call(call) => call.payload.body.len(),
            Request::Cast(payload) => payload.body.len(),
            Request::Delivery(_) => 0,
        }
    }
}

impl Call {
    pub(super) fn answer(self, outcome: CallOutcome) {
        self.caller.answer(outcome, self.target);
    }

    pub(super) fn fail(self, reason: &Exit) {
        // An error that says "not applied" would be wrong for the earlier attempt.
        let reason = self.unconfirmed.clone().map_or_else(|| reason.clone(), Exit::from);
        let error = CallError::Exited { target: self.target.clone(), reason };
        self.answer(Err(error));
    }
}

impl Delivery {
    pub(super) fn finish(mut self, result: DeliveryResult) {
        self.result = result;
    }
}

impl Drop for Delivery {
    fn drop(&mut self) {
        let (space, message, result) = (self.space, self.message.clone(), self.result.clone());
        // Without a deliverer, the message waits in the store for the next.
        drop(self.deliverer.send(Delivered { space, message, name: self.name.into(), result }));
    }
}

impl<R: DeserializeOwned + Send + 'static> Caller for ReplyTo<R> {
    fn is_waiting(&self) -> bool {
        self.is_open()
    }

    fn answer(self: Box<Self>, outcome: CallOutcome, target: Target) {
        let undecodable = |error| CallError::Exited {
            target,
            reason: Exit::other(format!(
                "the call has taken effect, but its reply cannot be decoded: {error}"
            )),
        };
        match outcome.and_then(|reply| stored::decode(&reply).map_err(undecodable)) {
            // An error means that the caller has given up.
            Ok(reply) => drop(self.send(reply)),
            Err(error) => self.fail(error),
        }
    }
}
