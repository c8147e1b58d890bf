//! Random numbers for ids and pauses.

use std::{
    hash::{BuildHasher, RandomState},
    sync::{
        LazyLock,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, SystemTime},
};

use siphasher::sip::SipHasher13;
use throng_runtime::Node;

/// Returns a number that no other call and no other program is likely to get. It is no secret.
pub fn random_u64() -> u64 {
    // The standard library seeds its hashers from the operating system.
    RandomState::new().hash_one(SystemTime::now())
}

/// As `random_u64`, and the numbers of one program ascend. Ids that are sorted then have the same order in
/// each run of a simulation.
pub fn ascending_id() -> u64 {
    // The highest bit is free, so that the sum does not wrap.
    static NEXT: LazyLock<AtomicU64> = LazyLock::new(|| AtomicU64::new(random_u64() >> 1));
    NEXT.fetch_add(1, Relaxed)
}

/// Shortens pauses by a random share. Under a test's clock the numbers follow from the name of the node, so
/// a simulation repeats, and its nodes still do not retry in step.
pub(crate) struct Jitter {
    seed: u64,
    draws: AtomicU64,
}

impl Jitter {
    pub(crate) fn new(node: &Node) -> Jitter {
        let of_name = || SipHasher13::new().hash(node.name().as_bytes());
        let seed = if node.clock().is_virtual() { of_name() } else { random_u64() };
        Jitter { seed, draws: AtomicU64::new(0) }
    }

    /// Removes up to `share` of a pause.
    pub(crate) fn shorten(&self, pause: Duration, share: f64) -> Duration {
        let random = SipHasher13::new_with_keys(self.seed, self.draws.fetch_add(1, Relaxed)).hash(&[]);
        pause.mul_f64(1.0 - share * (random as f64 / u64::MAX as f64))
    }
}
