//! Chooses how many items a stage takes at once, and how often it reads the clock (pure).
//!
//! Cheap items travel in full batches. Expensive ones are taken singly, so that all stages get some of them.

use std::{mem, time::Duration};

/// The time that a stage should work on one batch.
const TARGET: Duration = Duration::from_micros(250);
/// Batches that take less time together are measured together, up to a number.
const MEASUREMENT_MIN: Duration = Duration::from_micros(20);
const STRIDE_MAX: u32 = 32;

pub(super) struct BatchSizer {
    /// The size of the next batch.
    pub(super) items: usize,
    items_max: usize,
    /// The number of batches between two measurements.
    stride: u32,
    /// The batches and their items since the last measurement.
    batches: u32,
    counted: usize,
}

impl BatchSizer {
    pub(super) fn new(items_max: usize) -> Self {
        Self { items: 1, items_max, stride: 1, batches: 0, counted: 0 }
    }

    /// Counts a batch.
    #[inline]
    pub(super) fn count(&mut self, items: usize) {
        self.batches += 1;
        self.counted += items;
    }

    #[inline]
    pub(super) fn should_measure(&self) -> bool {
        self.batches >= self.stride
    }

    /// Adapts to the time that the counted batches took.
    pub(super) fn record(&mut self, time: Duration) {
        let (batches, items, before) =
            (mem::take(&mut self.batches).max(1), mem::take(&mut self.counted), self.items);
        if time > 2 * TARGET * batches && items > 0 {
            self.items = ((items as f64 * TARGET.div_duration_f64(time)) as usize).max(1);
        } else if time < TARGET * batches && items / batches as usize >= self.items {
            self.items = self.items.saturating_mul(2).min(self.items_max);
        }
        self.stride = match time {
            _ if self.items != before || time > 4 * MEASUREMENT_MIN => 1,
            _ if time < MEASUREMENT_MIN => (2 * self.stride).min(STRIDE_MAX),
            _ => self.stride,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The batch size and the stride, after many full batches.
    fn settled(sizer: &mut BatchSizer, item_nanos: u64) -> (usize, u32) {
        for _ in 0..200 {
            sizer.count(sizer.items);
            if sizer.should_measure() {
                sizer.record(Duration::from_nanos(item_nanos * sizer.counted as u64));
            }
        }
        (sizer.items, sizer.stride)
    }

    #[test]
    fn the_size_follows_the_cost_of_items() {
        let sizes = [0, 10, 10_000, 5_000_000].map(|nanos| settled(&mut BatchSizer::new(512), nanos));
        assert_eq!(sizes, [(512, 32), (512, 4), (32, 1), (1, 1)]);
    }

    #[test]
    fn items_that_become_expensive_are_taken_singly_again() {
        let mut sizer = BatchSizer::new(512);
        assert_eq!([settled(&mut sizer, 0), settled(&mut sizer, 5_000_000)], [(512, 32), (1, 1)]);
    }
}
