//! The stored record of the key, with the call log of `src/format/call_log.rs`.

use crate::model::history::{CALLS_MAX, CallSet, Counter, Reply, contains};

/// A reply for each call, or none.
pub(crate) type Replies = [Option<Reply>; CALLS_MAX];

#[derive(Clone, Copy, Debug, Default, Hash, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Record {
    pub(crate) counter: Counter,
    pub(crate) replies: Replies,
    /// The calls that were logged. The log keeps a caller until all its logged calls have expired.
    pub(crate) logged: CallSet,
    /// The calls below the lowest number that their caller still awaits.
    pub(crate) finished: CallSet,
}

impl Record {
    pub(crate) fn log(&mut self, call: usize, reply: Reply) {
        self.logged |= 1 << call;
        self.replies[call] = Some(reply);
    }

    /// Drops the caller's replies below `lowest`. An unknown caller leaves no trace.
    pub(crate) fn confirm_below(&mut self, caller: CallSet, lowest: u8) {
        if self.logged & caller != 0 {
            self.finished |= caller & ((1 << lowest) - 1);
            self.drop_replies(self.finished);
        }
    }

    pub(crate) fn can_drop_caller(&self, caller: CallSet, expired: CallSet) -> bool {
        self.logged & caller != 0 && self.logged & caller & !expired == 0
    }

    pub(crate) fn drop_caller(&mut self, caller: CallSet) {
        self.logged &= !caller;
        self.finished &= !caller;
        self.drop_replies(caller);
    }

    pub(crate) fn can_be_swept(&self, expired: CallSet) -> bool {
        self.counter.is_none() && self.logged & !expired == 0
    }

    fn drop_replies(&mut self, calls: CallSet) {
        for (call, reply) in self.replies.iter_mut().enumerate() {
            reply.take_if(|_| contains(calls, call));
        }
    }
}
