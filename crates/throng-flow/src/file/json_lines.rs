//! Parses JSON Lines (I4, pure).

use serde::de::{DeserializeOwned, Error};
use throng_runtime::Exit;

use super::{
    decoding::Fallback,
    lines::{BYTE_ORDER_MARK, first_line},
    quoted_numbers,
    records::{NOT_UTF8, Parsed, fatal, record_error, too_long},
};
use crate::tag::Distance;

/// `None` for a blank line. An error names only the column: the failure has the line of the file.
pub(crate) fn parse_line<T: DeserializeOwned>(line: &[u8]) -> Result<Option<T>, serde_json::Error> {
    let line = line.strip_prefix(BYTE_ORDER_MARK).unwrap_or(line);
    if line.trim_ascii().is_empty() {
        return Ok(None);
    }
    serde_json::from_slice(line).map(Some).map_err(|error| {
        match error.to_string().strip_suffix(&format!(" at line 1 column {}", error.column())) {
            Some(problem) if !line.contains(&b'\n') => {
                Error::custom(format!("{problem} at column {}", error.column()))
            }
            _ => error,
        }
    })
}

/// The lines of a chunk.
pub(super) struct Lines {
    chunk: Vec<u8>,
    next: Distance,
    fallback: Fallback,
    decimal_mark: Option<char>,
}

impl Lines {
    pub(super) fn new(chunk: Vec<u8>, fallback: Fallback, decimal_mark: Option<char>) -> Self {
        Self { chunk, next: Distance::default(), fallback, decimal_mark }
    }

    pub(super) fn parse_next<T: DeserializeOwned>(&mut self, bytes_max: usize) -> Option<Parsed<T>> {
        loop {
            let (start, rest) = (self.next, &self.chunk[self.next.bytes as usize..]);
            let (length, with_break) = Some(first_line(rest)).filter(|_| !rest.is_empty())?;
            self.next = Distance { bytes: start.bytes + with_break as u64, lines: start.lines + 1 };
            let record =
                if length > bytes_max { Err(too_long(bytes_max)) } else { self.parse(&rest[..length]) };
            if let Some(record) = record.transpose() {
                return Some((start, record));
            }
        }
    }

    fn parse<T: DeserializeOwned>(&self, line: &[u8]) -> Result<Option<T>, Exit> {
        let text = self.fallback.decode(line).map_err(|_| record_error(NOT_UTF8, line))?;
        // This is faster, because the strings need no second check for UTF-8.
        let parsed = serde_json::from_str(&text).map(Some).or_else(|_| {
            let unquoted = quoted_numbers::unquote::<T>(&text, self.decimal_mark)?;
            parse_line(unquoted.as_bytes())
        });
        parsed.map_err(|error| match line.trim_ascii_end() {
            // The other lines of such a file might pass for records.
            b"[" | b"{" => fatal("the file is indented JSON, not JSON Lines; write each value on one line"),
            _ => record_error(error, line),
        })
    }
}
