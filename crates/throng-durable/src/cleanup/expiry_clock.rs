//! The time by which stored replies expire (U14).
//!
//! A wall clock that is set ahead by a day would expire all idempotency keys at once. So a jump forward
//! counts only when the replies from before it have been kept for their period.

use std::{collections::VecDeque, time::Duration};

use crate::time::Timestamp;

/// A smaller difference between the wall clock and the monotonic clock is drift.
const JUMP_MIN: Duration = Duration::from_secs(1);

pub(super) struct ExpiryClock {
    delay: Duration,
    /// The last reading before each recent jump forward, and the latest reading.
    readings: VecDeque<Reading>,
}

#[derive(Clone, Copy)]
struct Reading {
    monotonic: Duration,
    wall: Timestamp,
}

impl ExpiryClock {
    /// A jump counts when `delay` has passed since the last reading before it.
    pub(super) fn new(delay: Duration) -> ExpiryClock {
        ExpiryClock { delay, readings: VecDeque::new() }
    }

    /// Returns `wall` without its recent jumps forward.
    pub(super) fn read(&mut self, monotonic: Duration, wall: Timestamp) -> Timestamp {
        let projected = |reading: &Reading| reading.wall.plus(monotonic.saturating_sub(reading.monotonic));
        self.readings.retain(|reading| {
            let is_recent = monotonic.saturating_sub(reading.monotonic) < self.delay;
            is_recent && wall.since(projected(reading)) >= JUMP_MIN
        });
        self.readings.push_back(Reading { monotonic, wall });
        projected(&self.readings[0])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn u14_a_jump_forward_counts_after_the_delay_and_a_jump_back_at_once() {
        let mut clock = ExpiryClock::new(Duration::from_secs(100));
        let mut read = |monotonic: u64, wall: u64| {
            clock.read(Duration::from_secs(monotonic), Timestamp(wall * 1_000_000)).0 / 1_000_000
        };
        assert_eq!(read(0, 5_000), 5_000);
        assert_eq!(read(10, 9_010), 5_010);
        assert_eq!(read(99, 9_099), 5_099);
        assert_eq!(read(100, 9_100), 9_100);
        assert_eq!(read(110, 1_110), 1_110);
        // The replies of the time in which the clock was behind outlast its correction.
        assert_eq!(read(120, 9_120), 1_120);
    }
}
