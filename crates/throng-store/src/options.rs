//! The options of a table.

use std::{path::PathBuf, time::Duration};

use serde::Deserialize;

/// Options of a [`Table`](crate::Table). They can be part of a program's settings.
///
/// [`open`](crate::TableBuilder::open) refuses a limit of zero, and an `expire_after` below 1 ms.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct TableOptions {
    /// The file that keeps a copy. It is created if it is missing; its folder has to exist. Default: none.
    pub disk: Option<PathBuf>,
    /// Each entry is removed this long after it was last written. Default: never. The time goes on while the
    /// program does not run, and setting the system's clock back does not extend it.
    pub expire_after: Option<Duration>,
    /// New keys beyond this number are refused. Default: 10 million.
    pub entries_max: usize,
    /// Writes beyond this encoded size of all keys and values are refused. Default: 1 GiB. Their memory is
    /// usually larger.
    pub bytes_max: usize,
}

impl TableOptions {
    /// Changes some of the options.
    #[must_use]
    pub fn with(mut self, change: impl FnOnce(&mut TableOptions)) -> TableOptions {
        change(&mut self);
        self
    }
}

impl Default for TableOptions {
    fn default() -> TableOptions {
        TableOptions { disk: None, expire_after: None, entries_max: 10_000_000, bytes_max: 1 << 30 }
    }
}
