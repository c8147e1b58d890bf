//! Creates files and folders so that a crash leaves them complete or absent.

use std::{
    fs::{self, DirBuilder, File},
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

use super::random;

/// Makes a complete file under another name, and then links it. So a file at `path` always has its header,
/// and an empty one can be refused as damaged.
pub(crate) fn create(
    path: &Path,
    write_header: impl FnOnce(&Path) -> Result<(), redb::Error>,
) -> Result<(), redb::Error> {
    let temporary = path.with_added_extension(format!("{:016x}.new", random()));
    let created =
        create_private(&temporary).map_err(redb::Error::from).and_then(|()| write_header(&temporary));
    let linked = created.and_then(|()| match fs::hard_link(&temporary, path) {
        // Another program was faster.
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
        // That program has also removed this one's file, as a leftover.
        Err(error) if error.kind() == ErrorKind::NotFound && path.exists() => Ok(()),
        // The file system has no links.
        Err(_) => Ok(fs::rename(&temporary, path)?),
        Ok(()) => Ok(()),
    });
    // It is missing if it was renamed, or was not created.
    let _ = fs::remove_file(&temporary);
    linked?;
    Ok(sync_name(path)?)
}

/// Removes the files that earlier attempts to [`create`] this file left behind when their program was killed.
///
/// It reads the whole folder. A leftover that cannot be removed only takes room.
pub(crate) fn remove_leftovers(path: &Path) {
    let is_leftover = |other: &PathBuf| {
        let number = other.with_extension("");
        other.extension().is_some_and(|extension| extension == "new")
            && number.extension().is_some_and(|digits| digits.len() == 16)
            && number.with_extension("") == path
    };
    let entries = path.parent().and_then(|folder| fs::read_dir(folder).ok()).into_iter().flatten();
    for leftover in entries.flatten().map(|entry| entry.path()).filter(is_leftover) {
        let _ = fs::remove_file(leftover);
    }
}

/// Makes a folder and its missing parents, which only their owner can read. The path is absolute.
pub(crate) fn create_folder(folder: &Path) -> io::Result<()> {
    let missing = folder.ancestors().take_while(|folder| !folder.exists()).count();
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(folder)?;
    for (depth, folder) in folder.ancestors().enumerate() {
        // A folder that was there may be just as new, but its parent may be closed to this program.
        sync_name(folder).or_else(|error| if depth < missing { Err(error) } else { Ok(()) })?;
    }
    Ok(())
}

/// Syncs the entry of a file or folder in its parent.
pub(crate) fn sync_name(path: &Path) -> io::Result<()> {
    if cfg!(unix) { File::open(path.parent().unwrap_or(path))?.sync_all() } else { Ok(()) }
}

/// Makes an empty file that only its owner can read.
pub(crate) fn create_private(path: &Path) -> io::Result<()> {
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.write(true).create_new(true).open(path).map(drop)
}
