//! Decides how long a workflow that waits stays in memory (H22). Pure.
//!
//! Each resumption replays all steps, so a workflow that suspended for each child or signal would take
//! quadratic time. The wait grows with the number of steps, which keeps replays a small share of the time.

use std::time::Duration;

use tokio::time::Instant;

/// A shorter workflow is replayed as fast as it is resumed.
const STEPS_MIN: u64 = 16;
const TIME_PER_STEP: Duration = Duration::from_millis(5);
const TIME_MAX: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct Linger {
    /// The number of completed steps, and since when the workflow has waited with that number.
    idle: Option<(u64, Instant)>,
}

impl Linger {
    /// How much longer a workflow with this number of completed steps waits before it suspends.
    pub(super) fn time_left(&mut self, steps: u64, now: Instant) -> Duration {
        if steps < STEPS_MIN {
            return Duration::ZERO;
        }
        self.idle.take_if(|(earlier_steps, _)| *earlier_steps != steps);
        let (_, since) = *self.idle.get_or_insert((steps, now));
        let time = TIME_PER_STEP.saturating_mul(u32::try_from(steps).unwrap_or(u32::MAX)).min(TIME_MAX);
        time.saturating_sub(now - since)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn h22_the_wait_grows_with_the_steps_and_begins_anew_after_each_step() {
        let start = Instant::now();
        let mut linger = Linger::default();
        let mut left = |steps, at| linger.time_left(steps, start + Duration::from_millis(at)).as_millis();
        assert_eq!([left(15, 0), left(20, 0), left(20, 60), left(20, 100)], [0, 100, 40, 0]);
        assert_eq!([left(21, 100), left(10_000, 200)], [105, 2_000]);
    }
}
