//! Files as sources and sinks.
//!
//! ```text
//!   listing ─► opening ─► unpacking ─► chunks ══► text | json_lines | csv ─► steps ─► output
//!   one stage at a time, for each open file        all stages                          one stage
//! ```
//!
//! A chunk has whole lines or records, so stages parse chunks independently of each other.

mod chunks;
#[cfg(feature = "csv")]
mod csv;
mod cursor;
mod decoding;
#[cfg(feature = "json")]
pub(crate) mod json_lines;
mod lines;
mod listing;
#[cfg(feature = "json")]
mod numbers;
mod opening;
#[cfg(feature = "json")]
mod output;
#[cfg(feature = "json")]
mod partial_file;
#[cfg(feature = "glob")]
mod patterns;
mod progress;
#[cfg(feature = "json")]
mod quoted_numbers;
#[cfg(feature = "json")]
mod records;
mod text;
#[cfg(feature = "time-zones")]
mod time;
mod unpacking;
mod words;

use std::path::{Path, PathBuf};

#[cfg(feature = "csv")]
pub use self::csv::CsvOutput;
use self::decoding::Fallback;
#[cfg(feature = "time-zones")]
pub use self::time::{DateOrder, RecordTime, RecordTimeError};
pub use self::{
    progress::{FileCounts, FileProgress},
    text::{Text, TextFile},
};

/// The files that a flow reads, with options. A path converts into it.
///
/// A path names a file, a pipe, or a folder with all its subfolders. With the feature `glob` it may be a
/// pattern, such as `logs/**/*.csv.gz`. Hidden files are left out of folders and patterns. Each file is read
/// once.
///
/// The files are listed when the flow runs, and are read in the order of their names, at most four at a time.
/// With the features `gzip` and `zstd`, compressed files are unpacked, whatever their names are.
///
/// ```no_run
/// # use throng_flow::{Files, Flow};
/// let lines = Flow::text(Files::all(["logs/2026", "logs/today.log"]).windows_1252()).lines();
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct Files {
    paths: Vec<PathBuf>,
    may_be_none: bool,
    record_bytes_max: usize,
    fallback: Fallback,
    progress: Option<FileProgress>,
    #[cfg(feature = "csv")]
    csv: csv::CsvOptions,
}

impl Files {
    /// Names a file, a folder or a pattern.
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self::all([path])
    }

    /// Names several files, folders or patterns. They are read in this order.
    pub fn all(paths: impl IntoIterator<Item: Into<PathBuf>>) -> Self {
        Self {
            paths: paths.into_iter().map(Into::into).collect(),
            may_be_none: false,
            record_bytes_max: 16 << 20,
            fallback: Fallback::None,
            progress: None,
            #[cfg(feature = "csv")]
            csv: csv::CsvOptions::default(),
        }
    }

    /// Accepts a folder or pattern without files. By default that fails the flow, because it is usually a
    /// mistake.
    pub fn allow_none(mut self) -> Self {
        self.may_be_none = true;
        self
    }

    /// Sets the unpacked length beyond which a line or record fails the flow, so that memory stays bounded.
    /// Default: 16 MiB.
    pub fn record_bytes_max(mut self, bytes: usize) -> Self {
        self.record_bytes_max = bytes;
        self
    }

    /// Reads the lines that are not UTF-8 as Windows-1252, which Excel writes in Western Europe and the
    /// Americas. By default such a line is a failure.
    pub fn windows_1252(mut self) -> Self {
        self.fallback = Fallback::Windows1252;
        self
    }

    /// Counts in `progress` what was read.
    pub fn progress(mut self, progress: &FileProgress) -> Self {
        self.progress = Some(progress.clone());
        self
    }
}

impl<P: AsRef<Path>> From<P> for Files {
    fn from(path: P) -> Self {
        Self::new(path.as_ref())
    }
}
