//! How long Redis may take to acknowledge a batch (pure).
//!
//! With a fixed timeout, a large batch on a slow connection would fail each time it is repeated.

use std::time::Duration;

use crate::connection::TIMEOUT;

pub(crate) const TIMEOUT_MAX: Duration = Duration::from_secs(64);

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
