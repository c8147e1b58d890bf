//! A call or a cast that this node keeps until a host has answered it, and the error that its caller gets
//! (U13).

use std::{sync::Arc, time::Duration};

use futures_util::future::AbortHandle;
use throng_runtime::{CallError, Exit, Target};
use tokio::time::Instant;

use crate::{
    process::{Call, CallTrace, Caller, Idempotency, Payload, cause_of},
    store::{Rank, StoreError},
};

/// A cast is lost if no host has queued it after this time.
const CAST_WAIT_MAX: Duration = Duration::from_secs(60);
/// A call with a known obstacle fails this long before its deadline, or a tenth of its timeout.
const EARLY_MAX: Duration = Duration::from_millis(100);

pub(crate) struct Outgoing {
    pub(super) payload: Payload,
    pub(super) idempotency: Option<Idempotency>,
    /// It is missing for a cast.
    pub(super) caller: Option<Box<dyn Caller>>,
    pub(super) trace: Option<Arc<CallTrace>>,
    pub(super) target: Target,
    pub(super) rank: Rank,
    timeout: Duration,
    pub(super) deadline: Instant,
    /// As [`Call::safe_until`].
    pub(super) safe_until: Duration,
    /// When to look whether it has to fail: shortly before the deadline, and at the deadline.
    pub(super) check_at: Instant,
    pub(super) attempts: u32,
    pub(super) in_flight: Option<InFlight>,
    /// Whether a process may have taken an earlier attempt.
    pub(super) is_retry: bool,
    /// Whether an earlier attempt may have been applied, or may still be.
    pub(super) is_in_doubt: bool,
    /// The error with which a host has last handed it back.
    pub(super) store_error: Option<StoreError>,
    /// The calls whose replies it confirms.
    pub(super) confirmed: Vec<u64>,
}

/// An attempt without an answer. Dropping it stops waiting.
pub(super) struct InFlight(pub(super) AbortHandle);

/// What keeps all calls of a key from succeeding now.
#[derive(Clone)]
pub(super) enum Obstacle {
    Store(StoreError),
    /// Why no node gets the messages.
    NoHost(Arc<str>),
}

impl Outgoing {
    pub(crate) fn call(call: Call) -> Outgoing {
        let Call { payload, idempotency, rank, timeout, deadline, safe_until, target, caller, trace, .. } =
            call;
        let check_at = deadline - EARLY_MAX.min(timeout / 10);
        let caller = Some(caller);
        let common = Outgoing::cast(payload, target, deadline);
        Outgoing {
            idempotency,
            caller,
            trace: Some(trace),
            rank,
            timeout,
            deadline,
            safe_until,
            check_at,
            ..common
        }
    }

    pub(crate) fn cast(payload: Payload, target: Target, now: Instant) -> Outgoing {
        Outgoing {
            payload,
            idempotency: None,
            caller: None,
            trace: None,
            target,
            rank: Rank::Background,
            timeout: CAST_WAIT_MAX,
            deadline: now + CAST_WAIT_MAX,
            safe_until: Duration::MAX,
            check_at: now + CAST_WAIT_MAX,
            attempts: 0,
            in_flight: None,
            is_retry: false,
            is_in_doubt: false,
            store_error: None,
            confirmed: Vec::new(),
        }
    }

    /// Fails a call that was not accepted.
    pub(crate) fn refuse(self, error: CallError) {
        if let Some(caller) = self.caller {
            caller.answer(Err(error), self.target);
        }
    }

    /// The error with which it has to fail now, if any.
    pub(super) fn expire(&mut self, obstacle: Option<&Obstacle>, now: Instant) -> Option<CallError> {
        if now < self.check_at {
            return None;
        }
        // A cast in the queue of a host waits for its admission, however long that takes (U67).
        if self.caller.is_none() && self.in_flight.is_some() && obstacle.is_none() {
            self.deadline = now + CAST_WAIT_MAX;
            self.check_at = self.deadline;
            return None;
        }
        self.check_at = self.deadline;
        self.error_for(obstacle).or_else(|| (now >= self.deadline).then(|| self.timeout_error()))
    }

    pub(super) fn timeout_error(&self) -> CallError {
        CallError::Timeout { target: self.target.clone(), after: self.timeout }
    }

    pub(super) fn error_for(&self, obstacle: Option<&Obstacle>) -> Option<CallError> {
        let target = self.target.clone();
        let error = match (obstacle, &self.store_error) {
            (Some(Obstacle::Store(error)), _) | (_, Some(error)) => {
                CallError::Exited { target, reason: error.clone().into() }
            }
            (Some(Obstacle::NoHost(why)), None) => {
                CallError::NoProcess { target: Target::Name(format!("{target} ({why})").into()) }
            }
            (None, None) => return None,
        };
        Some(self.admit_doubt(error))
    }

    /// Replaces an error that says "not applied", if an attempt may have been.
    pub(super) fn admit_doubt(&self, error: CallError) -> CallError {
        if self.payload.is_read_only || !(self.is_in_doubt || self.in_flight.is_some()) {
            return error;
        }
        let cause = match &error {
            CallError::Timeout { .. } | CallError::ReplyDropped { .. } => return error,
            CallError::Exited { reason, .. } => match cause_of(reason) {
                Some(StoreError::Unavailable(cause) | StoreError::Unconfirmed(cause)) => cause.to_string(),
                _ => format!("an earlier attempt got no reply, and the last attempt failed: {reason}"),
            },
            other => format!("an earlier attempt got no reply, and the last attempt failed: {other}"),
        };
        CallError::Exited { target: self.target.clone(), reason: Exit::from(StoreError::unconfirmed(cause)) }
    }
}

impl Drop for InFlight {
    fn drop(&mut self) {
        self.0.abort();
    }
}
