//! Cuts a CSV file into its header and chunks of whole records.

use std::{
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    sync::Arc,
};

use super::{
    CsvChunk, CsvOptions, HeaderPlace,
    fields::Fields,
    header::{Layout, Sample},
    quotes::RecordEnds,
};
use crate::file::{
    FileProgress, Files,
    chunks::{Cut, Framing, TextFraming},
    decoding::Fallback,
    lines::Boundary,
};

/// The header has to be within this many bytes, or on the first line.
const SAMPLE_BYTES: usize = 64 << 10;

pub(in crate::file) struct CsvFraming {
    path: PathBuf,
    progress: Option<FileProgress>,
    options: CsvOptions,
    fallback: Fallback,
    fields: Fields,
    /// Skips the lines above `header_line`, and finds the whole lines of the sample.
    lines: TextFraming,
    layout: Option<Arc<Layout>>,
    ends: RecordEnds,
}

impl CsvFraming {
    pub(in crate::file) fn new(files: &Files, path: &Path, fields: Fields) -> Self {
        let options = files.csv;
        let skipped = if let HeaderPlace::Line(line) = options.header { line.saturating_sub(1) } else { 0 };
        let lines = TextFraming::new(Boundary::Line, skipped);
        Self {
            path: path.to_owned(),
            progress: files.progress.clone(),
            options,
            fallback: files.fallback,
            fields,
            lines,
            layout: None,
            ends: RecordEnds::default(),
        }
    }

    pub(in crate::file) fn cut(&mut self, bytes: &[u8], is_ended: bool) -> io::Result<Cut> {
        match &self.layout {
            None => self.cut_header(bytes, is_ended),
            Some(_) if is_ended => Ok(Cut::Chunk(bytes.len())),
            Some(layout) => Ok(self.ends.find_last(bytes, layout.dialect).map_or(Cut::NotYet, Cut::Chunk)),
        }
    }

    pub(in crate::file) fn chunk(&self, bytes: Vec<u8>) -> CsvChunk {
        CsvChunk { bytes, layout: self.layout.clone().expect("chunks follow the header") }
    }

    fn cut_header(&mut self, bytes: &[u8], is_ended: bool) -> io::Result<Cut> {
        let bytes = match self.lines.cut(bytes, is_ended)? {
            Cut::Chunk(end) if bytes[..end].trim_ascii().is_empty() => return Ok(Cut::Skip(end)),
            Cut::Chunk(end) => &bytes[..end],
            other => return Ok(other),
        };
        let sample = Sample { bytes, options: self.options, fallback: self.fallback, fields: self.fields };
        match sample.find_layout() {
            Ok((layout, header_end)) => {
                self.report_title(layout.title_rows);
                self.layout = Some(Arc::new(layout));
                Ok(Cut::Skip(header_end))
            }
            Err(_) if !is_ended && bytes.len() < SAMPLE_BYTES => Ok(Cut::NotYet),
            Err(problem) => Err(io::Error::new(ErrorKind::InvalidData, problem)),
        }
    }

    fn report_title(&self, rows: usize) {
        if rows == 0 {
            return;
        }
        tracing::info!(file = ?self.path, rows, "skipped the rows above the header of a CSV file as its title");
        if let Some(progress) = &self.progress {
            progress.change(|counts| counts.title_rows += rows as u64);
        }
    }
}
