//! The bytes of a simulated file, and what they were at the last sync. Pure.

use std::{
    collections::BTreeMap,
    io::{self, ErrorKind},
    mem,
    ops::Range,
};

pub(super) const BLOCK_BYTES: u64 = 4096;

#[derive(Clone, Default)]
pub(super) struct Contents {
    /// The blocks that are not all zeros, by their offsets.
    blocks: BTreeMap<u64, Vec<u8>>,
    len: u64,
    /// What the changed blocks were at the last sync.
    synced_blocks: BTreeMap<u64, Option<Vec<u8>>>,
    synced_len: u64,
}

impl Contents {
    pub(super) fn len(&self) -> u64 {
        self.len
    }

    /// The offsets of the blocks that were written.
    pub(super) fn written_blocks(&self) -> impl ExactSizeIterator<Item = u64> {
        self.blocks.keys().copied()
    }

    /// How many further blocks a write needs.
    pub(super) fn new_blocks(&self, offset: u64, bytes: usize) -> usize {
        let touched = blocks(offset, bytes, self.len).into_iter().flatten();
        touched.filter(|(start, ..)| !self.blocks.contains_key(start)).count()
    }

    /// Changes a bit without a write, so a loss of power does not undo it.
    pub(super) fn flip(&mut self, offset: u64, bit: u8) {
        let start = offset - offset % BLOCK_BYTES;
        let current = self.blocks.entry(start).or_insert_with(|| vec![0; BLOCK_BYTES as usize]);
        current[(offset - start) as usize] ^= 1 << bit;
    }

    pub(super) fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        for (start, in_block, in_data) in blocks(offset, out.len(), self.len)? {
            match self.blocks.get(&start) {
                Some(block) => out[in_data].copy_from_slice(&block[in_block]),
                None => out[in_data].fill(0),
            }
        }
        Ok(())
    }

    pub(super) fn write(&mut self, offset: u64, data: &[u8]) -> io::Result<()> {
        for (start, in_block, in_data) in blocks(offset, data.len(), self.len)? {
            self.change(start)[in_block].copy_from_slice(&data[in_data]);
        }
        Ok(())
    }

    pub(super) fn set_len(&mut self, len: u64) {
        for (start, block) in self.blocks.split_off(&len) {
            self.synced_blocks.entry(start).or_insert(Some(block));
        }
        if len < self.len && !len.is_multiple_of(BLOCK_BYTES) {
            self.change(len - len % BLOCK_BYTES)[(len % BLOCK_BYTES) as usize..].fill(0);
        }
        self.len = len;
    }

    pub(super) fn sync(&mut self) {
        self.synced_blocks.clear();
        self.synced_len = self.len;
    }

    /// Undoes the change of the length, and that of each block, unless it is kept.
    pub(super) fn drop_unsynced(&mut self, mut is_kept: impl FnMut() -> bool) {
        let len = if is_kept() { self.len } else { self.synced_len };
        for (start, synced) in mem::take(&mut self.synced_blocks) {
            // A block is cut off only together with the length.
            if start < self.len && is_kept() {
                continue;
            }
            match synced {
                Some(block) => self.blocks.insert(start, block),
                None => self.blocks.remove(&start),
            };
        }
        self.set_len(len);
        self.sync();
    }

    fn change(&mut self, start: u64) -> &mut [u8] {
        self.synced_blocks.entry(start).or_insert_with(|| self.blocks.get(&start).cloned());
        self.blocks.entry(start).or_insert_with(|| vec![0; BLOCK_BYTES as usize])
    }
}

/// Splits an access into blocks: the offset of each, its part that is accessed, and the same part of the
/// data.
fn blocks(
    offset: u64,
    bytes: usize,
    len: u64,
) -> io::Result<impl Iterator<Item = (u64, Range<usize>, Range<usize>)>> {
    let end = offset.checked_add(bytes as u64).filter(|end| *end <= len).ok_or(ErrorKind::UnexpectedEof)?;
    Ok((offset - offset % BLOCK_BYTES..end).step_by(BLOCK_BYTES as usize).map(move |start| {
        let first = offset.max(start);
        let last = end.min(start + BLOCK_BYTES);
        let within = |base: u64| (first - base) as usize..(last - base) as usize;
        (start, within(start), within(offset))
    }))
}
