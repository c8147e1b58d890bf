//! Reads a text file line by line, in the encodings of [`text::decode`].

use std::io::{self, BufRead, ErrorKind};

use crate::text;

pub(super) const NOT_UTF8: &str = "this is not UTF-8; save the file with that encoding";
const LINE_BYTES_MAX: usize = 2 << 20;

pub(super) struct Lines<R> {
    reader: R,
    /// The byte order mark of UTF-16. It is empty for UTF-8.
    mark: Vec<u8>,
    is_after_carriage_return: bool,
    /// The number of the last line that was read.
    pub(super) number: usize,
}

impl<R: BufRead> Lines<R> {
    pub(super) fn new(mut reader: R) -> io::Result<Self> {
        let start = reader.fill_buf()?.get(..2);
        let mark =
            start.filter(|start| matches!(start, [0xff, 0xfe] | [0xfe, 0xff])).unwrap_or_default().to_vec();
        reader.consume(mark.len());
        Ok(Self { reader, mark, is_after_carriage_return: false, number: 0 })
    }

    /// Returns the next line that is not blank, or `None` at the end of the file.
    pub(super) fn next_filled(&mut self) -> io::Result<Option<String>> {
        while !self.reader.fill_buf()?.is_empty() {
            self.number += 1;
            let line = text::decode(&self.read_line()?).map_err(|_| io::Error::other(NOT_UTF8))?;
            if !line.trim().is_empty() {
                return Ok(Some(line));
            }
        }
        Ok(None)
    }

    /// Returns the byte order mark, and the bytes of a line without its end.
    fn read_line(&mut self) -> io::Result<Vec<u8>> {
        let mut line = self.mark.clone();
        let width = self.mark.len().max(1);
        while line.len() <= LINE_BYTES_MAX {
            let mut bytes = [0; 2];
            match self.reader.read_exact(&mut bytes[..width]) {
                Err(error) if error.kind() == ErrorKind::UnexpectedEof => return Ok(line),
                result => result?,
            }
            let is_big_endian = self.mark == [0xfe, 0xff];
            let unit = if is_big_endian { u16::from_be_bytes(bytes) } else { u16::from_le_bytes(bytes) };
            let was_after_carriage_return = self.is_after_carriage_return;
            self.is_after_carriage_return = unit == u16::from(b'\r');
            match u8::try_from(unit) {
                Ok(b'\n') if was_after_carriage_return => {}
                Ok(b'\n' | b'\r') => return Ok(line),
                _ => line.extend(&bytes[..width]),
            }
        }
        Err(io::Error::other("the line exceeds the limit of 2 MiB"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_have_their_numbers_in_each_encoding_and_with_each_ending() {
        let text = "\u{feff}a\r\n\r\n\u{10a}\rc\n \nd";
        let wide = |unit: fn(u16) -> [u8; 2]| Vec::from_iter(text.encode_utf16().flat_map(unit));
        for bytes in [text.into(), wide(u16::to_le_bytes), wide(u16::to_be_bytes)] {
            let mut lines = Lines::new(&*bytes).unwrap();
            for (number, line) in [(1, "a"), (3, "\u{10a}"), (4, "c"), (6, "d")] {
                assert_eq!(lines.next_filled().unwrap().as_deref(), Some(line));
                assert_eq!(lines.number, number);
            }
            assert_eq!(lines.next_filled().unwrap(), None);
        }
    }
}
