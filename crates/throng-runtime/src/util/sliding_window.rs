//! Sliding window: limits the number of events within a period (pure).

use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

/// Counts events within a sliding window, up to a maximum.
#[derive(Debug)]
pub(crate) struct SlidingWindow {
    max: usize,
    period: Duration,
    /// Times of the events within the window, oldest first; at most `max`. Each is inserted and removed once,
    /// so the cost of an event does not depend on the history.
    recent: VecDeque<Instant>,
}

/// Capacity up to this is not shrunk.
const KEPT_CAPACITY: usize = 64;

impl SlidingWindow {
    pub(crate) fn new(max: usize, period: Duration) -> Self {
        Self { max, period, recent: VecDeque::new() }
    }

    /// Counts an event; false if it exceeds the maximum.
    ///
    /// The window is inclusive: an event that is exactly one period old still counts.
    pub(crate) fn admit(&mut self, now: Instant) -> bool {
        if self.max == usize::MAX {
            // No limit: nothing to remember.
            return true;
        }
        while self.recent.front().is_some_and(|&at| now.saturating_duration_since(at) > self.period) {
            self.recent.pop_front();
        }
        if self.recent.len() >= self.max {
            return false;
        }
        self.shrink();
        self.recent.push_back(now);
        true
    }

    /// Frees memory after a burst has left the window. Halving keeps the cost constant per event on average.
    fn shrink(&mut self) {
        let capacity = self.recent.capacity();
        if capacity > KEPT_CAPACITY && self.recent.len() < capacity / 4 {
            self.recent.shrink_to(capacity / 2);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Which of the events at these times, in milliseconds, are admitted.
    fn admitted(max: usize, period_ms: u64, at_ms: &[u64]) -> Vec<bool> {
        let start = Instant::now();
        let mut window = SlidingWindow::new(max, Duration::from_millis(period_ms));
        at_ms.iter().map(|&ms| window.admit(start + Duration::from_millis(ms))).collect()
    }

    #[test]
    fn s16_exactly_the_maximum_is_allowed_within_the_window() {
        assert_eq!(admitted(2, 5_000, &[0, 10, 20]), [true, true, false]);
        assert_eq!(admitted(3, 5_000, &[0, 1, 2, 3]), [true, true, true, false]);
    }

    #[test]
    fn s16_a_maximum_of_zero_refuses_the_first_restart() {
        assert_eq!(admitted(0, 5_000, &[0]), [false]);
    }

    #[test]
    fn s16_the_window_slides_and_is_inclusive() {
        assert_eq!(admitted(2, 5_000, &[0, 3_000, 5_000]), [true, true, false]);
        assert_eq!(admitted(2, 5_000, &[0, 3_000, 5_001, 8_000, 8_001]), [true, true, true, false, true]);
    }

    /// The cost of an event must not grow with the history, and only events within the window are kept.
    #[test]
    fn s16_the_cost_of_a_restart_does_not_grow_with_the_history() {
        let mut window = SlidingWindow::new(20_000, Duration::from_secs(5));
        let start = Instant::now();
        for ms in 0..100_000 {
            assert!(window.admit(start + Duration::from_millis(ms)));
        }
        assert_eq!(window.recent.len(), 5_001);
        // Ten per millisecond exceed the maximum, and no more than the maximum are kept.
        let admitted = (0..200_000).filter(|n| window.admit(start + Duration::from_millis(200_000 + n / 10)));
        assert!(admitted.count() >= 40_000);
        assert!(window.recent.len() <= 20_000);
        assert!(window.recent.capacity() <= 2 * 20_000);
    }

    #[test]
    fn s16_memory_is_freed_after_a_burst() {
        let mut window = SlidingWindow::new(100_000, Duration::from_secs(1));
        let start = Instant::now();
        for _ in 0..100_000 {
            assert!(window.admit(start));
        }
        for secs in 2..20 {
            assert!(window.admit(start + Duration::from_secs(secs)));
        }
        assert!(window.recent.capacity() <= 2 * KEPT_CAPACITY, "{}", window.recent.capacity());
    }

    #[test]
    fn s16_without_a_limit_nothing_is_kept() {
        let mut window = SlidingWindow::new(usize::MAX, Duration::from_secs(1));
        let now = Instant::now();
        assert!((0..1_000).all(|_| window.admit(now)));
        assert_eq!(window.recent.capacity(), 0);
    }
}
