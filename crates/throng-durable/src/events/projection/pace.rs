//! Decides the size of a runner's next batch, and when a failure stops it (O30). Pure.
//!
//! A batch that fails is halved until one event is left. So the event to blame is found whatever the failure
//! is: an error, a panic, a constraint that is checked at the commit, or a commit that is too large.

use std::time::Duration;

use crate::events::PAGE_EVENTS_MAX;

const ATTEMPTS_MAX: u32 = 5;
/// The pause after the first failure of an event. Each further pause is twice as long.
const FIRST_PAUSE: Duration = Duration::from_millis(100);

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Pace {
    /// The most events of the next batch.
    pub(super) limit: usize,
    /// The failures of the next event, in a batch of its own.
    failures: u32,
}

impl Pace {
    pub(super) const FULL: Pace = Pace { limit: PAGE_EVENTS_MAX, failures: 0 };

    pub(super) fn succeed(&mut self) {
        *self = Pace { limit: (self.limit * 2).min(PAGE_EVENTS_MAX), failures: 0 };
    }

    /// Halves the batch after one of this size.
    pub(super) fn shrink(&mut self, events: usize) {
        self.limit = (events / 2).max(1);
    }

    /// Returns the pause before the next attempt, or `None` to stop.
    pub(super) fn fail(&mut self, events: usize) -> Option<Duration> {
        self.shrink(events);
        if events > 1 {
            return Some(Duration::ZERO);
        }
        self.failures = (self.failures + 1) % ATTEMPTS_MAX;
        self.failures.checked_sub(1).map(|earlier| FIRST_PAUSE * (1 << earlier))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn o30_a_failing_event_is_found_in_few_batches_and_tried_five_times() {
        for failing in 0..2 * PAGE_EVENTS_MAX {
            let mut pace = Pace::FULL;
            let mut done = 0;
            let mut batches = 0;
            let mut waited = Duration::ZERO;
            loop {
                batches += 1;
                if done + pace.limit <= failing {
                    done += pace.limit;
                    pace.succeed();
                } else if let Some(pause) = pace.fail(pace.limit) {
                    waited += pause;
                } else {
                    break;
                }
            }
            assert_eq!((done, waited), (failing, Duration::from_millis(1_500)));
            assert!(batches < 50, "{batches} batches for the event {failing}");
        }
    }
}
