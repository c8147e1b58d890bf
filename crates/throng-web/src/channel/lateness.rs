//! Decides whether a push has waited too long in its channel's mailbox. Pure.
//!
//! A channel handles one push at a time. If each takes longer than the client's pause between two, the
//! mailbox grows, and the channel works on pushes whose client has given up. Refusing only those would keep
//! the wait at its limit. So after a late push, the channel keeps its mailbox short for a while.

use std::time::Duration;

use tokio::time::Instant;

/// After a late push, the limit is this many times shorter.
const SHORTENING: u32 = 10;

#[derive(Debug, Default)]
pub(super) struct Lateness {
    /// When the last late push was found. It is boxed, because most channels never have one.
    last_late: Option<Box<Instant>>,
}

impl Lateness {
    pub(super) fn is_late(&mut self, received: Instant, now: Instant, wait_max: Duration) -> bool {
        self.last_late.take_if(|last| now.duration_since(**last) > wait_max);
        let limit = if self.last_late.is_some() { wait_max / SHORTENING } else { wait_max };
        let is_late = now.duration_since(received) > limit;
        if is_late {
            **self.last_late.get_or_insert_with(|| Box::new(now)) = now;
        }
        is_late
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_a_late_push_the_limit_is_short_until_none_was_late_for_a_whole_limit() {
        let start = Instant::now();
        let mut lateness = Lateness::default();
        // The milliseconds at which a push is received and taken, and whether it is late.
        let pushes = [
            (0, 5_000, false),
            (0, 5_001, true),
            (4_000, 5_001, true),
            (4_600, 5_001, false),
            (9_000, 10_000, true),
            (14_000, 15_001, false),
        ];
        for (received, taken, is_late) in pushes {
            let [received, now] = [received, taken].map(|at| start + Duration::from_millis(at));
            assert_eq!(lateness.is_late(received, now, Duration::from_secs(5)), is_late, "at {taken}");
        }
    }
}
