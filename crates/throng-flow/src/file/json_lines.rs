//! Parses JSON Lines (I4, pure).

use serde::de::{DeserializeOwned, Error};

use super::{
    decoding::Fallback,
    lines::{BYTE_ORDER_MARK, first_line},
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

/// Parses the lines of a chunk.
pub(super) fn parse<T: DeserializeOwned>(chunk: &[u8], fallback: Fallback, bytes_max: usize) -> Parsed<T> {
    let (mut parsed, mut distance) = (Vec::new(), Distance::default());
    while let Some(rest) = chunk.get(distance.bytes as usize..).filter(|rest| !rest.is_empty()) {
        let (length, with_break) = first_line(rest);
        let line = &rest[..length];
        let record = match fallback.decode(line) {
            _ if length > bytes_max => Err(too_long(bytes_max)),
            Ok(text) => parse_line(text.as_bytes()).map_err(|error| match line.trim_ascii_end() {
                // The other lines of such a file might pass for records.
                b"[" | b"{" => {
                    fatal("the file is indented JSON, not JSON Lines; write each value on one line")
                }
                _ => record_error(error, line),
            }),
            Err(_) => Err(record_error(NOT_UTF8, line)),
        };
        parsed.extend(record.transpose().map(|record| (distance, record)));
        distance = Distance { bytes: distance.bytes + with_break as u64, lines: distance.lines + 1 };
    }
    parsed
}
