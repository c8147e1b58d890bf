//! The options of a store in a folder.

use std::time::Duration;

use serde::Deserialize;

/// Options of [`open_with`](crate::open_with). They can be part of a program's settings.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct StoreOptions {
    /// The most memory for pages of the file. Other pages are read from the operating system. The write
    /// buffer has the same size. Default: 64 MiB.
    pub cache_bytes_max: usize,
    /// The store reads its whole file once in this time, to find damage early. It reads at most 8 MiB a
    /// second, so a large file takes longer. Default: 1 minute.
    pub scrub_interval: Duration,
}

impl StoreOptions {
    /// Changes some of the options.
    #[must_use]
    pub fn with(mut self, change: impl FnOnce(&mut StoreOptions)) -> StoreOptions {
        change(&mut self);
        self
    }
}

impl Default for StoreOptions {
    fn default() -> StoreOptions {
        StoreOptions { cache_bytes_max: 64 << 20, scrub_interval: Duration::from_secs(60) }
    }
}
