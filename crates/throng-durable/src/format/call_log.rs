//! The call log: lets a process recognize the retry of a call that has taken effect (U13). Pure.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Blob;
use crate::time::Timestamp;

/// The most bytes of replies in one log. A call beyond it is logged without its reply.
const REPLY_BYTES_MAX: usize = 768 << 10;

/// Identifies a call in all its attempts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct CallId {
    /// The incarnation of the calling node.
    pub(crate) caller: u64,
    pub(crate) number: u64,
}

/// The writing calls of one process whose callers may still retry them, by caller.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "BTreeMap<u64, Caller>", into = "BTreeMap<u64, Caller>")]
pub(crate) struct CallLog {
    callers: BTreeMap<u64, Caller>,
    reply_bytes: usize,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Caller {
    /// The caller awaits no call with a lower number.
    lowest: u64,
    expires: Timestamp,
    replies: BTreeMap<u64, Option<Blob>>,
}

/// What a log knows of a call.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Seen {
    Never,
    /// The call has taken effect. The reply is missing if it was deferred, or too large.
    Applied(Option<Blob>),
    /// The caller no longer awaits it, so this is a late copy.
    Finished,
}

impl CallLog {
    pub(crate) fn record(&mut self, call: CallId, reply: Option<Blob>, expires: Timestamp) {
        self.forget(call);
        let reply = reply.filter(|reply| self.reply_bytes + reply.len() <= REPLY_BYTES_MAX);
        self.reply_bytes += bytes(&reply);
        self.renewed(call.caller, expires).replies.insert(call.number, reply);
    }

    /// Keeps a caller until this time, so that the record is not empty.
    pub(crate) fn renew(&mut self, caller: u64, expires: Timestamp) {
        self.renewed(caller, expires);
    }

    /// Drops the replies below the lowest call that a caller still awaits.
    pub(crate) fn confirm_below(&mut self, lowest: CallId) {
        let Some(caller) = self.callers.get_mut(&lowest.caller) else { return };
        caller.lowest = caller.lowest.max(lowest.number);
        while let Some(reply) = caller.replies.first_entry().filter(|reply| *reply.key() < lowest.number) {
            self.reply_bytes -= bytes(&reply.remove());
        }
    }

    /// Drops the reply of a call of which no copy exists any more.
    pub(crate) fn forget(&mut self, call: CallId) {
        let reply = self.callers.get_mut(&call.caller).and_then(|caller| caller.replies.remove(&call.number));
        self.reply_bytes -= bytes(&reply.flatten());
    }

    /// Drops all replies, which may show the state. Their calls still count as applied.
    pub(crate) fn erase_replies(&mut self) {
        for reply in self.callers.values_mut().flat_map(|caller| caller.replies.values_mut()) {
            *reply = None;
        }
        self.reply_bytes = 0;
    }

    /// Drops the callers whose calls have all expired. The local caller stays, so the wall clock cannot
    /// affect it. Returns whether it has dropped any.
    pub(crate) fn expire(&mut self, now: Timestamp, local_caller: u64) -> bool {
        let count_before = self.callers.len();
        let expired = self.callers.extract_if(.., |id, caller| *id != local_caller && caller.expires <= now);
        self.reply_bytes -= expired.map(|(_, caller)| caller.reply_bytes()).sum::<usize>();
        self.callers.len() < count_before
    }

    pub(crate) fn look_up(&self, call: CallId) -> Seen {
        match self.callers.get(&call.caller) {
            Some(caller) if call.number < caller.lowest => Seen::Finished,
            Some(caller) => caller.replies.get(&call.number).cloned().map_or(Seen::Never, Seen::Applied),
            None => Seen::Never,
        }
    }

    /// When the last caller expires.
    pub(crate) fn expires(&self) -> Option<Timestamp> {
        self.callers.values().map(|caller| caller.expires).max()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.callers.is_empty()
    }

    fn renewed(&mut self, caller: u64, expires: Timestamp) -> &mut Caller {
        let caller = self.callers.entry(caller).or_default();
        caller.expires = caller.expires.max(expires);
        caller
    }
}

impl Caller {
    fn reply_bytes(&self) -> usize {
        self.replies.values().map(bytes).sum()
    }
}

impl From<BTreeMap<u64, Caller>> for CallLog {
    fn from(callers: BTreeMap<u64, Caller>) -> CallLog {
        CallLog { reply_bytes: callers.values().map(Caller::reply_bytes).sum(), callers }
    }
}

impl From<CallLog> for BTreeMap<u64, Caller> {
    fn from(log: CallLog) -> Self {
        log.callers
    }
}

fn bytes(reply: &Option<Blob>) -> usize {
    reply.as_ref().map_or(0, |reply| reply.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn call(caller: u64, number: u64) -> CallId {
        CallId { caller, number }
    }

    fn reply(bytes: usize) -> Option<Blob> {
        Some(vec![0; bytes].into())
    }

    #[test]
    fn u13_a_reply_stays_until_it_is_confirmed_and_lower_numbers_are_refused() {
        let mut log = CallLog::default();
        log.record(call(1, 5), reply(3), Timestamp(100));
        log.record(call(1, 8), reply(4), Timestamp(100));
        log.confirm_below(call(1, 6));
        assert_eq!(log.look_up(call(1, 5)), Seen::Finished);
        assert_eq!(log.look_up(call(1, 7)), Seen::Never);
        assert_eq!(log.look_up(call(1, 8)), Seen::Applied(reply(4)));
        assert_eq!(log.look_up(call(2, 5)), Seen::Never);
        assert_eq!(log.reply_bytes, 4);
    }

    #[test]
    fn u13_callers_expire_except_the_local_caller() {
        let mut log = CallLog::default();
        for (caller, expires) in [(1, 100), (2, 100), (3, 101)] {
            log.record(call(caller, 1), reply(1), Timestamp(expires));
        }
        log.expire(Timestamp(100), 2);
        assert_eq!(Vec::from_iter(log.callers.keys().copied()), [2, 3]);
        assert_eq!((log.reply_bytes, log.expires()), (2, Some(Timestamp(101))));
    }

    #[test]
    fn u13_a_call_whose_reply_does_not_fit_is_still_recognized() {
        let mut log = CallLog::default();
        log.record(call(1, 1), reply(REPLY_BYTES_MAX), Timestamp(1));
        log.record(call(1, 2), reply(1), Timestamp(1));
        assert_eq!(log.look_up(call(1, 2)), Seen::Applied(None));
    }
}
