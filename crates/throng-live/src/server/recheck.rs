//! Checks the access of an open page again, under the new defaults (LV28).
//!
//! A right can end while a page is open, and a node that is cut off misses a disconnect.

use std::time::{Duration, Instant};

use super::Session;
use crate::{
    route::Denial,
    view::{History, Navigation, NavigationKind},
};

/// Each event is checked, unless this many have come faster than one in an [`EVENT_INTERVAL`].
const EVENT_BURST: u32 = 10;
const EVENT_INTERVAL: Duration = Duration::from_secs(1);
/// A page that only listens is checked before the first update after this time.
const UPDATE_INTERVAL: Duration = Duration::from_secs(60);

/// Decides when a check is due. Pure.
pub(super) struct Checks {
    last: Instant,
    /// Each check of an event moves this time on by an [`EVENT_INTERVAL`].
    busy_until: Instant,
}

impl Checks {
    pub(super) fn new(now: Instant) -> Checks {
        Checks { last: now, busy_until: now }
    }

    fn is_due_for_event(&self, now: Instant) -> bool {
        self.busy_until <= now + EVENT_INTERVAL * (EVENT_BURST - 1)
    }

    fn is_due_for_update(&self, now: Instant) -> bool {
        self.last + UPDATE_INTERVAL <= now
    }

    fn note_check(&mut self, now: Instant) {
        self.last = now;
        self.busy_until = self.busy_until.max(now) + EVENT_INTERVAL;
    }
}

impl Session {
    /// Whether the view may handle an event. Otherwise the page is loaded again, or told of an overload.
    pub(super) async fn may_handle_event(&mut self, event: &str) -> bool {
        let now = self.now();
        if !self.has_new_defaults || !self.checks.is_due_for_event(now) {
            return true;
        }
        let Err(denial) = Box::pin(self.check_again()).await else {
            self.checks.note_check(now);
            return true;
        };
        if denial.is_temporary() {
            self.abandon_event(event, &denial);
        } else {
            self.load_again();
        }
        false
    }

    /// Makes the page load again if its access has ended. An overloaded check changes nothing.
    pub(super) async fn check_before_update(&mut self) {
        let now = self.now();
        if !self.has_new_defaults || !self.checks.is_due_for_update(now) {
            return;
        }
        self.checks.note_check(now);
        if Box::pin(self.check_again()).await.is_err_and(|denial| !denial.is_temporary()) {
            self.load_again();
        }
    }

    async fn check_again(&mut self) -> Result<(), Denial> {
        let args = self.browser.check_access(&self.view.page().target).await?;
        if args.view_type == self.view.view_type() { Ok(()) } else { Err(Denial::NoView) }
    }

    /// The browser then gets the response that refuses it.
    fn load_again(&mut self) {
        let page = self.view.page();
        let to = page.target.clone();
        page.navigation = Some(Navigation { kind: NavigationKind::Redirect, to, history: History::Replace });
    }

    fn now(&self) -> Instant {
        self.browser.shared.node.clock().instant()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lv28_each_event_is_checked_until_a_burst_and_then_one_a_second() {
        let start = Instant::now();
        let mut checks = Checks::new(start);
        let mut checked = Vec::new();
        for millisecond in (0..3_000).step_by(10) {
            let now = start + Duration::from_millis(millisecond);
            if checks.is_due_for_event(now) {
                checks.note_check(now);
                checked.push(millisecond);
            }
        }
        assert_eq!(checked, [0, 10, 20, 30, 40, 50, 60, 70, 80, 90, 1_000, 2_000]);
    }
}
