//! Decides when a checkpoint begins, and when the writer has to wait for it (U71). Pure.

use crate::backend::tree::tables::Layer;

/// A checkpoint may copy a page for each row.
pub(super) const PAGE_BYTES: usize = 4096;
const BUFFER_BYTES_MIN: usize = 16 << 10;
/// A start applies the log again, so its length is limited even if it overwrites few keys.
const LOGGED_FACTOR: usize = 2;
/// Large rows share no pages, so they gain little from waiting. They may fill this share of the buffer.
const LARGE_SHARE: usize = 8;
/// A checkpoint may need this share of the free space, because it frees the old pages only at its end.
const FREE_SHARE: u64 = 4;
/// Checkpoints of this many rows a second cost little. Under more load they wait, and share more pages.
const ROWS_PER_TICK: usize = 100;
const TICKS_MAX: usize = 10;
/// Writing a row costs about as much as passing this many removals in scans.
const REMOVALS_PER_ROW: usize = 16;
/// The share of the buffer that the writer may fill before the checkpoint has made any progress.
const HEAD_START: f64 = 0.25;

#[derive(Debug)]
pub(super) struct Pace {
    pub(super) bytes_max: usize,
    pub(super) free_bytes: u64,
    /// The seconds for which the active layer has had rows.
    pub(super) ticks: usize,
}

impl Pace {
    pub(super) fn new(bytes_max: usize) -> Pace {
        Pace { bytes_max: bytes_max.max(BUFFER_BYTES_MIN), free_bytes: u64::MAX, ticks: 0 }
    }

    /// Counts a second, and returns whether the active layer is to be written.
    pub(super) fn tick(&mut self, rows: usize, passed_removals: usize) -> bool {
        if rows == 0 {
            return false;
        }
        self.ticks += 1;
        self.ticks >= TICKS_MAX || rows <= self.ticks * ROWS_PER_TICK + passed_removals / REMOVALS_PER_ROW
    }

    /// `progress` is the share of its rows that the running checkpoint has written. The room grows with it,
    /// so the writer waits often and briefly.
    pub(super) fn has_room(&self, active: &Layer, progress: f64) -> bool {
        let memory =
            active.bytes.max(active.logged_bytes / LOGGED_FACTOR).max(active.large_bytes * LARGE_SHARE)
                as f64;
        let disk = (active.logged_bytes + active.bytes + active.rows() * PAGE_BYTES) as f64;
        let share = HEAD_START + (1.0 - HEAD_START) * progress;
        memory <= share * self.bytes_max as f64 && disk <= share * (self.free_bytes / FREE_SHARE) as f64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn u71_few_rows_are_written_each_second_and_many_after_ten_unless_scans_pass_them() {
        let seconds = |rows, passed_removals| {
            let mut pace = Pace::new(0);
            (1..100).find(|_| pace.tick(rows, passed_removals))
        };
        assert_eq!([0, 100, 250, 5_000].map(|rows| seconds(rows, 0)), [None, Some(1), Some(3), Some(10)]);
        assert_eq!(seconds(90_000, 2_000_000), Some(1));
    }

    #[test]
    fn u71_large_rows_fill_only_a_share_of_the_buffer() {
        let pace = Pace::new(64 << 20);
        let mut active = Layer::default();
        active.bytes = 9 << 20;
        assert!(pace.has_room(&active, 1.0));
        active.large_bytes = active.bytes;
        assert!(!pace.has_room(&active, 1.0));
    }

    #[test]
    fn u71_the_room_grows_with_the_checkpoint_and_shrinks_with_the_disk() {
        let mut pace = Pace::new(1_000_000);
        let mut active = Layer::default();
        active.bytes = 600_000;
        assert_eq!([0.0, 0.4, 0.5].map(|progress| pace.has_room(&active, progress)), [false, false, true]);
        pace.free_bytes = 2_000_000;
        assert!(!pace.has_room(&active, 1.0));
    }
}
