//! The sources of records: CSV and JSON Lines files as serde types.

use std::{fmt::Display, io, iter, mem, path::Path};

use serde::de::DeserializeOwned;
use throng_runtime::Exit;

#[cfg(feature = "csv")]
use super::csv::{CsvChunk, CsvFraming, Rows, fields_of};
use super::{
    Files,
    chunks::{Cut, Framing, TextFraming},
    cursor::chunks_of,
    json_lines::Lines,
    lines::Boundary,
    text::CHUNK_BYTES,
};
use crate::{
    error::RecordError,
    flow::Flow,
    kind::{Finite, Item},
    step::StepInfo,
    tag::Distance,
};

pub(super) const NOT_UTF8: &str =
    "the text is not UTF-8; convert the file, or read it with `Files::windows_1252`";
/// A reason quotes values of the record, and is cut after this many characters.
const REASON_CHARS_MAX: usize = 500;

/// A record, with its distance from the start of its chunk.
pub(super) type Parsed<T> = (Distance, Result<T, Exit>);

enum RecordFraming {
    JsonLines(TextFraming),
    #[cfg(feature = "csv")]
    Csv(CsvFraming),
}

enum RecordChunk {
    JsonLines(Vec<u8>),
    #[cfg(feature = "csv")]
    Csv(CsvChunk),
}

/// The records of a chunk. They are parsed a batch at a time, which stays in the processor's cache.
enum Records {
    JsonLines(Lines),
    #[cfg(feature = "csv")]
    Csv(Box<Rows>),
}

impl<T: Item + DeserializeOwned> Flow<T, Finite> {
    /// Reads [files](Files) with one JSON value on each line. Blank lines are skipped.
    ///
    /// A line that is no `T` is a failure with its file and line.
    ///
    /// ```no_run
    /// # use throng_flow::Flow;
    /// let events = Flow::<serde_json::Value>::json_lines("events.jsonl");
    /// ```
    #[track_caller]
    pub fn json_lines(files: impl Into<Files>) -> Self {
        Self::read_records(StepInfo::new("json_lines"), files.into(), |_| RecordFraming::json_lines())
    }

    /// Reads CSV [files](Files) as spreadsheets save them (I3).
    ///
    /// The delimiter and the header are found in each file. Columns belong to the fields with their names,
    /// whatever their case, spaces and order. Empty rows are skipped. A row that is no `T` is a failure with
    /// its file and line. A file that is ambiguous, or lacks a column, fails the flow.
    ///
    /// ```no_run
    /// # use throng_flow::Flow;
    /// #[derive(serde::Deserialize)]
    /// struct Sale {
    ///     shop: String,
    ///     amount: f64,
    /// }
    ///
    /// # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let node = throng_runtime::Node::new("example");
    /// let sales = Flow::<Sale>::csv("sales/*.csv.gz");
    /// let total = sales.fold(|| 0.0, |sum, sale| *sum += sale.amount).merge(|a, b| a + b).run(&node).await?;
    /// # Ok(()) }
    /// ```
    #[cfg(feature = "csv")]
    #[track_caller]
    pub fn csv(files: impl Into<Files>) -> Self {
        Self::read_csv(StepInfo::new("csv"), files.into(), |_| false)
    }

    /// Reads [files](Files) of both formats: as [`json_lines`](Flow::json_lines) if their names have the
    /// extension `json`, `jsonl` or `ndjson`, and otherwise as [`csv`](Flow::csv).
    #[cfg(feature = "csv")]
    #[track_caller]
    pub fn records(files: impl Into<Files>) -> Self {
        Self::read_csv(StepInfo::new("records"), files.into(), |path| {
            let name = path.file_name().unwrap_or_default().to_string_lossy().to_ascii_lowercase();
            let format =
                name.rsplit('.').find(|part| matches!(*part, "csv" | "tsv" | "json" | "jsonl" | "ndjson"));
            format.is_some_and(|format| format.contains("json"))
        })
    }

    #[cfg(feature = "csv")]
    #[track_caller]
    fn read_csv(info: StepInfo, files: Files, is_json: fn(&Path) -> bool) -> Self {
        let options = files.csv;
        let records = Self::read_records(info, files.clone(), move |path| match is_json(path) {
            true => RecordFraming::json_lines(),
            false => RecordFraming::Csv(CsvFraming::new(&files, path, fields_of::<T>())),
        });
        records.wrap(move |graph, downstream| {
            if let Some(problem) = options.problem() {
                graph.require(false, problem);
            }
            downstream
        })
    }

    #[track_caller]
    fn read_records(
        info: StepInfo,
        files: Files,
        framing_of: impl Fn(&Path) -> RecordFraming + Send + Sync + 'static,
    ) -> Self {
        let (fallback, bytes_max, progress) =
            (files.fallback, files.record_bytes_max, files.progress.clone());
        #[cfg(feature = "csv")]
        let decimal_mark = files.csv.decimal_mark;
        #[cfg(not(feature = "csv"))]
        let decimal_mark = None;
        chunks_of(files, CHUNK_BYTES, framing_of).expand(info, move |chunk| {
            let mut records = match chunk {
                RecordChunk::JsonLines(bytes) => {
                    Records::JsonLines(Lines::new(bytes, fallback, decimal_mark))
                }
                #[cfg(feature = "csv")]
                RecordChunk::Csv(chunk) => Records::Csv(Box::new(Rows::new(chunk))),
            };
            let progress = progress.clone();
            let mut count = 0;
            iter::from_fn(move || {
                let parsed = match &mut records {
                    Records::JsonLines(lines) => lines.parse_next(bytes_max),
                    #[cfg(feature = "csv")]
                    Records::Csv(rows) => rows.parse_next(bytes_max),
                };
                match (&parsed, &progress) {
                    (None, Some(progress)) => {
                        progress.change(|counts| counts.records += mem::take(&mut count))
                    }
                    _ => count += 1,
                }
                parsed
            })
        })
    }
}

impl RecordFraming {
    fn json_lines() -> Self {
        Self::JsonLines(TextFraming::new(Boundary::Line, 0))
    }
}

impl Framing for RecordFraming {
    type Chunk = RecordChunk;

    fn cut(&mut self, bytes: &[u8], is_ended: bool) -> io::Result<Cut> {
        match self {
            Self::JsonLines(lines) => lines.cut(bytes, is_ended),
            #[cfg(feature = "csv")]
            Self::Csv(csv) => csv.cut(bytes, is_ended),
        }
    }

    fn chunk(&self, bytes: Vec<u8>) -> RecordChunk {
        match self {
            Self::JsonLines(_) => RecordChunk::JsonLines(bytes),
            #[cfg(feature = "csv")]
            Self::Csv(csv) => RecordChunk::Csv(csv.chunk(bytes)),
        }
    }

    fn too_long(&self, start: Distance, limit: usize) -> String {
        let line = start.lines + 1;
        match self {
            Self::JsonLines(_) => format!("line {line}: {}", too_long_reason(limit)),
            #[cfg(feature = "csv")]
            Self::Csv(_) => format!("line {line}: a quote is not closed, or {}", too_long_reason(limit)),
        }
    }
}

/// The failure of one record. Control characters that its reason quotes are escaped.
pub(super) fn record_error(reason: impl Display, record: &[u8]) -> Exit {
    let escape = |character: char| {
        if character.is_control() { character.escape_debug().collect() } else { String::from(character) }
    };
    let reason = reason.to_string();
    let cut = reason.chars().nth(REASON_CHARS_MAX).map(|_| "…".to_owned());
    let reason = reason.chars().take(REASON_CHARS_MAX).map(escape).chain(cut).collect();
    RecordError { reason, record: String::from_utf8_lossy(record).into_owned(), is_fatal: false }.into()
}

/// A failure of the whole file.
pub(super) fn fatal(reason: impl Into<String>) -> Exit {
    RecordError { reason: reason.into(), record: String::new(), is_fatal: true }.into()
}

pub(super) fn too_long(limit: usize) -> Exit {
    fatal(too_long_reason(limit))
}

fn too_long_reason(limit: usize) -> String {
    format!("the record is longer than {limit} bytes; raise `Files::record_bytes_max`")
}
