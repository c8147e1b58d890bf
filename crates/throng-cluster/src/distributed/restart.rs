//! `Restart`: decides when a permanent process is restarted (pure).

use std::time::Duration;

use throng_runtime::Backoff;
use tokio::time::Instant;

/// The pause before the second restart in a row. It doubles with each further one.
const RESTART_PAUSE_MIN: Duration = Duration::from_millis(10);
/// The longest pause. A process that runs for this time has recovered.
pub(super) const RESTART_PAUSE_MAX: Duration = Duration::from_secs(10);
/// Restarts in a row after which a failed start is tried on another node.
const RESTARTS_ON_ONE_NODE: u32 = 3;

/// The latest restart of a permanent process.
pub(super) struct Restart {
    /// Restarts in a row.
    count: u32,
    pub(super) at: Instant,
}

impl Restart {
    pub(super) fn after(previous: Option<&Restart>, now: Instant) -> Restart {
        let count = previous.map_or(0, |previous| previous.count);
        let pause = if count == 0 {
            Duration::ZERO
        } else {
            Backoff::new(RESTART_PAUSE_MIN, RESTART_PAUSE_MAX).delay(count)
        };
        Restart { count: count.saturating_add(1), at: now + pause }
    }

    pub(super) fn is_persistent(&self) -> bool {
        self.count > RESTARTS_ON_ONE_NODE
    }
}
