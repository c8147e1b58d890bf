//! The schedule of an open-loop load (pure).

use std::time::{Duration, Instant};

use crate::histogram::Histogram;

/// Due times at a constant rate, `burst` messages at a time. A late message does not delay the following ones.
#[derive(Debug)]
pub(crate) struct Schedule {
    start: Instant,
    interval: Duration,
    burst: u64,
    total: u64,
    next: u64,
    behind: Histogram,
}

impl Schedule {
    /// `rate` is in messages per second, not in bursts.
    pub(crate) fn new(start: Instant, rate: f64, burst: u64, total: u64) -> Schedule {
        let burst = burst.max(1);
        let interval = Duration::from_secs_f64(burst as f64 / rate);
        Schedule { start, interval, burst, total, next: 0, behind: Histogram::default() }
    }

    /// Takes the next message if it is due: its number and its due time.
    pub(crate) fn take(&mut self, now: Instant) -> Option<(u64, Instant)> {
        let due = self.next_due()?;
        if due > now {
            return None;
        }
        self.behind.record(now - due);
        self.next += 1;
        Some((self.next - 1, due))
    }

    /// When the next message is due; `None` after the last one.
    pub(crate) fn next_due(&self) -> Option<Instant> {
        (self.next < self.total).then(|| self.due(self.next))
    }

    pub(crate) fn taken(&self) -> u64 {
        self.next
    }

    /// The delays with which messages were taken.
    pub(crate) fn behind(&self) -> &Histogram {
        &self.behind
    }

    fn due(&self, number: u64) -> Instant {
        let bursts = number / self.burst;
        self.start + Duration::from_secs_f64(self.interval.as_secs_f64() * bursts as f64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_message_does_not_delay_the_next() {
        let start = Instant::now();
        let mut schedule = Schedule::new(start, 10.0, 1, 3);
        assert_eq!(schedule.take(start), Some((0, start)));
        assert_eq!(schedule.take(start), None);
        let late = start + Duration::from_secs(9);
        assert_eq!(schedule.take(late), Some((1, start + Duration::from_millis(100))));
        assert_eq!(schedule.take(late), Some((2, start + Duration::from_millis(200))));
        assert_eq!(schedule.take(late), None);
        assert_eq!((schedule.taken(), schedule.next_due()), (3, None));
        assert_eq!(schedule.behind().max(), Some(Duration::from_millis(8_900)));
    }

    #[test]
    fn a_burst_is_due_at_once_and_the_rate_stays_the_same() {
        let start = Instant::now();
        let mut schedule = Schedule::new(start, 100.0, 10, 20);
        for number in 0..10 {
            assert_eq!(schedule.take(start), Some((number, start)));
        }
        assert_eq!(schedule.next_due(), Some(start + Duration::from_millis(100)));
    }
}
