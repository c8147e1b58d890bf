//! Write batch: frames for vectored writes, without copying large messages.
//!
//! Small frames are in one buffer. The data of large messages stays where it is.

#[cfg(test)]
use std::convert::Infallible;
use std::{io::IoSlice, iter, mem};

use bytes::Bytes;

use super::frame::{self, COPIED_BYTES_MAX, PART, PartHeader};

/// Slices that are written at once, which is enough for what TLS encrypts at once.
const SLICES_MAX: usize = 64;

#[derive(Debug, Default)]
pub(crate) struct Batch {
    /// All frames, without the data of parts.
    encoded: Vec<u8>,
    parts: Vec<Part>,
    bytes: usize,
    written: usize,
}

#[derive(Debug)]
struct Part {
    /// The length of what is encoded before its data.
    at: usize,
    data: Bytes,
}

impl Batch {
    /// The bytes of all frames.
    pub(crate) fn len(&self) -> usize {
        self.bytes
    }

    pub(crate) fn is_written(&self) -> bool {
        self.written == self.bytes
    }

    /// Forgets the frames that were written.
    pub(crate) fn clear(&mut self) {
        self.encoded.clear();
        self.parts.clear();
        (self.bytes, self.written) = (0, 0);
    }

    /// Adds encoded frames, and empties their buffer.
    pub(crate) fn append(&mut self, frames: &mut Vec<u8>) {
        self.bytes += frames.len();
        if self.encoded.is_empty() {
            mem::swap(&mut self.encoded, frames);
        } else {
            self.encoded.append(frames);
        }
    }

    pub(crate) fn add(&mut self, kind: u8, message: &[u8]) {
        let before = self.encoded.len();
        frame::write(&mut self.encoded, kind, message);
        self.bytes += self.encoded.len() - before;
    }

    /// Adds a part of a large message.
    pub(crate) fn add_part(&mut self, header: PartHeader, data: Bytes) {
        let before = self.encoded.len();
        frame::write_header(&mut self.encoded, PART, PartHeader::BYTES + data.len());
        self.encoded.extend(header.encode());
        self.bytes += self.encoded.len() - before + data.len();
        self.parts.push(Part { at: self.encoded.len(), data });
    }

    /// Writes the next bytes with this function, which returns how many it has taken.
    pub(crate) fn write<E>(
        &mut self,
        write: impl FnOnce(&[IoSlice<'_>]) -> Result<usize, E>,
    ) -> Result<usize, E> {
        let mut slices = [IoSlice::new(&[]); SLICES_MAX];
        let mut count = 0;
        for (slice, unwritten) in slices.iter_mut().zip(self.unwritten()) {
            *slice = IoSlice::new(unwritten);
            count += 1;
        }
        let written = write(&slices[..count])?;
        self.written += written;
        Ok(written)
    }

    /// The unwritten bytes, in slices that are small enough to copy quickly.
    fn unwritten(&self) -> impl Iterator<Item = &[u8]> {
        let starts = iter::once(0).chain(self.parts.iter().map(|part| part.at));
        let ends =
            self.parts.iter().map(|part| (part.at, &*part.data)).chain([(self.encoded.len(), &[][..])]);
        let all = starts.zip(ends).flat_map(|(start, (end, data))| [&self.encoded[start..end], data]);
        let mut written = self.written;
        all.flat_map(move |slice| {
            let skipped = written.min(slice.len());
            written -= skipped;
            slice[skipped..].chunks(COPIED_BYTES_MAX)
        })
    }
}

#[cfg(test)]
impl Batch {
    /// All bytes, written in steps of this length.
    pub(crate) fn written_in_steps(&mut self, length: usize) -> Vec<u8> {
        let mut bytes = Vec::new();
        while !self.is_written() {
            let step = |slices: &[IoSlice<'_>]| {
                let mut left = length;
                for slice in slices {
                    let piece = &slice[..left.min(slice.len())];
                    bytes.extend_from_slice(piece);
                    left -= piece.len();
                }
                Ok::<_, Infallible>(length - left)
            };
            let Ok(_) = self.write(step);
        }
        bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_and_parts_are_written_in_order_in_steps_of_any_length() {
        let data = Bytes::from((0..10_000_u16).flat_map(u16::to_be_bytes).collect::<Vec<u8>>());
        let header = PartHeader { message: 1, kind: 2, remaining: 3 };
        let mut expected = Vec::new();
        frame::write(&mut expected, 7, b"first");
        frame::write(&mut expected, 8, b"second");
        frame::write(&mut expected, PART, &[&header.encode(), &data[..]].concat());
        frame::write(&mut expected, PART, &[&header.encode(), &data[..5]].concat());
        frame::write(&mut expected, 9, b"");
        for length in [1, 7, 3_000, usize::MAX] {
            let (mut batch, mut encoded) = (Batch::default(), Vec::new());
            frame::write(&mut encoded, 7, b"first");
            batch.append(&mut encoded);
            batch.add(8, b"second");
            batch.add_part(header, data.clone());
            batch.add_part(header, data.slice(..5));
            batch.add(9, b"");
            assert_eq!(batch.len(), expected.len());
            assert!(batch.written_in_steps(length) == expected, "in steps of {length}");
        }
    }
}
