//! Decides when a running query has to stop (U87).

use std::{
    fs,
    sync::Weak,
    time::{self, Duration},
};

use tokio::time::Instant;

/// The steps of SQLite between two looks at the limits.
pub(super) const CHECKED_STEPS: u16 = 1_000;
/// In memory, a query is limited as if SQLite took this many steps a second (U92).
const STEPS_PER_SECOND: u32 = 10_000_000;
const WRITES_CHECK_INTERVAL: Duration = Duration::from_millis(10);

pub(super) struct Limits {
    /// The query is interrupted when its caller drops this.
    caller: Weak<()>,
    timeout: Duration,
    clock: Clock,
    temporary_bytes_max: u64,
    writes_checked_at: time::Instant,
    /// What the thread had written at the first look.
    written_before: Option<u64>,
}

pub(super) enum Clock {
    Since(Instant),
    Simulated(Duration),
}

#[derive(Clone, Copy)]
pub(super) enum Exceeded {
    Time,
    TemporaryBytes(u64),
}

impl Limits {
    pub(super) fn new(caller: Weak<()>, timeout: Duration, clock: Clock, temporary_bytes_max: u64) -> Limits {
        let writes_checked_at = time::Instant::now();
        Limits { caller, timeout, clock, temporary_bytes_max, writes_checked_at, written_before: None }
    }

    /// The thread of the query calls it after each [`CHECKED_STEPS`].
    pub(super) fn check(&mut self) -> Result<(), Exceeded> {
        let elapsed = match &mut self.clock {
            Clock::Since(queued_at) => queued_at.elapsed(),
            Clock::Simulated(elapsed) => {
                *elapsed += Duration::from_secs(CHECKED_STEPS.into()) / STEPS_PER_SECOND;
                *elapsed
            }
        };
        if elapsed > self.timeout || self.caller.strong_count() == 0 {
            return Err(Exceeded::Time);
        }
        if self.writes_checked_at.elapsed() >= WRITES_CHECK_INTERVAL
            && let Some(written) = bytes_written_by_thread()
        {
            self.writes_checked_at = time::Instant::now();
            if written - *self.written_before.get_or_insert(written) > self.temporary_bytes_max {
                return Err(Exceeded::TemporaryBytes(self.temporary_bytes_max));
            }
        }
        Ok(())
    }
}

/// SQLite has no limit for the files in which it sorts, and a reader writes nothing else. Only Linux tells.
fn bytes_written_by_thread() -> Option<u64> {
    let counters = fs::read_to_string("/proc/thread-self/io").ok()?;
    counters.lines().find_map(|line| line.strip_prefix("wchar: "))?.parse().ok()
}
