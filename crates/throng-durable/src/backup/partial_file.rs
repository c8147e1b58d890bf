//! A new file that gets its name only when it is complete.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, ErrorKind, Write},
    path::{self, Path, PathBuf},
};

use super::{BackupError, error::FileError};
use crate::random::random_u64;

/// A backup whose bytes come from another program. Dropping it removes the file.
#[derive(Debug)]
pub struct PartialBackup(PartialFile);

/// A file under a temporary name, beside its target. Dropping it removes that name.
#[derive(Debug)]
pub(super) struct PartialFile {
    file: File,
    temporary: PathBuf,
    target: PathBuf,
}

#[expect(clippy::missing_errors_doc, reason = "they fail as `Store::backup` does")]
impl PartialBackup {
    /// Creates the file under a temporary name.
    pub fn create(path: &Path) -> Result<PartialBackup, BackupError> {
        PartialFile::create(path.to_owned()).map(PartialBackup).map_err(|error| error.at(path.to_owned()))
    }

    /// Appends bytes.
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), BackupError> {
        self.0.file.write_all(bytes).map_err(|error| FileError::Write(error).at(self.0.target.clone()))
    }

    /// Syncs the file, and gives it its name.
    pub fn publish(self) -> Result<(), BackupError> {
        let path = self.0.target.clone();
        self.0.publish().map_err(|error| error.at(path))
    }
}

impl PartialFile {
    pub(super) fn create(target: PathBuf) -> Result<PartialFile, FileError> {
        // The working directory may change before the file is complete.
        let target = path::absolute(target).map_err(FileError::Write)?;
        // This only spares the work. `publish` decides.
        match fs::symlink_metadata(&target) {
            Ok(_) => return Err(FileError::Exists),
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(FileError::Write(error)),
        }
        let temporary = target.with_file_name(format!("throng-backup-{:016x}.partial", random_u64()));
        Ok(PartialFile { file: create_private(&temporary).map_err(FileError::Write)?, temporary, target })
    }

    /// Syncs the file, and gives it its name unless that is taken.
    pub(super) fn publish(self) -> Result<(), FileError> {
        self.file.sync_all().map_err(FileError::Write)?;
        // Unlike a rename, a link never replaces a file.
        let named = fs::hard_link(&self.temporary, &self.target).or_else(|_| self.rename());
        named.map_err(|error| match error.kind() {
            ErrorKind::AlreadyExists => FileError::Exists,
            _ => FileError::Write(error),
        })?;
        let target = self.target.clone();
        drop(self);
        or_remove(&target, sync_folder_of(&target)).map_err(FileError::Write)
    }

    pub(super) fn file(&self) -> &File {
        &self.file
    }

    /// For file systems without links: takes the name with an empty file, and replaces only that.
    fn rename(&self) -> io::Result<()> {
        create_private(&self.target)?;
        or_remove(&self.target, fs::rename(&self.temporary, &self.target))
    }
}

impl Drop for PartialFile {
    fn drop(&mut self) {
        // It is gone after a rename.
        let _ = fs::remove_file(&self.temporary);
    }
}

fn create_private(path: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.write(true).create_new(true).open(path)
}

fn sync_folder_of(file: &Path) -> io::Result<()> {
    let Some(folder) = file.parent().filter(|_| cfg!(unix)) else { return Ok(()) };
    match File::open(folder)?.sync_all() {
        // Some network file systems cannot sync a folder.
        Err(error) if matches!(error.kind(), ErrorKind::InvalidInput | ErrorKind::Unsupported) => Ok(()),
        synced => synced,
    }
}

fn or_remove(path: &Path, result: io::Result<()>) -> io::Result<()> {
    result.inspect_err(|_| drop(fs::remove_file(path)))
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn u8_without_links_a_file_is_renamed_and_overwrites_nothing() {
        let target = std::env::temp_dir().join(format!("throng-rename-{:x}", random_u64()));
        let [first, second] = [(); 2].map(|()| PartialFile::create(target.clone()).unwrap());
        first.file().write_all(b"first").unwrap();
        first.rename().unwrap();
        assert_eq!(second.rename().unwrap_err().kind(), ErrorKind::AlreadyExists);
        assert_eq!(fs::read(&target).unwrap(), b"first");
        fs::remove_file(target).unwrap();
    }
}
