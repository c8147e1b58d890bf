//! Text files as sources.

use std::{
    fs::File,
    iter,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};

use throng_runtime::{Exit, blocking};

use super::{
    Cursor, add_iterators_section,
    chunks::{Boundary, ChunkOptions, ChunkReader, decode},
};
use crate::{
    flow::Flow,
    kind::{Finite, SourceKind},
    pipeline::SourceName,
    step::StepInfo,
};

/// After a read that took longer, the next one runs as blocking code.
const SLOW_READ: Duration = Duration::from_millis(2);
const CHUNK_BYTES_MAX: usize = 1 << 30;

/// A file for [`Flow::text`], with options. Paths convert into it.
#[derive(Clone, Debug)]
#[must_use]
pub struct TextFile {
    path: Arc<Path>,
    options: ChunkOptions,
}

/// A chunk of a text file: whole lines, with their line breaks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Text(String);

impl TextFile {
    /// Names a file, which may also be a pipe. It is opened when the flow runs.
    pub fn new(path: impl Into<PathBuf>) -> Self {
        let options = ChunkOptions {
            chunk_bytes: 64 << 10,
            line_bytes_max: 16 << 20,
            boundary: Boundary::Line,
            is_lossy: false,
            skipped_lines: 0,
        };
        Self { path: path.into().into(), options }
    }

    /// Sets how many bytes are read at once, from 1 to 1 GiB. Default: 64 KiB.
    pub fn chunk_bytes(mut self, bytes: usize) -> Self {
        self.options.chunk_bytes = bytes;
        self
    }

    /// Sets the length beyond which a line fails the flow, so that memory stays bounded. Default: 16 MiB.
    pub fn line_bytes_max(mut self, bytes: usize) -> Self {
        self.options.line_bytes_max = bytes;
        self
    }

    /// Lets chunks end after any ASCII whitespace. They then have whole words, and lines may be of any length.
    pub fn split_at_whitespace(mut self) -> Self {
        self.options.boundary = Boundary::Whitespace;
        self
    }

    /// Skips the first lines, such as the header of a CSV file.
    pub fn skip_lines(mut self, lines: usize) -> Self {
        self.options.skipped_lines = lines;
        self
    }

    /// Replaces bytes that are not UTF-8 with `U+FFFD`. By default their line is a failure.
    pub fn lossy(mut self) -> Self {
        self.options.is_lossy = true;
        self
    }

    fn cursor(&self) -> Cursor<Vec<u8>> {
        let (Self { path, options }, mut opened) = (self.clone(), None);
        let (mut is_pipe, mut is_slow) = (false, false);
        Box::new(move |_| {
            let reader = match &mut opened {
                Some(reader) => reader,
                None => {
                    let file = blocking(|| File::open(&path))?;
                    is_pipe = !file.metadata()?.is_file();
                    opened.insert(ChunkReader::new(file, options))
                }
            };
            // Reads from the page cache are faster than a call of `blocking`.
            let mut read = || {
                let began = Instant::now();
                (reader.read(), began.elapsed() > SLOW_READ)
            };
            let chunk;
            (chunk, is_slow) = if is_pipe || is_slow { blocking(read) } else { read() };
            Ok(chunk?.map_or((0, Vec::new()), |(offset, chunk)| (offset, vec![chunk])))
        })
    }
}

impl<P: AsRef<Path>> From<P> for TextFile {
    fn from(path: P) -> Self {
        Self::new(path.as_ref())
    }
}

impl Text {
    /// The whole chunk.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Its lines, without their line breaks: `\n`, `\r\n` or `\r`.
    pub fn lines(&self) -> impl Iterator<Item = &str> {
        let mut start = 0;
        iter::from_fn(move || self.next_line(&mut start))
    }

    /// Its parts between whitespace.
    pub fn words(&self) -> impl Iterator<Item = &str> {
        self.0.split_whitespace()
    }

    /// Returns the line at `start`, and moves that to the next one.
    fn next_line(&self, start: &mut usize) -> Option<&str> {
        let rest = self.0.get(*start..).filter(|rest| !rest.is_empty())?;
        let length = rest.bytes().position(|byte| matches!(byte, b'\n' | b'\r')).unwrap_or(rest.len());
        *start += length + if rest[length..].starts_with("\r\n") { 2 } else { 1 };
        Some(&rest[..length])
    }
}

impl From<Text> for String {
    fn from(text: Text) -> Self {
        text.0
    }
}

impl Flow<Text, Finite> {
    /// Reads a UTF-8 file of any size, in chunks of whole lines. A byte order mark is skipped.
    ///
    /// ```no_run
    /// # use throng_flow::Flow;
    /// # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let node = throng_runtime::Node::new("example");
    /// let errors = Flow::text("access.log")
    ///     .fold(|| 0, |errors, text| *errors += text.lines().filter(|line| line.contains(" 500 ")).count())
    ///     .merge(|a, b| a + b)
    ///     .run(&node)
    ///     .await?;
    /// # Ok(()) }
    /// ```
    #[track_caller]
    pub fn text(file: impl Into<TextFile>) -> Self {
        let file: TextFile = file.into();
        let options = file.options;
        let chunks = Flow::<_, Finite>::new(move |graph, downstream| {
            let is_valid = (1..=CHUNK_BYTES_MAX).contains(&options.chunk_bytes);
            graph.require(is_valid, "`chunk_bytes` has to be from 1 to 1 GiB");
            add_iterators_section(
                graph,
                None,
                vec![(SourceName::File(file.path.clone()), file.cursor())],
                downstream,
            );
        });
        let texts = move |chunk| {
            decode(chunk, options)
                .into_iter()
                .map(|(offset, text)| (offset, text.map(Text).map_err(Exit::from)))
        };
        Flow { has_large_items: true, ..chunks.expand(StepInfo::new("text"), texts) }
    }
}

impl<O: SourceKind> Flow<Text, O> {
    /// Makes an item of each line. Folding over [`Text::lines`] is faster, because it copies nothing.
    #[track_caller]
    pub fn lines(self) -> Flow<String, O> {
        self.expand(StepInfo::new("lines"), |text: Text| {
            let mut start = 0;
            iter::from_fn(move || Some((start as u64, Ok(text.next_line(&mut start)?.to_owned()))))
        })
    }
}
