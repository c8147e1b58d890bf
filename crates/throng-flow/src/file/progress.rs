//! Counts the files and bytes that a source has read.

use std::sync::Arc;

use parking_lot::Mutex;

/// Shows how far the reading of [`Files`](crate::Files) has come. Clones have the same counts.
///
/// ```no_run
/// # use throng_flow::{FileProgress, Files, Flow};
/// let progress = FileProgress::new();
/// let lines = Flow::text(Files::new("logs").progress(&progress)).lines();
/// // While the flow runs:
/// println!("{} of {} files", progress.counts().files_read, progress.counts().files);
/// ```
#[derive(Clone, Debug, Default)]
pub struct FileProgress(Arc<Mutex<FileCounts>>);

/// The counts of a [`FileProgress`]. They add up over all sources and runs that use it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct FileCounts {
    /// The files that were listed.
    pub files: u64,
    /// The files that were read to their end.
    pub files_read: u64,
    /// The size of the listed files on disk. A pipe has none.
    pub bytes: u64,
    /// The bytes that were read, before unpacking.
    pub bytes_read: u64,
    /// The records of CSV and JSON Lines files, including those that failed. Headers and empty rows do not
    /// count.
    pub records: u64,
    /// The rows above the headers of CSV files that were skipped as titles. Empty rows, and those above a
    /// `header_line`, do not count.
    pub title_rows: u64,
}

impl FileProgress {
    /// Makes one with all counts at zero.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the present counts.
    pub fn counts(&self) -> FileCounts {
        *self.0.lock()
    }

    pub(super) fn change(&self, change: impl FnOnce(&mut FileCounts)) {
        change(&mut self.0.lock());
    }
}
