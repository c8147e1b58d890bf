//! Decides whether a copy that is behind will catch up with its table. Pure.
//!
//! A *pass* ends when the copy has reached the head that the table had at the start of the pass, or has to
//! begin again at 0. It reads each key at most once. While a copy catches up, its passes get shorter, however
//! large the table is.

use std::time::Duration;

use tokio::time::Instant;

/// A copy is given up when its passes have not got shorter for this long, and [`STALLED_PASSES_MAX`] times.
pub(super) const STALL_TIMEOUT: Duration = Duration::from_secs(10);
const STALLED_PASSES_MAX: u32 = 5;

#[derive(Debug, Default)]
pub(super) struct Progress {
    /// The position at which the current pass ends.
    target: Option<u64>,
    pages: u64,
    pages_of_last_pass: Option<u64>,
    /// The passes that were not shorter than the pass before, and when the first of them ended.
    stalled_passes: u32,
    stalled_since: Option<Instant>,
}

impl Progress {
    /// Counts a page that has left the copy at `position`, before `head`. Returns whether the copy may still
    /// catch up.
    pub(super) fn count_page(&mut self, position: u64, head: u64, now: Instant) -> bool {
        self.pages += 1;
        if (1..*self.target.get_or_insert(head)).contains(&position) {
            return true;
        }
        let is_shorter = self.pages_of_last_pass.is_none_or(|before| self.pages < before);
        self.target = Some(head);
        self.pages_of_last_pass = Some(self.pages);
        self.pages = 0;
        if is_shorter {
            return true;
        }
        self.stalled_passes += 1;
        let stalled_for = now - *self.stalled_since.get_or_insert(now);
        self.stalled_passes < STALLED_PASSES_MAX || stalled_for < STALL_TIMEOUT
    }
}
