//! Notices that the file of an open table was deleted, moved, replaced or overwritten (Q11).
//!
//! redb would go on writing to a file that has no name, or into one whose pages are no longer its own. Windows refuses
//! such changes to a locked file.

use std::{fs::File, io, path::Path};

/// Each commit of redb changes the header of the file, which is within these first bytes.
#[cfg(unix)]
const HEAD_BYTES: u64 = 512;

pub(super) struct FileIdentity {
    /// While it is open, no other file gets its inode number.
    #[cfg_attr(not(unix), expect(dead_code, reason = "only Unix needs the checks"))]
    file: File,
    /// The length and the first bytes after the table's last write.
    fingerprint: (u64, Vec<u8>),
}

impl FileIdentity {
    pub(super) fn of(path: &Path) -> io::Result<Self> {
        Ok(Self { file: File::open(path)?, fingerprint: (0, Vec::new()) })
    }

    /// Remembers the content, which the table itself has written.
    pub(super) fn note_content(&mut self) -> io::Result<()> {
        self.fingerprint = self.read_fingerprint()?;
        Ok(())
    }

    /// Fails if something else has written the file since [`note_content`](Self::note_content).
    pub(super) fn check_content(&self, path: &Path) -> Result<(), String> {
        match self.read_fingerprint() {
            Ok(fingerprint) if fingerprint == self.fingerprint => Ok(()),
            Ok(_) => Err(format!(
                "{path:?} was overwritten while its table is open; close the table, then restore the file"
            )),
            Err(error) => Err(format!("cannot read {path:?}: {error}")),
        }
    }
}

#[cfg(unix)]
impl FileIdentity {
    /// Fails if the path no longer leads to this file.
    pub(super) fn check_path(&self, path: &Path) -> Result<(), String> {
        use std::os::unix::fs::MetadataExt;

        let open = self.file.metadata().map_err(|error| format!("cannot read {path:?}: {error}"))?;
        let change = match path.metadata() {
            Ok(named) if (named.dev(), named.ino()) == (open.dev(), open.ino()) => return Ok(()),
            Ok(_) => "replaced",
            // The program may have given up its privileges since it opened the file.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied && open.nlink() > 0 => {
                return Ok(());
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => "deleted or moved",
            Err(error) => return Err(format!("cannot find {path:?}: {error}")),
        };
        Err(format!(
            "{path:?} was {change} while its table is open; move it back, or close the table and open it again"
        ))
    }

    fn read_fingerprint(&self) -> io::Result<(u64, Vec<u8>)> {
        use std::os::unix::fs::FileExt;

        let length = self.file.metadata()?.len();
        let mut head = vec![0; length.min(HEAD_BYTES) as usize];
        self.file.read_exact_at(&mut head, 0)?;
        Ok((length, head))
    }
}

#[cfg(not(unix))]
impl FileIdentity {
    pub(super) fn check_path(&self, _: &Path) -> Result<(), String> {
        Ok(())
    }

    fn read_fingerprint(&self) -> io::Result<(u64, Vec<u8>)> {
        Ok((0, Vec::new()))
    }
}
