//! `Attempts`: paces the retries of a request.

use std::time::Duration;

use tokio::time::Instant;

use super::watchers::NextChange;

const PAUSE_MIN: Duration = Duration::from_millis(1);
const PAUSE_MAX: Duration = Duration::from_millis(250);

/// Attempts with growing pauses, up to a time limit.
pub(super) struct Attempts {
    began: Instant,
    limit: Duration,
    pause: Duration,
}

impl Attempts {
    pub(super) fn within(limit: Duration) -> Attempts {
        Attempts { began: Instant::now(), limit, pause: PAUSE_MIN }
    }

    /// Sets another limit, from the first attempt on.
    pub(super) fn set_limit(&mut self, limit: Duration) {
        self.limit = limit;
    }

    pub(super) fn time_left(&self) -> Duration {
        self.limit.saturating_sub(self.began.elapsed())
    }

    /// Waits for the next attempt, at most until the key changes. Returns false if the time is over.
    pub(super) async fn pause(&mut self, change: NextChange) -> bool {
        change.within(self.pause.min(self.time_left())).await;
        self.pause = (2 * self.pause).min(PAUSE_MAX);
        !self.time_left().is_zero()
    }
}
