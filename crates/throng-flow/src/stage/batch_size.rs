//! Chooses how many items a stage takes at once (pure).
//!
//! Cheap items travel in full batches. Expensive ones are taken singly, so that all stages get some of them.

use std::time::Duration;

/// The time that a stage should work on one batch.
const TARGET: Duration = Duration::from_micros(500);

pub(super) struct BatchSize {
    pub(super) items: usize,
    max: usize,
}

impl BatchSize {
    pub(super) fn new(max: usize) -> Self {
        Self { items: 1, max }
    }

    /// Adapts to the time that a batch of `items` took.
    #[inline]
    pub(super) fn record(&mut self, items: usize, time: Duration) {
        if time > 2 * TARGET && items > 0 {
            self.items = ((items as f64 * TARGET.div_duration_f64(time)) as usize).max(1);
        } else if time < TARGET && items >= self.items {
            self.items = self.items.saturating_mul(2).min(self.max);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settled_size(item_micros: u64) -> usize {
        let mut size = BatchSize::new(512);
        for _ in 0..20 {
            size.record(size.items, Duration::from_micros(item_micros * size.items as u64));
        }
        size.items
    }

    #[test]
    fn the_size_follows_the_cost_of_items() {
        assert_eq!([0, 10, 100, 5_000].map(settled_size), [512, 64, 8, 1]);
    }

    #[test]
    fn one_slow_batch_reduces_the_size_at_once() {
        let mut size = BatchSize { items: 512, max: 512 };
        size.record(512, Duration::from_secs(1));
        assert_eq!(size.items, 1);
    }
}
