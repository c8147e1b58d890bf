//! Reads the size and the identity of a file, but not its times.
//!
//! Once the times of a file were read, Linux 6.13 and later give its next write a new time. The next sync
//! then has to write the inode too, which makes it a third slower.

use std::{
    fs::{File, Metadata},
    io,
    os::unix::fs::MetadataExt,
    path::Path,
};

#[cfg(target_os = "linux")]
use rustix::{
    fd::AsFd,
    fs::{AtFlags, CWD, StatxFlags, makedev, statx},
};

pub(crate) struct FileStatus {
    /// The device and the inode.
    pub(crate) id: (u64, u64),
    pub(crate) links: u64,
    pub(crate) length: u64,
}

impl FileStatus {
    pub(crate) fn of_file(file: &File) -> io::Result<FileStatus> {
        #[cfg(target_os = "linux")]
        if let Some(status) = without_times(file, Path::new(""), AtFlags::EMPTY_PATH) {
            return Ok(status);
        }
        file.metadata().map(FileStatus::from)
    }

    pub(crate) fn of_path(path: &Path) -> io::Result<FileStatus> {
        #[cfg(target_os = "linux")]
        if let Some(status) = without_times(CWD, path, AtFlags::empty()) {
            return Ok(status);
        }
        path.metadata().map(FileStatus::from)
    }
}

impl From<Metadata> for FileStatus {
    fn from(found: Metadata) -> FileStatus {
        FileStatus { id: (found.dev(), found.ino()), links: found.nlink(), length: found.len() }
    }
}

/// Old kernels and some containers refuse the call.
#[cfg(target_os = "linux")]
fn without_times(base: impl AsFd, path: &Path, flags: AtFlags) -> Option<FileStatus> {
    let wanted = StatxFlags::INO | StatxFlags::NLINK | StatxFlags::SIZE;
    let found = statx(base, path, flags, wanted).ok()?;
    StatxFlags::from_bits_truncate(found.stx_mask).contains(wanted).then(|| FileStatus {
        id: (makedev(found.stx_dev_major, found.stx_dev_minor), found.stx_ino),
        links: found.stx_nlink.into(),
        length: found.stx_size,
    })
}
