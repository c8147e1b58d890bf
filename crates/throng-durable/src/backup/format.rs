//! The file of a backup, version 1. Numbers are big-endian.
//!
//! | part | bytes |
//! |---|---|
//! | file | header, pages, end |
//! | header | `throng backup\n`, the version (4), checksum. It is the same in every version |
//! | page | the length (4) of a space and its entries, the space, the entries, checksum |
//! | space | 1 if it has a feed or else 0, the length (1) of its name, the name |
//! | entry | the revision (8), the length (2) of the key, the key, the length (4) of the value, the value |
//! | end | a length (4) of zero, checksum |
//!
//! A removed key has the length `ffffffff` and no value. A checksum (8) is SipHash-1-3, with a key of zeros,
//! of all bytes before it. So pages cannot be left out, repeated or swapped, and each is checked before it is
//! decoded. Checksums show accidents, not forgery.

use std::{
    hash::Hasher,
    io::{Read, Write},
};

use siphasher::sip::SipHasher13;

use super::{BackupSize, error::FileError};
use crate::store::{
    Change, Revision, SnapshotPage, Space,
    limits::{KEY_BYTES_MAX, SPACE_NAME_BYTES_MAX, VALUE_BYTES_MAX},
};

const MAGIC: &[u8] = b"throng backup\n";
const VERSION: u32 = 1;
const REMOVED: u32 = u32::MAX;
/// A page ends with the entry that brings it to this size.
const PAGE_BYTES: usize = 1 << 20;
const PAGE_BYTES_MAX: usize = PAGE_BYTES + 8 + 2 + KEY_BYTES_MAX + 4 + VALUE_BYTES_MAX;
/// No store comes near it, and the counter of a restored store must not overflow.
const REVISION_MAX: u64 = 1 << 62;

pub(super) struct Writer<W> {
    file: W,
    checksum: SipHasher13,
    size: BackupSize,
}

pub(super) struct Reader<R> {
    file: R,
    checksum: SipHasher13,
    size: BackupSize,
}

impl<W: Write> Writer<W> {
    /// Writes the header.
    pub(super) fn new(file: W) -> Result<Self, FileError> {
        let mut writer = Writer { file, checksum: SipHasher13::new(), size: BackupSize::default() };
        writer.write_checked(&[MAGIC, &VERSION.to_be_bytes()])?;
        Ok(writer)
    }

    /// Writes one or more pages of the file, so that their limit does not depend on the back end.
    pub(super) fn write_page(
        &mut self,
        SnapshotPage { space, changes }: &SnapshotPage,
    ) -> Result<(), FileError> {
        let mut changes = changes.iter().peekable();
        while changes.peek().is_some() {
            let mut page = vec![space.has_feed().into(), space.name().len() as u8];
            page.extend(space.name().as_bytes());
            while let Some(change) = changes.next_if(|_| page.len() < PAGE_BYTES) {
                encode_entry(change, &mut page);
                self.size.entries += 1;
            }
            self.write_checked(&[&(page.len() as u32).to_be_bytes(), &page])?;
        }
        Ok(())
    }

    pub(super) fn finish(mut self) -> Result<BackupSize, FileError> {
        self.write_checked(&[&0_u32.to_be_bytes()])?;
        self.file.flush().map_err(FileError::Write)?;
        Ok(self.size)
    }

    pub(super) fn size(&self) -> BackupSize {
        self.size
    }

    fn write_checked(&mut self, parts: &[&[u8]]) -> Result<(), FileError> {
        parts.iter().try_for_each(|part| self.write(part))?;
        self.write(&self.checksum.finish().to_be_bytes())
    }

    fn write(&mut self, bytes: &[u8]) -> Result<(), FileError> {
        self.checksum.write(bytes);
        self.size.bytes += bytes.len() as u64;
        self.file.write_all(bytes).map_err(FileError::Write)
    }
}

impl<R: Read> Reader<R> {
    /// Reads and checks the header.
    pub(super) fn new(file: R) -> Result<Self, FileError> {
        let mut reader = Reader { file, checksum: SipHasher13::new(), size: BackupSize::default() };
        if !MAGIC.starts_with(&reader.read_at_most(MAGIC.len())?) {
            return Err(FileError::NotABackup);
        }
        let version = reader.read_u32()?;
        reader.check()?;
        match version {
            VERSION => Ok(reader),
            0 => Err(FileError::NotABackup),
            _ => Err(FileError::NewerFormat(version)),
        }
    }

    /// Returns `None` only when the whole file has been checked.
    pub(super) fn read_page(&mut self) -> Result<Option<SnapshotPage>, FileError> {
        let start = self.size.bytes;
        let malformed = || FileError::Damaged(format!("the page at byte {start} is malformed"));
        let length = self.read_u32()? as usize;
        if length > PAGE_BYTES_MAX {
            return Err(malformed());
        }
        let page = self.read(length)?;
        self.check()?;
        if page.is_empty() {
            return self.expect_end().map(|()| None);
        }
        let page = decode_page(&page).ok_or_else(malformed)?;
        self.size.entries += page.changes.len() as u64;
        Ok(Some(page))
    }

    pub(super) fn size(&self) -> BackupSize {
        self.size
    }

    fn expect_end(&mut self) -> Result<(), FileError> {
        let end = self.size.bytes;
        match self.read_at_most(1)?.is_empty() {
            true => Ok(()),
            false => {
                Err(FileError::Damaged(format!("unexpected data after the end of the backup at byte {end}")))
            }
        }
    }

    fn check(&mut self) -> Result<(), FileError> {
        let place = self.size.bytes;
        let expected = self.checksum.finish().to_be_bytes();
        match self.read(expected.len())? == expected {
            true => Ok(()),
            false => Err(FileError::Damaged(format!("the checksum at byte {place} does not match"))),
        }
    }

    fn read_u32(&mut self) -> Result<u32, FileError> {
        Ok(self.read(4)?.into_iter().fold(0, |number, byte| number << 8 | u32::from(byte)))
    }

    fn read(&mut self, length: usize) -> Result<Vec<u8>, FileError> {
        let bytes = self.read_at_most(length)?;
        match self.size.bytes {
            _ if bytes.len() == length => Ok(bytes),
            0 => Err(FileError::Damaged("the file is empty".to_owned())),
            size => Err(FileError::Damaged(format!("the file is truncated after {size} bytes"))),
        }
    }

    fn read_at_most(&mut self, length: usize) -> Result<Vec<u8>, FileError> {
        let mut bytes = Vec::with_capacity(length);
        (&mut self.file).take(length as u64).read_to_end(&mut bytes).map_err(FileError::Read)?;
        self.checksum.write(&bytes);
        self.size.bytes += bytes.len() as u64;
        Ok(bytes)
    }
}

/// The limits of a store ensure that the lengths fit.
fn encode_entry(Change { key, value, revision }: &Change, page: &mut Vec<u8>) {
    page.extend(revision.0.to_be_bytes());
    page.extend((key.len() as u16).to_be_bytes());
    page.extend(key);
    page.extend(value.as_ref().map_or(REMOVED, |value| value.len() as u32).to_be_bytes());
    page.extend(value.as_deref().unwrap_or_default());
}

fn decode_page(mut page: &[u8]) -> Option<SnapshotPage> {
    let space = decode_space(&mut page)?;
    let mut changes = Vec::new();
    while !page.is_empty() {
        changes.push(decode_entry(&mut page).filter(|change| change.value.is_some() || space.has_feed())?);
    }
    Some(SnapshotPage { space, changes })
}

fn decode_space(page: &mut &[u8]) -> Option<Space> {
    let [has_feed, length] = take_array(page)?;
    let name = String::from_utf8(take(page, length.into(), SPACE_NAME_BYTES_MAX)?).ok()?;
    match has_feed {
        _ if name.is_empty() || name.contains(char::is_control) => None,
        0 => Some(Space::new(name)),
        1 => Some(Space::with_feed(name)),
        _ => None,
    }
}

fn decode_entry(page: &mut &[u8]) -> Option<Change> {
    let revision = u64::from_be_bytes(take_array(page)?);
    let key_length = u16::from_be_bytes(take_array(page)?);
    let key = take(page, key_length.into(), KEY_BYTES_MAX)?;
    let value = match u32::from_be_bytes(take_array(page)?) {
        REMOVED => None,
        length => Some(take(page, length as usize, VALUE_BYTES_MAX)?),
    };
    (1..=REVISION_MAX).contains(&revision).then_some(Change { key, value, revision: Revision(revision) })
}

fn take(page: &mut &[u8], length: usize, limit: usize) -> Option<Vec<u8>> {
    page.split_off(..length).filter(|_| length <= limit).map(Vec::from)
}

fn take_array<const N: usize>(page: &mut &[u8]) -> Option<[u8; N]> {
    page.split_off(..N)?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change(key_bytes: usize, value_bytes: Option<usize>, revision: u64) -> Change {
        let value = value_bytes.map(|bytes| vec![7; bytes]);
        Change { key: vec![1; key_bytes], value, revision: Revision(revision) }
    }

    fn copy(space: Space, changes: Vec<Change>) -> Result<Vec<Change>, FileError> {
        let mut file = Vec::new();
        let mut writer = Writer::new(&mut file)?;
        writer.write_page(&SnapshotPage { space, changes })?;
        writer.finish()?;
        let mut reader = Reader::new(&file[..])?;
        let mut changes = Vec::new();
        while let Some(page) = reader.read_page()? {
            changes.extend(page.changes);
        }
        Ok(changes)
    }

    #[test]
    fn u8_the_largest_entry_fits_into_a_page_that_is_nearly_full() {
        let largest = change(KEY_BYTES_MAX, Some(VALUE_BYTES_MAX), REVISION_MAX);
        let nearly_full = change(0, Some(PAGE_BYTES - 1 - (2 + SPACE_NAME_BYTES_MAX) - 14), 1);
        let changes = vec![nearly_full, largest.clone(), largest];
        assert!(copy(Space::new("n".repeat(SPACE_NAME_BYTES_MAX)), changes.clone()).unwrap() == changes);
    }

    #[test]
    fn u8_entries_beyond_the_limits_are_refused_despite_their_checksums() {
        let valid = || change(1, Some(1), 1);
        for (name, change) in [
            (String::new(), valid()),
            ("a\n".to_owned(), valid()),
            ("n".repeat(SPACE_NAME_BYTES_MAX + 1), valid()),
            ("a".to_owned(), change(KEY_BYTES_MAX + 1, Some(1), 1)),
            ("a".to_owned(), change(1, Some(VALUE_BYTES_MAX + 1), 1)),
            ("a".to_owned(), change(1, Some(PAGE_BYTES_MAX), 1)),
            ("a".to_owned(), change(1, None, 1)),
            ("a".to_owned(), change(1, Some(1), 0)),
            ("a".to_owned(), change(1, Some(1), u64::MAX)),
        ] {
            let copied = copy(Space::new(name), vec![change]).map(|changes| changes.len());
            assert!(
                matches!(&copied, Err(FileError::Damaged(detail)) if detail.contains("malformed")),
                "{copied:?}"
            );
        }
    }

    #[test]
    fn u8_a_later_version_is_told_from_damage() {
        let mut writer =
            Writer { file: Vec::new(), checksum: SipHasher13::new(), size: BackupSize::default() };
        writer.write_checked(&[MAGIC, &2_u32.to_be_bytes()]).unwrap();
        let error = Reader::new(&writer.file[..]).err().unwrap().at("later.backup".into()).to_string();
        assert_eq!(error, r#"the backup "later.backup" has unsupported format version 2; upgrade Throng"#);
    }
}
