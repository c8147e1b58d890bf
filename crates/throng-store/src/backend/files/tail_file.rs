//! A small file of fixed size for the last records of a log, version 1 (U123).
//!
//! A record costs one sync of about two blocks, where a commit of redb writes seven or more. The file is
//! filled when it is created, so a sync changes no metadata. Its owner saves the records elsewhere before
//! the file is full, and begins the next *round* at the start of the file.
//!
//! | offset | contents. Numbers are big-endian |
//! |---|---|
//! | 0 | the header: [`SIGNATURE`], the round in eight bytes, the *seal* in four, and a CRC-32 of those |
//! | 4096 | records: the length in four bytes, a CRC-32 of the round, the offset and the data, and the data |
//!
//! The seal is the end of the records that were synced. It is written after their sync, and reaches the disk
//! with the next. So a wrong checksum before it is damage, and one after it is an interrupted write.
//!
//! The first round is random. So the bytes that earlier rounds have left cannot pass for a record, even if a
//! user has chosen them.

use std::{io, sync::Arc, time::Instant};

use throng_runtime::telemetry::events::STORE_LOG_SYNCED;

use super::{folder::Folder, store_file::StoreFile};
use crate::{backend::error::OpenStoreError, disk::random};

const SIGNATURE: &[u8; 16] = b"throng log tail1";
const BLOCK_BYTES: usize = 4096;
/// Saving a full file elsewhere takes a few milliseconds, for which commits wait.
const FILE_BYTES: usize = 256 << 10;
const RECORDS_START: usize = BLOCK_BYTES;
/// The length and the checksum of a record.
const FRAME_BYTES: usize = 8;

/// The locked file. Its methods block. After an error, it must not be used again.
#[derive(Debug)]
pub struct TailFile {
    file: StoreFile,
    /// The folder, for events.
    location: Arc<str>,
    header: Header,
    is_header_unsynced: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Header {
    round: u64,
    seal: usize,
}

impl TailFile {
    /// Creates and syncs an empty file, in place of any file of this name.
    pub fn create(folder: &Folder, name: &str) -> Result<TailFile, OpenStoreError> {
        folder.remove(name)?;
        folder.create_empty(name)?;
        // The highest bit gives each round the same encoded length, so that simulations repeat.
        let round = random() >> 2 | 1 << 63;
        let mut tail = TailFile {
            file: folder.lock(name)?,
            location: folder.path().display().to_string().into(),
            header: Header { round, seal: RECORDS_START },
            is_header_unsynced: false,
        };
        tail.fill().map_err(|error| OpenStoreError::io(&folder.path_of(name), error))?;
        Ok(tail)
    }

    /// Reads the records of a round. The owner has noted that round before it began.
    pub fn read(folder: &Folder, name: &str, round: u64) -> Result<Vec<Vec<u8>>, OpenStoreError> {
        let path = folder.path_of(name);
        if !folder.has(name) {
            return Err(OpenStoreError::damaged(&path, "the file is missing"));
        }
        let file = folder.lock(name)?;
        if file.size().map_err(|error| OpenStoreError::io(&path, error))? != FILE_BYTES as u64 {
            return Err(OpenStoreError::damaged(&path, "the file has the wrong length"));
        }
        let mut bytes = vec![0; FILE_BYTES];
        file.storage().read(0, &mut bytes).map_err(|error| OpenStoreError::of_redb(&path, error))?;
        decode(&bytes, round).map_err(|detail| OpenStoreError::damaged(&path, detail))
    }

    pub fn round(&self) -> u64 {
        self.header.round
    }

    pub fn has_room(&self, record: &[u8]) -> bool {
        self.header.seal + FRAME_BYTES + record.len() <= FILE_BYTES
    }

    /// Syncs a record. It fails if the file was deleted or replaced.
    ///
    /// # Panics
    ///
    /// If the record is empty, or the file has no room for it.
    pub fn append(&mut self, record: &[u8]) -> io::Result<()> {
        assert!(!record.is_empty() && self.has_room(record), "a record has data, and fits the file");
        let began = Instant::now();
        let Header { round, seal: offset } = self.header;
        let frame = encode_record(round, offset, record);
        self.write(offset, &frame)?;
        self.sync()?;
        self.write_header(Header { round, seal: offset + frame.len() })?;
        STORE_LOG_SYNCED.emit([began.elapsed().as_secs_f64()], [&self.location]);
        Ok(())
    }

    /// Drops the records. The owner has saved them, together with the number of the next round.
    pub fn begin_next_round(&mut self) -> io::Result<()> {
        self.write_header(Header { round: self.header.round + 1, seal: RECORDS_START })
    }

    /// Syncs the seal, unless it is synced. It fails if the file was deleted or replaced.
    pub fn sync_seal(&mut self) -> io::Result<()> {
        if self.is_header_unsynced { self.sync() } else { self.file.check().map_err(io::Error::other) }
    }

    /// One write for each block keeps the system from caching, and later writing, larger units.
    fn fill(&mut self) -> io::Result<()> {
        self.file.storage().set_len(FILE_BYTES as u64).map_err(io::Error::other)?;
        for offset in (0..FILE_BYTES).step_by(BLOCK_BYTES) {
            self.write(offset, &[0; BLOCK_BYTES])?;
        }
        self.write_header(self.header)?;
        self.sync()
    }

    fn write_header(&mut self, header: Header) -> io::Result<()> {
        self.write(0, &header.encode())?;
        self.header = header;
        self.is_header_unsynced = true;
        Ok(())
    }

    fn write(&self, offset: usize, bytes: &[u8]) -> io::Result<()> {
        self.file.storage().write(offset as u64, bytes).map_err(io::Error::other)
    }

    fn sync(&mut self) -> io::Result<()> {
        self.file.storage().sync_data().map_err(io::Error::other)?;
        self.is_header_unsynced = false;
        self.file.check().map_err(io::Error::other)
    }
}

impl Header {
    fn encode(self) -> Vec<u8> {
        let mut bytes =
            [&SIGNATURE[..], &self.round.to_be_bytes(), &(self.seal as u32).to_be_bytes()].concat();
        bytes.extend(crc32fast::hash(&bytes).to_be_bytes());
        bytes
    }

    fn decode(file: &[u8]) -> Option<Header> {
        let (round, rest) = file.strip_prefix(SIGNATURE)?.split_first_chunk()?;
        let seal = u32::from_be_bytes(*rest.first_chunk()?) as usize;
        let header = Header { round: u64::from_be_bytes(*round), seal };
        file.starts_with(&header.encode()).then_some(header)
    }
}

fn decode(file: &[u8], round: u64) -> Result<Vec<Vec<u8>>, &'static str> {
    let header = Header::decode(file).ok_or("its header is damaged")?;
    let seal = match round.checked_sub(header.round) {
        Some(0) => header.seal,
        // The header of a round reaches the disk with its first record.
        Some(1) => RECORDS_START,
        _ => return Err("the file is from another time than the log beside it"),
    };
    let mut records = Vec::new();
    let mut offset = RECORDS_START;
    while let Some(record) = decode_record(file, round, offset) {
        offset += FRAME_BYTES + record.len();
        records.push(record.to_vec());
    }
    if offset < seal { Err("a synced record has a wrong checksum") } else { Ok(records) }
}

fn encode_record(round: u64, offset: usize, record: &[u8]) -> Vec<u8> {
    let length = record.len() as u32;
    [&length.to_be_bytes()[..], &checksum(round, offset, record).to_be_bytes(), record].concat()
}

fn decode_record(file: &[u8], round: u64, offset: usize) -> Option<&[u8]> {
    let (length, rest) = file.get(offset..)?.split_first_chunk()?;
    let (stored_checksum, rest) = rest.split_first_chunk()?;
    let record = rest.get(..u32::from_be_bytes(*length) as usize)?;
    let is_whole = u32::from_be_bytes(*stored_checksum) == checksum(round, offset, record);
    (is_whole && !record.is_empty()).then_some(record)
}

fn checksum(round: u64, offset: usize, record: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&round.to_be_bytes());
    hasher.update(&(offset as u32).to_be_bytes());
    hasher.update(record);
    hasher.finalize()
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROUND: u64 = 7;
    const RECORDS: [&[u8]; 3] = [b"first", b"the second", b"third"];

    /// A file with all records, and the seal after some of them. Returns that seal too.
    fn file_with_sealed(count: usize) -> (Vec<u8>, usize) {
        let mut file = vec![0; RECORDS_START];
        let mut ends = vec![RECORDS_START];
        for record in RECORDS {
            file.extend(encode_record(ROUND, file.len(), record));
            ends.push(file.len());
        }
        let header = Header { round: ROUND, seal: ends[count] }.encode();
        file[..header.len()].copy_from_slice(&header);
        file.extend([0; 100]);
        (file, ends[count])
    }

    #[test]
    fn u123_a_flipped_bit_is_damage_before_the_seal_and_an_interrupted_write_after_it() {
        let (whole, seal) = file_with_sealed(2);
        assert_eq!(decode(&whole, ROUND).unwrap(), RECORDS);
        let header = 0..Header { round: ROUND, seal }.encode().len();
        for offset in header.chain(RECORDS_START..seal + FRAME_BYTES + RECORDS[2].len()) {
            for bit in 0..8 {
                let mut file = whole.clone();
                file[offset] ^= 1 << bit;
                let expected = (offset >= seal).then_some(2);
                assert_eq!(decode(&file, ROUND).ok().map(|records| records.len()), expected, "{offset}");
            }
        }
    }

    #[test]
    fn u123_the_next_round_has_no_record_of_the_last_and_other_rounds_are_refused() {
        let (file, _) = file_with_sealed(3);
        assert_eq!(decode(&file, ROUND + 1), Ok(Vec::new()));
        assert!(decode(&file, ROUND - 1).is_err() && decode(&file, ROUND + 2).is_err());
    }
}
