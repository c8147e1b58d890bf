//! Rate limiter for many keys, in a fixed amount of memory.

use std::{
    fmt,
    hash::{BuildHasher, Hash, RandomState},
    time::{Duration, Instant},
};

use super::gcra::{Gcra, Quota};
use crate::{scheduler, sync::Mutex};

/// Keys per group. A key can only be evicted when its whole group is in use.
const WAYS: usize = 16;
/// Expected keys per group. More than [`WAYS`] fall into one group once in 70,000 times.
const EXPECTED: usize = 5;

/// Limits the rate of events for each key: a customer, an address, a token.
///
/// Uses 54 bytes for each key of its capacity, allocated at the start. A key needs no memory once its quota
/// is unused again. With more active keys than the capacity, those that have used least are evicted: some
/// keys may then exceed their quota, and none gets less.
///
/// The quota applies to this program. If several programs serve the same keys, divide the quota among them.
pub struct RateLimiter {
    quota: Quota,
    epoch: Instant,
    hasher: RandomState,
    groups: Box<[Mutex<[Used; WAYS]>]>,
}

/// State of a key, given by its hash.
#[derive(Clone, Copy, Default)]
struct Used {
    key: u64,
    quota: Gcra,
}

/// A key has exhausted its quota.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("rate limit exceeded; retry after {retry_after:.1?}")]
#[non_exhaustive]
pub struct RateLimited {
    /// Time until the next event is allowed.
    pub retry_after: Duration,
}

impl RateLimiter {
    /// Makes a rate limiter with a capacity of `keys` keys that are active at the same time.
    pub fn new(quota: Quota, keys: usize) -> Self {
        let groups = (0..keys.div_ceil(EXPECTED).max(1)).map(|_| Mutex::default()).collect();
        Self { quota, epoch: scheduler::now(), hasher: RandomState::new(), groups }
    }

    /// Takes one event from the key's quota.
    ///
    /// # Errors
    ///
    /// The quota is exhausted; nothing is taken.
    pub fn take(&self, key: impl Hash) -> Result<(), RateLimited> {
        let now = scheduler::now().saturating_duration_since(self.epoch);
        let key = self.hasher.hash_one(key);
        let mut group = self.groups[self.group_of(key)].lock();
        let place = group.iter().position(|used| used.key == key).unwrap_or_else(|| {
            let least = (0..WAYS).min_by_key(|&place| group[place].quota).unwrap_or_default();
            group[least] = Used { key, quota: Gcra::default() };
            least
        });
        group[place].quota.take(&self.quota, 1, now).map_err(|retry_after| RateLimited { retry_after })
    }

    /// Gives a key its whole quota back, as after a successful login.
    pub fn reset(&self, key: impl Hash) {
        let key = self.hasher.hash_one(key);
        if let Some(used) = self.groups[self.group_of(key)].lock().iter_mut().find(|used| used.key == key) {
            used.quota = Gcra::default();
        }
    }

    fn group_of(&self, hash: u64) -> usize {
        ((u128::from(hash) * self.groups.len() as u128) >> 64) as usize
    }
}

impl fmt::Debug for RateLimiter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let keys = self.groups.len() * EXPECTED;
        f.debug_struct("RateLimiter").field("quota", &self.quota).field("keys", &keys).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn o13_each_of_many_keys_has_exactly_its_burst() {
        const KEYS: usize = if cfg!(debug_assertions) { 100_000 } else { 1_000_000 };
        let limiter = RateLimiter::new(Quota::new(1, 3), KEYS);
        let mut passed = 0;
        for _ in 0..5 {
            passed += (0..KEYS).filter(|key| limiter.take(key).is_ok()).count();
        }
        // Of a million keys, about sixty are expected to be evicted.
        assert!((3 * KEYS..=3 * KEYS + KEYS / 1_000).contains(&passed), "{passed}");
        let bytes = size_of_val(&*limiter.groups) / KEYS;
        assert!(bytes <= 64, "{bytes} bytes for each key");
    }

    #[tokio::test(start_paused = true)]
    async fn o13_the_quota_recovers_and_a_refusal_says_when() {
        let limiter = RateLimiter::new(Quota::new(10, 2), 10);
        assert!(limiter.take("a").is_ok() && limiter.take("a").is_ok());
        let refused = limiter.take("a").unwrap_err();
        assert_eq!(refused.retry_after, Duration::from_millis(100));
        assert!(limiter.take("b").is_ok(), "another key has its own quota");
        tokio::time::advance(refused.retry_after).await;
        assert!(limiter.take("a").is_ok());
        assert!(limiter.take("a").is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn o13_above_its_capacity_the_limiter_evicts_keys_that_used_least() {
        let limiter = RateLimiter::new(Quota::new(1, 1_000), 1);
        for _ in 0..1_000 {
            limiter.take("busy").unwrap();
        }
        for stranger in 0..100_000 {
            limiter.take(stranger).unwrap();
        }
        assert!(limiter.take("busy").is_err(), "it is still known");
    }
}
