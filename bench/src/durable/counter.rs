//! The state of each key, in durable processes and in the table (pure).

use bytes::Bytes;
use serde::{Deserialize, Serialize};

pub(super) const STATE_BYTES: usize = 256;
pub(super) const LARGE_STATE_BYTES: usize = 64 << 10;
static LARGE_PADDING: [u8; LARGE_STATE_BYTES - size_of::<u64>()] = [7; _];
pub(super) const PADDING: [u8; STATE_BYTES - size_of::<u64>()] = [7; _];

/// A count and its padding, together 256 bytes from the first addition on.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Counter {
    pub(super) count: u64,
    padding: Bytes,
}

impl Counter {
    /// Adds one, and returns the count.
    pub(super) fn add(&mut self) -> u64 {
        self.padding = Bytes::from_static(&PADDING);
        self.count += 1;
        self.count
    }

    /// As [`add`](Self::add), with a state of 64 KiB.
    pub(super) fn add_to_large(&mut self) -> u64 {
        self.padding = Bytes::from_static(&LARGE_PADDING);
        self.count += 1;
        self.count
    }

    pub(super) fn key(number: usize) -> String {
        format!("counter-{number}")
    }

    /// # Errors
    ///
    /// The count of a key is not the number of its acknowledged additions.
    pub(super) fn verify(key: usize, count: u64, acknowledged: u64) -> Result<(), String> {
        if count == acknowledged {
            return Ok(());
        }
        Err(format!("`{}` has the count {count} after {acknowledged} acknowledged calls", Counter::key(key)))
    }
}
