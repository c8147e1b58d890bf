//! Requests: the calls, casts and deliveries that wait for a key's process.
//!
//! Messages and replies are encoded even if they stay on one node, so a call behaves the same from any node.

use std::{error::Error, sync::Arc, time::Duration};

use serde::{Deserialize, Serialize};
use throng_runtime::{CallError, Exit, ProcessId, Target};
use tokio::{sync::mpsc, time::Instant};

use super::trace::step::CallTrace;
use crate::{
    format::{Blob, CallId, KeyedReply, MessageKey, SparseFingerprint},
    store::{Rank, Space, StoreError},
};

/// The name of `sync`, which has no handler. It is part of the protocol between hosts.
pub(crate) const SYNC_NAME: &str = "";
/// The name of the call that saves an older state (U49). Its reply is the `VERSION` of the host.
pub(crate) const MIGRATE_NAME: &str = "throng.migrate";
/// The name of the call that pauses a process for a mirror (U115). Its body is one byte of milliseconds.
pub(crate) const HOLD_NAME: &str = "throng.hold";
/// The name of the call that erases a key (U45). The keeper answers it.
pub(super) const ERASE_NAME: &str = "throng.erase";
/// The name of the call with a commit of an undo (U79). The keeper answers it.
pub(super) const UNDO_NAME: &str = "throng.undo";

/// Sends a process a ticket for one request.
pub(crate) type SendTicket = fn(ProcessId);

pub(crate) enum Request {
    Call(Box<Call>),
    /// The route of a distributed `Durable` keeps its cast until it learns that a process has taken it.
    Cast(Payload, Option<Box<dyn Caller>>),
    Delivery(Box<Delivery>),
}

/// An encoded message. Each attempt decodes it again, so messages need not be `Clone`.
#[derive(Clone)]
pub(crate) struct Payload {
    pub(crate) name: &'static str,
    pub(crate) body: Blob,
    pub(crate) is_read_only: bool,
    pub(crate) send_ticket: SendTicket,
}

pub(crate) struct Call {
    /// Set by the queue. It grows in the order of the queue.
    pub(crate) number: u64,
    /// It is set if the call is an attempt of a route.
    pub(crate) origin: Option<Origin>,
    pub(crate) payload: Payload,
    pub(crate) idempotency: Option<Idempotency>,
    pub(crate) rank: Rank,
    pub(crate) timeout: Duration,
    pub(crate) deadline: Instant,
    /// After this [elapsed](super::namespace::Namespace::elapsed) time, the record may have forgotten that
    /// another attempt was applied. Unlike the deadline, it passes in a suspend.
    pub(crate) safe_until: Duration,
    /// Whether a process has taken the call before.
    pub(crate) is_retry: bool,
    /// The error of an earlier attempt whose commit may have been applied.
    pub(crate) unconfirmed: Option<StoreError>,
    pub(crate) target: Target,
    pub(crate) caller: Box<dyn Caller>,
    pub(crate) trace: Arc<CallTrace>,
}

/// What identifies an attempt of a route. Other attempts of its call may be on any node.
pub(crate) struct Origin {
    pub(crate) id: CallId,
    pub(crate) attempt: u32,
    /// The route awaits no call with a lower number.
    pub(crate) lowest: u64,
    /// Higher numbers that were answered, and of which no copy exists.
    pub(crate) confirmed: Vec<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Idempotency {
    pub(crate) key: Arc<str>,
    pub(crate) fingerprint: u64,
    /// As [`KeyedReply::exact`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) exact: Option<u64>,
    /// As [`KeyedReply::sparse`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) sparse: Option<Box<SparseFingerprint>>,
}

/// The encoded reply to a call, or why there is none.
pub(crate) type CallOutcome = Result<Blob, CallError>;

/// A caller on this node, or a route.
pub(crate) trait Caller: Send {
    fn is_waiting(&self) -> bool;

    fn answer(self: Box<Self>, outcome: CallOutcome, target: Target);

    /// Lets a route try again, perhaps on another node. `was_taken` says whether a process has begun the
    /// call.
    fn hand_back(self: Box<Self>, _error: Option<StoreError>, _was_taken: bool) {}
}

/// Asks a process to handle a stored message. Dropping it reports the result to the deliverer.
pub(crate) struct Delivery {
    pub(crate) space: &'static Space,
    pub(crate) message: MessageKey,
    pub(crate) name: &'static str,
    /// The name of its timer, unless it was posted.
    pub(crate) timer: Option<String>,
    pub(crate) send_ticket: SendTicket,
    pub(crate) result: DeliveryResult,
    pub(crate) deliverer: mpsc::UnboundedSender<Delivered>,
}

#[derive(Clone)]
pub(crate) enum DeliveryResult {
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
pub(crate) struct Delivered {
    pub(crate) space: &'static Space,
    pub(crate) message: MessageKey,
    pub(crate) name: Arc<str>,
    pub(crate) result: DeliveryResult,
}

impl Request {
    pub(crate) fn send_ticket(&self) -> SendTicket {
        match self {
            Request::Call(call) => call.payload.send_ticket,
            Request::Cast(payload, _) => payload.send_ticket,
            Request::Delivery(delivery) => delivery.send_ticket,
        }
    }

    /// Whether the keeper answers it between two processes: an erasure, or an undo.
    pub(super) fn is_for_keeper(&self) -> bool {
        matches!(self, Request::Call(call) if [ERASE_NAME, UNDO_NAME].contains(&call.payload.name))
    }

    pub(crate) fn bytes(&self) -> usize {
        match self {
            Request::Call(call) => call.payload.body.len(),
            Request::Cast(payload, _) => payload.body.len(),
            Request::Delivery(_) => 0,
        }
    }

    /// Returns a request that was not queued to its route.
    pub(crate) fn hand_back(self) {
        match self {
            Request::Call(call) => call.caller.hand_back(None, false),
            Request::Cast(_, Some(route)) => route.hand_back(None, false),
            Request::Cast(_, None) | Request::Delivery(_) => {}
        }
    }
}

impl Call {
    /// Whether another attempt may have been applied, on another node or by an unconfirmed commit.
    pub(crate) fn may_be_applied(&self) -> bool {
        self.origin.is_some() || self.unconfirmed.is_some()
    }

    pub(crate) fn answer(self, outcome: CallOutcome) {
        self.caller.answer(outcome, self.target);
    }

    pub(crate) fn fail(self, reason: &Exit) {
        // An error that says "not applied" would be wrong for the earlier attempt.
        let reason = self.unconfirmed.clone().map_or_else(|| reason.clone(), Exit::from);
        let error = CallError::Exited { target: self.target.clone(), reason };
        self.answer(Err(error));
    }

    /// Ends a call that is not to blame. Its route tries again, and without a route it fails.
    pub(crate) fn give_up(self, reason: &Exit) {
        match self.origin {
            Some(_) => {
                self.caller.hand_back(self.unconfirmed.or_else(|| cause_of(reason).cloned()), self.is_retry)
            }
            None => self.fail(reason),
        }
    }
}

impl Idempotency {
    /// Whether an earlier call had the same message and arguments. Release 0.1.2 has no exact fingerprints.
    pub(crate) fn matches(&self, earlier: &KeyedReply) -> bool {
        if self
            .sparse
            .as_ref()
            .zip(earlier.sparse)
            .is_some_and(|(a, b)| a.names != b.names && a.values == b.values)
        {
            return true;
        }
        self.fingerprint == earlier.fingerprint && self.exact.zip(earlier.exact).is_none_or(|(a, b)| a == b)
    }
}

impl Delivery {
    pub(crate) fn finish(mut self, result: DeliveryResult) {
        self.result = result;
    }
}

impl Drop for Delivery {
    fn drop(&mut self) {
        let space = self.space;
        let message = self.message.clone();
        let result = self.result.clone();
        // Without a deliverer, the message waits in the store for the next.
        drop(self.deliverer.send(Delivered { space, message, name: self.name.into(), result }));
    }
}

/// The error that is the reason of an exit, if it has this type.
pub(crate) fn cause_of<E: Error + 'static>(reason: &Exit) -> Option<&E> {
    match reason {
        Exit::Error(error) => error.downcast_ref(),
        _ => None,
    }
}
