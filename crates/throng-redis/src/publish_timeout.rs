//! How long a connection may be silent while a batch is published (pure).
//!
//! With a fixed timeout, a large batch on a slow connection would fail each time it is repeated.

use std::time::Duration;

use crate::connection::TIMEOUT;

const TIMEOUT_MAX: Duration = Duration::from_secs(64);
/// Bytes that the buffers of the operating system and of proxies may take at once, and pass on slowly.
const BUFFERED_BYTES_MAX: usize = 4 << 20;
/// The rate at which buffered bytes are expected to pass on.
const SLOW_BYTES_PER_SECOND: usize = 128 << 10;

/// The time in which a slow connection carries the bytes of a batch that have been written to it.
pub(crate) fn transfer_time(bytes: usize) -> Duration {
    Duration::from_secs((bytes.min(BUFFERED_BYTES_MAX) / SLOW_BYTES_PER_SECOND) as u64)
}

/// The timeout of the next batch: twice the time that the last one took, within limits.
pub(crate) fn next_timeout(took: Duration) -> Duration {
    took.saturating_mul(2).clamp(TIMEOUT, TIMEOUT_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_timeout_doubles_after_a_timeout_and_returns_after_a_fast_batch() {
        for (took, next) in [(0, 2), (2, 4), (3, 6), (64, 64)] {
            assert_eq!(next_timeout(Duration::from_secs(took)), Duration::from_secs(next));
        }
    }
}
