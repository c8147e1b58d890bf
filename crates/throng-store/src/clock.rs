//! The time of entries: milliseconds since the Unix epoch.

use std::time::{Duration, UNIX_EPOCH};

use tokio::time::Instant;

/// The later of the system's time, which goes on during a suspend, and tokio's clock, which tests can advance.
pub(crate) struct Clock {
    started: Instant,
    started_millis: u64,
}

impl Clock {
    pub(crate) fn new() -> Self {
        Self { started: Instant::now(), started_millis: system_millis() }
    }

    pub(crate) fn now(&self) -> u64 {
        system_millis().max(self.started_millis + millis(self.started.elapsed()))
    }
}

fn system_millis() -> u64 {
    millis(UNIX_EPOCH.elapsed().unwrap_or_default())
}

pub(crate) fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
