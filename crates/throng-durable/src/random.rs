//! Random numbers for ids and pauses.

use std::{
    hash::{BuildHasher, RandomState},
    time::SystemTime,
};

use throng_runtime::{Backoff, Node};

/// Returns a number that no other call and no other program is likely to get. It is no secret.
pub(crate) fn random_u64() -> u64 {
    // The standard library seeds its hashers from the operating system.
    RandomState::new().hash_one(SystemTime::now())
}

/// Adds jitter, unless the clock is that of a test: a simulation has to repeat.
pub(crate) fn with_jitter(backoff: Backoff, share: f64, node: &Node) -> Backoff {
    if node.clock().is_virtual() { backoff } else { backoff.jitter(share) }
}
