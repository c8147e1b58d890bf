//! Cuts bytes into chunks at line breaks or whitespace, and decodes them.

use std::{
    io::{self, ErrorKind, Read},
    mem,
};

/// Where a chunk may end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Boundary {
    Line,
    Whitespace,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct ChunkOptions {
    pub(super) chunk_bytes: usize,
    pub(super) line_bytes_max: usize,
    pub(super) boundary: Boundary,
    pub(super) is_lossy: bool,
    /// The lines at the start that remain to be skipped.
    pub(super) skipped_lines: usize,
}

/// A line is not valid UTF-8.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("the text is not UTF-8; convert the file, or read it with `TextFile::lossy`")]
pub(super) struct NotUtf8;

pub(super) struct ChunkReader<R> {
    reader: R,
    options: ChunkOptions,
    /// The bytes after the last boundary, and their offset.
    rest: Vec<u8>,
    offset: u64,
    is_ended: bool,
}

const UTF8_BOM: &[u8] = b"\xEF\xBB\xBF";
const UTF16_BOMS: [&[u8]; 2] = [b"\xFF\xFE", b"\xFE\xFF"];

impl Boundary {
    /// Whether a chunk may end after this byte. A `\r` counts only if the next byte is known, and is not `\n`.
    fn follows(self, bytes: &[u8], index: usize) -> bool {
        match bytes[index] {
            b'\n' => true,
            b'\r' => bytes.get(index + 1).is_some_and(|next| *next != b'\n'),
            byte => self == Self::Whitespace && byte.is_ascii_whitespace(),
        }
    }
}

impl<R: Read> ChunkReader<R> {
    pub(super) fn new(reader: R, options: ChunkOptions) -> Self {
        Self { reader, options, rest: Vec::new(), offset: 0, is_ended: false }
    }

    /// Returns the next chunk with its offset; `None` at the end.
    pub(super) fn read(&mut self) -> io::Result<Option<(u64, Vec<u8>)>> {
        loop {
            let mut chunk = self.read_to_boundary()?;
            let mut offset = self.offset;
            self.offset += chunk.len() as u64;
            if offset == 0 && UTF16_BOMS.iter().any(|bom| chunk.starts_with(bom)) {
                return Err(io::Error::new(ErrorKind::InvalidData, "the file is UTF-16; save it as UTF-8"));
            }
            if offset == 0 && chunk.starts_with(UTF8_BOM) {
                offset += chunk.drain(..UTF8_BOM.len()).len() as u64;
            }
            offset += self.skip_lines(&mut chunk) as u64;
            if !chunk.is_empty() || self.is_ended {
                return Ok((!chunk.is_empty()).then_some((offset, chunk)));
            }
        }
    }

    /// Removes lines from the start of a chunk, and returns their bytes.
    fn skip_lines(&mut self, chunk: &mut Vec<u8>) -> usize {
        let mut end = 0;
        while self.options.skipped_lines > 0 && end < chunk.len() {
            end += 1;
            // A chunk does not end within `\r\n`.
            if Boundary::Line.follows(chunk, end - 1) || chunk[end - 1..] == *b"\r" {
                self.options.skipped_lines -= 1;
            }
        }
        chunk.drain(..end).len()
    }

    fn read_to_boundary(&mut self) -> io::Result<Vec<u8>> {
        let mut bytes = mem::take(&mut self.rest);
        while !self.is_ended {
            if bytes.len() > self.options.line_bytes_max {
                return Err(self.too_long());
            }
            let known = bytes.len();
            bytes.resize(known + self.options.chunk_bytes, 0);
            let read = self.reader.read(&mut bytes[known..]);
            bytes.truncate(known + read.as_ref().copied().unwrap_or(0));
            match read {
                Ok(count) => self.is_ended = count == 0,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
            let mut new = known.saturating_sub(1)..bytes.len();
            if let Some(last) = new.rfind(|index| self.options.boundary.follows(&bytes, *index)) {
                self.rest = bytes.split_off(last + 1);
                break;
            }
        }
        Ok(bytes)
    }

    fn too_long(&self) -> io::Error {
        let (offset, limit) = (self.offset, self.options.line_bytes_max);
        let problem = match self.options.boundary {
            Boundary::Line => format!(
                "the line at byte {offset} is longer than {limit} bytes; raise `line_bytes_max`, or use `split_at_whitespace`"
            ),
            Boundary::Whitespace => format!("the word at byte {offset} is longer than {limit} bytes"),
        };
        io::Error::new(ErrorKind::InvalidData, problem)
    }
}

/// Decodes a chunk. A line that is not UTF-8 becomes an error between the valid parts. Each has its offset.
pub(super) fn decode(chunk: Vec<u8>, options: ChunkOptions) -> Vec<(u64, Result<String, NotUtf8>)> {
    let chunk = match String::from_utf8(chunk) {
        Ok(text) => return vec![(0, Ok(text))],
        Err(error) => error.into_bytes(),
    };
    if options.is_lossy {
        return vec![(0, Ok(String::from_utf8_lossy(&chunk).into_owned()))];
    }
    let (mut parts, mut start) = (Vec::new(), 0);
    let is_boundary = |index: &usize| options.boundary.follows(&chunk, *index);
    while let Some(rest) = chunk[start..].utf8_chunks().next() {
        let invalid = start + rest.valid().len();
        let is_valid = rest.invalid().is_empty();
        let end = if is_valid {
            invalid
        } else {
            (start..invalid).rfind(is_boundary).map_or(start, |last| last + 1)
        };
        if end > start {
            parts.push((start as u64, Ok(rest.valid()[..end - start].to_owned())));
        }
        if !is_valid {
            parts.push((invalid as u64, Err(NotUtf8)));
        }
        start = (invalid..chunk.len()).find(is_boundary).map_or(chunk.len(), |last| last + 1);
    }
    parts
}

#[cfg(test)]
mod tests {
    use std::iter;

    use super::*;

    const OPTIONS: ChunkOptions = ChunkOptions {
        chunk_bytes: 1,
        line_bytes_max: 8,
        boundary: Boundary::Line,
        is_lossy: false,
        skipped_lines: 0,
    };

    fn chunks(bytes: &[u8], options: ChunkOptions) -> Result<Vec<(u64, String)>, String> {
        let mut reader = ChunkReader::new(bytes, options);
        let chunks = iter::from_fn(|| reader.read().map_err(|error| error.to_string()).transpose());
        chunks.map(|chunk| chunk.map(|(offset, bytes)| (offset, String::from_utf8(bytes).unwrap()))).collect()
    }

    #[test]
    fn chunks_end_after_whole_line_breaks_and_skip_the_byte_order_mark() {
        let expected =
            [(3, "ä\r\n"), (7, "b\r"), (9, "c\n"), (11, "d")].map(|(offset, text)| (offset, text.to_owned()));
        assert_eq!(chunks("\u{feff}ä\r\nb\rc\nd".as_bytes(), OPTIONS).unwrap(), expected);
        assert_eq!(chunks("\u{feff}".as_bytes(), OPTIONS).unwrap(), []);
    }

    #[test]
    fn a_long_line_is_refused_unless_it_may_be_split() {
        let text = b"a\nsome long line";
        assert!(chunks(text, OPTIONS).unwrap_err().starts_with("the line at byte 2 is longer than 8 bytes"));
        assert_eq!(
            chunks(text, ChunkOptions { boundary: Boundary::Whitespace, ..OPTIONS }).unwrap().len(),
            4
        );
    }

    #[test]
    fn skipped_lines_end_at_any_line_break() {
        for (chunk_bytes, boundary) in [(1, Boundary::Line), (1, Boundary::Whitespace), (99, Boundary::Line)]
        {
            let options = ChunkOptions { chunk_bytes, boundary, skipped_lines: 3, ..OPTIONS };
            assert_eq!(chunks(b"a b\r\nc\r\rd\n", options).unwrap(), [(8, "d\n".to_owned())]);
        }
    }

    #[test]
    fn utf_16_is_named() {
        assert_eq!(chunks(b"\xFF\xFEa\0\n\0", OPTIONS).unwrap_err(), "the file is UTF-16; save it as UTF-8");
    }

    #[test]
    fn only_the_lines_with_invalid_bytes_fail() {
        let expected = [(0, Ok("a\n".into())), (3, Err(NotUtf8)), (6, Ok("c\n".into())), (8, Err(NotUtf8))];
        assert_eq!(decode(b"a\nb\xE4\xE4\nc\n\xFF".to_vec(), OPTIONS), expected);
    }
}
