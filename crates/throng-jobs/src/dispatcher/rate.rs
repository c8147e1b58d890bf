//! Rate limits: a sliding window of grants (H10). Pure.
//!
//! A token bucket would allow twice the limit within one period. A window is part of each commit, so grants
//! that are close in time share an entry, which counts a little longer than they have to.

use std::time::Duration;

use crate::{
    format::{RateWindow, Timestamp},
    queue::Rate,
};

const ENTRIES_PER_PERIOD: u32 = 64;

impl RateWindow {
    /// Forgets the grants that no longer count, and caps future times, which a clock that was ahead has left.
    pub(super) fn advance(&mut self, rate: Rate, now: Timestamp) {
        self.0.retain(|(time, _)| time.plus(rate.period) > now);
        let latest = now.plus(resolution(rate));
        for (time, _) in &mut self.0 {
            *time = latest.min(*time);
        }
    }

    pub(super) fn add(&mut self, rate: Rate, at: Timestamp) {
        match self.find(rate, at) {
            Ok(index) => self.0[index].1 += 1,
            Err(index) => self.0.insert(index, (at.plus(resolution(rate)), 1)),
        }
    }

    /// Counts a grant from the start of its attempt. Otherwise a late burst and a prompt burst would reach
    /// another service within one period.
    pub(super) fn postpone(&mut self, rate: Rate, granted: Timestamp, started: Timestamp) {
        if started <= granted {
            return;
        }
        if let Ok(index) = self.find(rate, granted) {
            if self.0[index].0 >= started {
                return;
            }
            self.0[index].1 -= 1;
            self.0.retain(|(_, grants)| *grants > 0);
        }
        self.add(rate, started);
    }

    /// If the window is full, the time at which its oldest grants stop counting.
    pub(super) fn full_until(&self, rate: Rate) -> Option<Timestamp> {
        let grants: u64 = self.0.iter().map(|(_, grants)| u64::from(*grants)).sum();
        let (oldest, _) = self.0.first()?;
        (grants >= rate.starts.into()).then(|| oldest.plus(rate.period))
    }

    /// The entry that a grant at this time belongs to, or its place.
    fn find(&self, rate: Rate, at: Timestamp) -> Result<usize, usize> {
        let index = self.0.partition_point(|(time, _)| *time < at);
        match self.0.get(index) {
            Some((time, _)) if *time <= at.plus(resolution(rate)) => Ok(index),
            _ => Err(index),
        }
    }
}

/// The span of time within which grants share an entry.
fn resolution(rate: Rate) -> Duration {
    if rate.starts <= ENTRIES_PER_PERIOD { Duration::ZERO } else { rate.period / ENTRIES_PER_PERIOD }
}

#[cfg(test)]
mod tests {
    use throng_test_support::Rng;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn h10_no_period_has_more_grants_than_the_rate_and_a_backlog_reaches_most_of_it() {
        let mut rng = Rng::new("rates");
        for starts in [1, 7, 64, 65, 100, 1_000] {
            let rate = Rate { starts, period: SECOND };
            let mut window = RateWindow::default();
            let mut grants = Vec::new();
            let mut now = Timestamp(0);
            while now.0 < 20_000_000 {
                window.advance(rate, now);
                match window.full_until(rate) {
                    Some(until) => now = until,
                    None => {
                        window.add(rate, now);
                        grants.push(now);
                        now.0 += rng.below(1_000_u64);
                    }
                }
                assert!(window.0.len() <= 66, "{starts}: {window:?}");
            }
            let starts = starts as usize;
            assert!(grants.windows(starts + 1).all(|run| run[starts].since(run[0]) >= SECOND), "{starts}");
            assert!(grants.len() >= 19 * starts, "{starts}: {}", grants.len());
        }
    }

    #[test]
    fn h10_a_late_start_counts_from_then_and_a_clock_that_was_ahead_costs_one_period() {
        let rate = Rate { starts: 1, period: SECOND };
        let mut window = RateWindow::default();
        window.add(rate, Timestamp(0));
        window.postpone(rate, Timestamp(0), Timestamp(300_000));
        assert_eq!(window.full_until(rate), Some(Timestamp(1_300_000)));
        window.advance(rate, Timestamp(5));
        assert_eq!(window.full_until(rate), Some(Timestamp(1_000_005)));
    }
}
