//! Accounts what a stage does with its time (pure).

use std::time::Duration;

use tokio::time::Instant;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Activity {
    /// It computes, or awaits a call or a rate limit.
    Working,
    WaitingForInput,
    /// It waits for the next buffer, or for its turn.
    WaitingForSpace,
}

pub(crate) struct ActivityClock {
    activity: Activity,
    since: Instant,
    totals: [Duration; 3],
}

impl ActivityClock {
    pub(crate) fn new(now: Instant) -> Self {
        Self { activity: Activity::WaitingForInput, since: now, totals: [Duration::ZERO; 3] }
    }

    #[inline]
    pub(crate) fn switch(&mut self, activity: Activity, now: Instant) {
        self.totals[self.activity as usize] += now - self.since;
        (self.activity, self.since) = (activity, now);
    }

    /// The time of each activity until `now`.
    pub(super) fn totals(&self, now: Instant) -> [Duration; 3] {
        let mut totals = self.totals;
        totals[self.activity as usize] += now - self.since;
        totals
    }
}
