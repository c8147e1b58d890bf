//! What a test can do to a simulated disk besides filling and wiping it: flip bits, and put back an earlier
//! state.

use std::{
    collections::BTreeMap,
    fmt,
    path::{Path, PathBuf},
};

use super::{
    File, SimulatedDisk,
    contents::{BLOCK_BYTES, Contents},
};

/// The files of a [`SimulatedDisk`] at one moment, from [`SimulatedDisk::snapshot`].
#[derive(Clone)]
pub struct DiskSnapshot(BTreeMap<PathBuf, Contents>);

impl SimulatedDisk {
    /// Flips a random bit in a random block that was written, and returns its file and the offset of its
    /// byte.
    ///
    /// The block may no longer be in use. An empty disk stays as it is.
    pub fn flip_random_bit(&self) -> Option<(PathBuf, u64)> {
        let disk = &mut *self.0.lock();
        let block = disk.random();
        let bit = disk.random() % (8 * BLOCK_BYTES);
        let blocks = disk
            .files
            .iter()
            .flat_map(|(path, file)| file.contents.written_blocks().map(move |start| (path, start)));
        let blocks = Vec::from_iter(blocks);
        let (path, start) = blocks[block.checked_rem(blocks.len() as u64)? as usize];
        let path = path.clone();
        let offset = start + bit / 8;
        disk.files.get_mut(&path)?.contents.flip(offset, (bit % 8) as u8);
        Some((path, offset))
    }

    /// Flips one of the bits 0 to 7 of a byte of a file.
    ///
    /// # Panics
    ///
    /// If the disk has no such bit.
    pub fn flip_bit(&self, path: impl AsRef<Path>, offset: u64, bit: u8) {
        let path = path.as_ref();
        let mut disk = self.0.lock();
        let file = disk.files.get_mut(path).filter(|file| offset < file.contents.len() && bit < 8);
        file.unwrap_or_else(|| panic!("{path:?} has no bit {bit} at the offset {offset}"))
            .contents
            .flip(offset, bit);
    }

    /// The bytes of a file, if it exists. With them, a test finds the place of a value to damage.
    pub fn read(&self, path: impl AsRef<Path>) -> Option<Vec<u8>> {
        let disk = self.0.lock();
        let contents = &disk.files.get(path.as_ref())?.contents;
        let mut bytes = vec![0; contents.len() as usize];
        contents.read(0, &mut bytes).ok().map(|()| bytes)
    }

    /// Copies all files as they are now, as the snapshot of a machine does.
    pub fn snapshot(&self) -> DiskSnapshot {
        let disk = self.0.lock();
        DiskSnapshot(disk.files.iter().map(|(path, file)| (path.clone(), file.contents.clone())).collect())
    }

    /// Replaces all files by those of a snapshot. Files that are open fail from now on.
    pub fn restore(&self, snapshot: &DiskSnapshot) {
        let restored = |(path, mut contents): (PathBuf, Contents)| {
            contents.sync();
            (path, File { contents, lock: None })
        };
        self.0.lock().files = snapshot.0.clone().into_iter().map(restored).collect();
    }
}

impl fmt::Debug for DiskSnapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("DiskSnapshot").field(&self.0.keys()).finish()
    }
}
