//! The calls of a session: recognizes retries, and stores replies (U13, U14).
//!
//! A deferred reply belongs to the handler that is running when the reply is sent, because the reply may show
//! that handler's changes.

use std::time::Duration;

use throng_runtime::{__private::planted, CallError};

use super::{Output, Session, turn::Work};
use crate::{
    format::{self, Blob, CallId, EXPIRY, Expiry, ExpiryKey, KeyedReply, REPLIES, Seen, reply_key},
    process::{
        changes::PendingWrite,
        request::{Call, CallOutcome, Idempotency},
        trace::step::Step,
    },
    store::{Condition, StoreError},
    time::Timestamp,
};

/// A larger reply is not stored. Its call still takes effect once, but a repeat gets no reply.
const STORED_REPLY_BYTES_MAX: usize = 512 << 10;
/// How long after its timeout a call stays in the record. No commit may be in flight for longer.
const CALL_GRACE: Duration = Duration::from_secs(60);

/// A call that a handler has taken, and that has no reply yet.
pub(super) struct OpenCall {
    pub(super) call: Call,
    /// Whether its reply has to be stored.
    is_written: bool,
    has_changes: bool,
    /// When the stored entry of its idempotency key expires, if there is one.
    key_expires: Option<Timestamp>,
}

impl OpenCall {
    /// The call of a process that has ended.
    pub(super) fn into_call(mut self) -> Call {
        if self.call.origin.is_some() && self.has_changes {
            self.call.unconfirmed =
                Some(StoreError::unconfirmed("the process exited before sending its deferred reply"));
        }
        self.call
    }
}

impl Session {
    /// Makes a call the work of the turn. Returns false for a retry that has its reply without the handler.
    pub(crate) fn begin_call(&mut self, call: Call) -> bool {
        self.confirm(&call);
        let Some(call) = self.join_deferred(call) else { return false };
        let number = call.number;
        let target = call.target.clone();
        let seen = self.record.calls.look_up(self.call_id(&call));
        // What was seen may be in memory only, while another node has a commit of this call in flight. Or it
        // may be on a primary only: a write waits until its synchronous standby has all earlier commits.
        self.next.is_changed |= matches!(seen, Seen::Applied(_)) && self.is_writing_retry(&call);
        let outcome = match seen {
            Seen::Applied(Some(reply)) => Ok(reply),
            Seen::Applied(None) | Seen::Finished => Err(CallError::ReplyDropped { target }),
            Seen::Never => {
                if let Some(turn) = &mut self.turn {
                    turn.work = Work::Call(number);
                    turn.is_read_only = call.payload.is_read_only;
                }
                let open = OpenCall { call, is_written: false, has_changes: false, key_expires: None };
                assert!(!self.open_calls.contains_key(&number), "a process takes each call once");
                self.open_calls.insert(number, Box::new(open));
                return true;
            }
        };
        self.skip_turn();
        self.hold_reply(call, outcome);
        false
    }

    /// Answers the turn's call as the repeat of an earlier call with its idempotency key.
    pub(crate) fn answer_repeat(&mut self, number: u64, earlier: KeyedReply) {
        let Some(call) = self.open_calls.remove(&number).map(|open| open.call) else { return };
        let target = call.target.clone();
        let outcome = match &call.idempotency {
            Some(idempotency @ Idempotency { key, .. }) if !idempotency.matches(&earlier) => {
                let reason = format!(
                    "the idempotency key {key:?} was already used for a different message or different \
                         arguments"
                );
                Err(CallError::NotAccepted { target, reason: reason.into() })
            }
            _ => earlier.reply.ok_or(CallError::ReplyDropped { target }),
        };
        // PostgreSQL can show a commit that its synchronous standby lacks. A later write waits until the
        // standby has both.
        self.next.is_changed |= outcome.is_ok();
        self.skip_turn();
        self.hold_reply(call, outcome);
    }

    /// Refuses the turn's call if an earlier call with its idempotency key waits for a deferred reply.
    pub(crate) fn refuse_if_deferred(&mut self, number: u64, key: &str) -> bool {
        if !self.deferred_keys.contains(key) {
            return false;
        }
        if let Some(call) = self.open_calls.remove(&number).map(|open| open.call) {
            let reason =
                format!("an earlier call with the idempotency key {key:?} is still in progress").into();
            let error = CallError::NotAccepted { target: call.target.clone(), reason };
            self.hold_reply(call, Err(error));
        }
        self.skip_turn();
        true
    }

    /// Takes the reply to an open call. During a turn, it depends on that turn.
    pub(crate) fn reply(&mut self, number: u64, outcome: CallOutcome, now: Timestamp) {
        match &mut self.turn {
            Some(turn) => turn.replies.push((number, outcome)),
            // The reply may show the changes of a failed handler. The call stays open, and is retried.
            None if self.end.is_some() => {}
            None => self.settle(number, outcome, now),
        }
    }

    pub(crate) fn is_caller_waiting(&self, number: u64) -> bool {
        self.open_calls.get(&number).is_some_and(|open| open.call.caller.is_waiting())
    }

    /// Whether the running turn handles this call.
    pub(crate) fn is_handling(&self, number: u64) -> bool {
        matches!(self.turn.as_ref().map(|turn| &turn.work), Some(Work::Call(handled)) if *handled == number)
    }

    /// Notes that the handler of a call has succeeded.
    pub(super) fn end_call(&mut self, number: u64, is_changed: bool, is_deferred: bool, now: Timestamp) {
        let Some(mut open) = self.open_calls.remove(&number) else { return };
        // The write of a retry invalidates an earlier attempt whose commit is still in flight.
        if self.is_writing_retry(&open.call) {
            self.next.is_changed = true;
            self.record.calls.renew(self.call_id(&open.call).caller, expiry(&open.call, now));
        }
        self.note_handled(&open.call, is_changed, is_deferred);
        open.has_changes = is_changed;
        if is_deferred {
            open.call.trace.enter(Step::Deferred);
            if is_changed {
                self.store_reply(&mut open, None, now);
            }
            self.deferred_keys.extend(open.call.idempotency.as_ref().map(|found| found.key.clone()));
        }
        open.is_written = is_changed || is_deferred || open.call.idempotency.is_some();
        self.open_calls.insert(number, open);
    }

    /// Moves the reply of an open call into the next batch.
    pub(super) fn settle(&mut self, number: u64, outcome: CallOutcome, now: Timestamp) {
        let Some(mut open) = self.open_calls.remove(&number) else { return };
        if let Some(idempotency) = &open.call.idempotency {
            self.deferred_keys.remove(&idempotency.key);
        }
        if let Some(origin) = &open.call.origin {
            self.deferred_calls.remove(&origin.id);
        }
        if self.may_have_copies(&open.call) {
            // A late copy must not run after the caller has got this outcome.
            self.next.is_changed = true;
            if open.call.idempotency.is_none() || outcome.is_err() {
                self.log_reply(&open.call, None, now);
            }
        }
        if let Ok(reply) = &outcome {
            let reply = Some(reply.clone()).filter(|reply| reply.len() <= STORED_REPLY_BYTES_MAX);
            if open.is_written {
                self.store_reply(&mut open, reply, now);
            } else if !open.call.payload.is_read_only && reply.is_some() {
                // This needs no write. But if a later call is committed, a retry must not run after that
                // call.
                self.log_reply(&open.call, reply, now);
            }
        }
        self.hold_reply(open.call, outcome);
    }

    fn call_id(&self, call: &Call) -> CallId {
        call.origin.as_ref().map_or_else(|| self.local_id(call.number), |origin| origin.id)
    }

    /// The id of a call that has no route.
    pub(super) fn local_id(&self, number: u64) -> CallId {
        CallId { caller: self.owner.incarnation, number }
    }

    fn hold_reply(&mut self, call: Call, outcome: CallOutcome) {
        call.trace.enter(Step::Commit);
        self.next.bytes += outcome.as_ref().map_or(0, |reply| reply.len());
        self.next.outputs.push(Output::Reply(call, outcome));
    }

    fn log_reply(&mut self, call: &Call, reply: Option<Blob>, now: Timestamp) {
        if !planted!(self.owner.fault, NoStoredReplies) {
            self.record.calls.record(self.call_id(call), reply, expiry(call, now));
            self.confirm(call);
        }
    }

    /// Stores that a call has taken effect: in the record, and under its idempotency key.
    fn store_reply(&mut self, open: &mut OpenCall, reply: Option<Blob>, now: Timestamp) {
        self.next.is_changed = true;
        let Some(Idempotency { key: idempotency_key, fingerprint, exact, sparse }) = &open.call.idempotency
        else {
            return self.log_reply(&open.call, reply, now);
        };
        if open.has_changes {
            // An erasure removes the idempotency key, and a retry of this call must not run again after it.
            self.log_reply(&open.call, reply.clone(), now);
        }
        let name = &self.owner.name;
        let key = &self.owner.key;
        let entry = reply_key(name, key, idempotency_key);
        if open.key_expires.is_none() && !planted!(self.owner.fault, PendingCommitsIgnored) {
            self.next.conditions.push(Condition::Key {
                space: REPLIES.clone(),
                key: entry.clone(),
                revision: None,
            });
        }
        let time = *open.key_expires.get_or_insert(now.plus(self.owner.keep_replies_for));
        let expiry = ExpiryKey { time, key, of: Expiry::Reply { idempotency_key } };
        let reply = reply.filter(|_| self.next.has_room_for_a_reply());
        let value = format::encode(&KeyedReply {
            fingerprint: *fingerprint,
            exact: *exact,
            sparse: sparse.as_deref().copied(),
            expires: Some(time),
            reply,
        });
        self.next.write(PendingWrite::new(&EXPIRY, expiry.encode(name), Some(Vec::new())));
        self.next.write(PendingWrite::new(&REPLIES, entry, Some(value)));
    }
}

/// When no attempt of a call can be in flight any more.
pub(crate) fn expiry(call: &Call, now: Timestamp) -> Timestamp {
    now.plus(call.timeout).plus(CALL_GRACE)
}
