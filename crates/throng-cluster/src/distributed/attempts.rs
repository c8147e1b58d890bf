//! `Attempts`: paces the retries of a request.

use std::time::Duration;

use throng_runtime::Backoff;
use tokio::time::Instant;

use super::watchers::NextChange;

const PAUSE_MIN: Duration = Duration::from_millis(1);
const PAUSE_MAX: Duration = Duration::from_millis(250);

/// Attempts with growing pauses, up to a time limit.
pub(super) struct Attempts {
    began: Instant,
    limit: Duration,
    failures: u32,
}

impl Attempts {
    pub(super) fn within(limit: Duration) -> Attempts {
        Attempts { began: Instant::now(), limit, failures: 0 }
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
        self.failures = self.failures.saturating_add(1);
        let pause = Backoff::new(PAUSE_MIN, PAUSE_MAX).delay(self.failures);
        change.within(pause.min(self.time_left())).await;
        !self.time_left().is_zero()
    }
}
