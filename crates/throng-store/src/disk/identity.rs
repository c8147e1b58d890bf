//! Notices that the file of an open table or store was deleted, moved, replaced or overwritten (Q11).
//!
//! redb would go on writing to a file that has no name, or into one whose pages are no longer its own.
//! Windows refuses such changes to a locked file.

use std::{fs::File, io, path::Path};

#[cfg(unix)]
use super::file_status::FileStatus;

/// Each commit of redb changes the header of the file, which is within these first bytes.
pub(crate) const HEAD_BYTES: u64 = 512;

pub(crate) struct FileIdentity {
    /// While it is open, no other file gets its inode number.
    file: File,
    /// What has the file open, for errors: `table` or `store`.
    owner: &'static str,
    /// The length and the first bytes after the owner's last write.
    fingerprint: (u64, Vec<u8>),
}

impl FileIdentity {
    pub(crate) fn new(file: File, owner: &'static str) -> Self {
        Self { file, owner, fingerprint: (0, Vec::new()) }
    }

    /// Remembers the content, which the owner itself has written.
    pub(crate) fn note_content(&mut self) -> io::Result<()> {
        self.fingerprint = self.read_fingerprint()?;
        Ok(())
    }

    /// Fails if something else has written the file since [`note_content`](Self::note_content).
    pub(crate) fn check_content(&self, path: &Path) -> Result<(), String> {
        let owner = self.owner;
        match self.read_fingerprint() {
            Ok(fingerprint) if fingerprint == self.fingerprint => Ok(()),
            Ok(_) => Err(format!(
                "{path:?} was overwritten while its {owner} is open; close the {owner}, then restore the file"
            )),
            Err(error) => Err(format!("cannot read {path:?}: {error}")),
        }
    }
}

#[cfg(unix)]
impl FileIdentity {
    pub(crate) fn length(&self) -> io::Result<u64> {
        Ok(FileStatus::of_file(&self.file)?.length)
    }

    /// Fails if the path no longer leads to this file.
    pub(crate) fn check_path(&self, path: &Path) -> Result<(), String> {
        let owner = self.owner;
        let open =
            FileStatus::of_file(&self.file).map_err(|error| format!("cannot read {path:?}: {error}"))?;
        let change = match FileStatus::of_path(path) {
            Ok(named) if named.id == open.id => return Ok(()),
            Ok(_) => "replaced",
            // The program may have given up its privileges since it opened the file.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied && open.links > 0 => {
                return Ok(());
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => "deleted or moved",
            Err(error) => return Err(format!("cannot find {path:?}: {error}")),
        };
        Err(format!(
            "{path:?} was {change} while its {owner} is open; move it back, or close the {owner} and open it again"
        ))
    }

    fn read_fingerprint(&self) -> io::Result<(u64, Vec<u8>)> {
        use std::os::unix::fs::FileExt;

        let length = self.length()?;
        let mut head = vec![0; length.min(HEAD_BYTES) as usize];
        self.file.read_exact_at(&mut head, 0)?;
        Ok((length, head))
    }
}

#[cfg(not(unix))]
impl FileIdentity {
    pub(crate) fn length(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    pub(crate) fn check_path(&self, _: &Path) -> Result<(), String> {
        Ok(())
    }

    fn read_fingerprint(&self) -> io::Result<(u64, Vec<u8>)> {
        Ok((0, Vec::new()))
    }
}
