//! The size of the next batch that is published (pure).
//!
//! A batch must be acknowledged within [`TIMEOUT`]. Over a slow connection, a large one would fail each time it is repeated.

use std::time::Duration;

use crate::connection::TIMEOUT;

const BYTES_MIN: usize = 4 << 10;
const BYTES_MAX: usize = 1 << 20;

/// Bytes that are published in one pipeline, unless a single message has more.
#[derive(Debug)]
pub(crate) struct BatchLimit(usize);

impl Default for BatchLimit {
    fn default() -> BatchLimit {
        BatchLimit(BYTES_MAX)
    }
}

impl BatchLimit {
    pub(crate) fn bytes(&self) -> usize {
        self.0
    }

    /// Allows twice this batch, if that would have been in time.
    pub(crate) fn published(&mut self, bytes: usize, took: Duration) {
        if took < TIMEOUT / 3 {
            self.0 = self.0.max(bytes.saturating_mul(2)).min(BYTES_MAX);
        }
    }

    /// Allows a quarter of this batch.
    pub(crate) fn failed(&mut self, bytes: usize) {
        self.0 = (bytes / 4).clamp(BYTES_MIN, BYTES_MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_shrinks_after_a_failure_and_grows_after_quick_batches() {
        let mut limit = BatchLimit::default();
        limit.failed(100_000);
        assert_eq!(limit.bytes(), 25_000);
        limit.published(25_000, TIMEOUT / 2);
        limit.published(100, Duration::ZERO);
        assert_eq!(limit.bytes(), 25_000);
        limit.failed(100);
        assert_eq!(limit.bytes(), BYTES_MIN);
        for _ in 0..10 {
            limit.published(limit.bytes(), Duration::ZERO);
        }
        assert_eq!(limit.bytes(), BYTES_MAX);
    }
}
