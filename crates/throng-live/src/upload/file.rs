//! A complete file that the view has taken.

use std::{
    fs::{self, File},
    io,
    path::Path,
};

use tempfile::{NamedTempFile, TempPath};
use tokio::task::spawn_blocking;

use super::{UploadEntry, space::Reservation};

/// Dropping it removes the file, and frees its space.
#[derive(Debug)]
pub(crate) struct TemporaryFile {
    pub(super) path: TempPath,
    pub(crate) space: Reservation,
}

/// A complete file, from [`Upload::take`](crate::Upload::take). Dropping it removes its temporary file.
#[derive(Debug)]
pub struct UploadedFile {
    /// The [`id`](UploadEntry::id) of its entry, which is safe as the name of a file.
    pub id: String,
    /// The [name](UploadEntry::client_name) that the client claims.
    pub client_name: String,
    /// The [media type](UploadEntry::client_type) that the client claims.
    pub client_type: String,
    /// The number of bytes that the server has received.
    pub size: u64,
    file: Option<TemporaryFile>,
}

impl UploadedFile {
    pub(crate) fn new(entry: UploadEntry, file: Option<TemporaryFile>) -> UploadedFile {
        let UploadEntry { id, client_name, client_type, size, .. } = entry;
        UploadedFile { id, client_name, client_type, size, file }
    }

    /// The temporary file. It is `None` if the upload has a [writer](crate::UploadOptions::writer).
    pub fn path(&self) -> Option<&Path> {
        self.file.as_ref().map(|file| &*file.path)
    }

    /// Reads the whole file into memory.
    ///
    /// # Errors
    ///
    /// The upload has a writer, or the temporary file cannot be read.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn read(&self) -> io::Result<Vec<u8>> {
        tokio::fs::read(self.source()?).await
    }

    /// Copies the file to a path, creates missing folders, and replaces any file there. Only the program's
    /// user can read the copy.
    ///
    /// # Errors
    ///
    /// The upload has a writer, or the copy fails. The target is then unchanged.
    ///
    /// # Cancel safety
    ///
    /// The target gets the whole file, or is unchanged.
    pub async fn copy_to(&self, target: impl AsRef<Path>) -> io::Result<()> {
        let source = self.source()?.to_owned();
        let target = std::path::absolute(target)?;
        spawn_blocking(move || copy_atomically(&source, &target)).await?
    }

    fn source(&self) -> io::Result<&Path> {
        self.path().ok_or_else(|| io::Error::other("the upload has a writer, so it has no temporary file"))
    }
}

/// Creates a file with a random name, which only the program's user can read.
pub(super) fn temporary_in(directory: &Path) -> io::Result<NamedTempFile> {
    tempfile::Builder::new().prefix("throng-upload-").tempfile_in(directory)
}

fn copy_atomically(source: &Path, target: &Path) -> io::Result<()> {
    let folder = target.parent().unwrap_or(target);
    fs::create_dir_all(folder)?;
    let mut copy = temporary_in(folder)?;
    io::copy(&mut File::open(source)?, copy.as_file_mut())?;
    copy.as_file().sync_all()?;
    copy.persist(target)?;
    Ok(())
}
