//! Random numbers for ids.

use std::{
    hash::{BuildHasher, RandomState},
    time::SystemTime,
};

/// Returns a number that no other call and no other program is likely to get. It is no secret.
pub(crate) fn random_u64() -> u64 {
    // The standard library seeds its hashers from the operating system.
    RandomState::new().hash_one(SystemTime::now())
}
