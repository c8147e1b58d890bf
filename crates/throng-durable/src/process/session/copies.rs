//! The calls of routes: copies of them can arrive late, on any node, and while the call is open (U13).

use std::{mem, time::Duration};

use throng_runtime::__private::planted;
use tokio::time::Instant;

use super::Session;
use crate::{
    format::CallId,
    process::{request::Call, trace::step::Step},
    store::StoreError,
};

/// The changes of a call are not committed later than this after its deadline. The record may forget a copy
/// that has taken effect a minute after the timeout, and the rest of that minute is for the commit and for
/// wrong clocks.
pub(crate) const COMMIT_DELAY_MAX: Duration = Duration::from_secs(25);

impl Session {
    /// Fails the session if the next batch has the changes of a call that timed out long ago. Returns whether
    /// it did.
    pub(in crate::process) fn fail_if_overdue(
        &mut self,
        now: impl FnOnce() -> Instant,
        elapsed: impl FnOnce() -> Duration,
    ) -> bool {
        let next = self.sealed.as_ref().map_or(&self.next, |sealed| &sealed.batch);
        let Some(deadline) = next.deadline.filter(|_| self.failure.is_none()) else {
            return false;
        };
        self.check_deadline(deadline, now(), elapsed).map_err(|error| self.fail(error)).is_err()
    }

    /// The same check before the batch in flight is sent again.
    pub(in crate::process) fn check_in_flight(
        &self,
        now: Instant,
        elapsed: Duration,
    ) -> Result<(), StoreError> {
        self.in_flight.deadline.map_or(Ok(()), |deadline| self.check_deadline(deadline, now, || elapsed))
    }

    fn check_deadline(
        &self,
        (deadline, safe_until): (Instant, Duration),
        now: Instant,
        elapsed: impl FnOnce() -> Duration,
    ) -> Result<(), StoreError> {
        // After a suspend, the condition on a revision notices another attempt. A missing record may have
        // been created and removed again.
        if deadline + COMMIT_DELAY_MAX < now || self.revision.is_none() && safe_until < elapsed() {
            return Err(StoreError::unavailable(format_args!(
                "a commit was not sent, because one of its calls timed out more than {COMMIT_DELAY_MAX:?} ago"
            )));
        }
        Ok(())
    }

    /// Drops the stored replies that the route of a call no longer needs.
    pub(super) fn confirm(&mut self, call: &Call) {
        let Some(origin) = &call.origin else { return };
        self.record.calls.confirm_below(CallId { number: origin.lowest, ..origin.id });
        for &number in origin.confirmed.iter() {
            self.record.calls.forget(CallId { number, ..origin.id });
        }
    }

    /// Lets the latest attempt of a call get its deferred reply. Returns a call that is no copy of an open
    /// call.
    pub(super) fn join_deferred(&mut self, mut copy: Call) -> Option<Call> {
        let must_write = self.may_have_copies(&copy);
        let number = copy.origin.as_ref().and_then(|origin| self.deferred_calls.get(&origin.id));
        let Some(open) = number.and_then(|number| self.open_calls.get_mut(number)) else { return Some(copy) };
        let attempt = |call: &Call| call.origin.as_ref().map(|origin| origin.attempt);
        if attempt(&copy) > attempt(&open.call) {
            mem::swap(&mut copy.caller, &mut open.call.caller);
            mem::swap(&mut copy.origin, &mut open.call.origin);
            mem::swap(&mut copy.trace, &mut open.call.trace);
            open.call.trace.enter(Step::Deferred);
            open.call.is_retry = true;
        }
        self.next.is_changed |= must_write;
        self.skip_turn();
        self.replaced_attempt = Some(Box::new(copy));
        None
    }

    /// Notes that the handler of a call has succeeded.
    pub(super) fn note_handled(&mut self, call: &Call, is_changed: bool, is_deferred: bool) {
        let Some(origin) = &call.origin else { return };
        if is_changed {
            let (deadline, safe_until) = self.next.deadline.unwrap_or((call.deadline, call.safe_until));
            self.next.deadline = Some((deadline.min(call.deadline), safe_until.min(call.safe_until)));
        }
        if is_deferred {
            self.deferred_calls.insert(origin.id, call.number);
        }
    }

    /// Whether another attempt of a writing call may still run, or have a commit in flight.
    pub(super) fn may_have_copies(&self, call: &Call) -> bool {
        call.origin.is_some() && self.is_writing_retry(call)
    }

    /// Whether a call is the retry of a writing call, which always writes.
    pub(super) fn is_writing_retry(&self, call: &Call) -> bool {
        call.is_retry && !call.payload.is_read_only && !planted!(self.owner.fault, RetryOnlyChecks)
    }
}
