//! Finds the files that paths, folders and patterns name (I1).

use std::{
    collections::HashSet,
    ffi::{OsStr, OsString},
    fs::{self, Metadata},
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    sync::Arc,
};

/// Windows leaves these in folders.
const SYSTEM_FILES: [&str; 2] = ["desktop.ini", "Thumbs.db"];

#[derive(Default)]
pub(super) struct Listing {
    pub(super) paths: Vec<Arc<Path>>,
    pub(super) bytes: u64,
    /// The files and folders that were found, by whatever name.
    seen: HashSet<Identity>,
    /// How often a file was found, also again.
    matches: usize,
}

#[cfg(unix)]
type Identity = (u64, u64);
#[cfg(not(unix))]
type Identity = PathBuf;

impl Listing {
    /// It blocks. If there are several paths, an error names its path.
    pub(super) fn of(paths: &[PathBuf], may_be_none: bool) -> io::Result<Self> {
        let mut listing = Self::default();
        let none = "no file was found; to accept that, use `Files::allow_none`";
        for path in paths {
            let before = listing.matches;
            let added =
                listing.add_named(path).and_then(|()| match may_be_none || listing.matches > before {
                    true => Ok(()),
                    false => Err(io::Error::new(ErrorKind::NotFound, none)),
                });
            added.map_err(|error| if paths.len() > 1 { at(path, &error) } else { error })?;
        }
        if paths.is_empty() && !may_be_none {
            return Err(io::Error::new(ErrorKind::NotFound, none));
        }
        Ok(listing)
    }

    /// Whether a file was found, or will be found in one of the folders once it exists.
    pub(super) fn includes(&self, file: &Path) -> bool {
        let was_seen =
            |path: &Path| fs::metadata(path).is_ok_and(|found| self.seen.contains(&identity(path, &found)));
        was_seen(file) || (!file.file_name().is_some_and(is_hidden) && file.parent().is_some_and(was_seen))
    }

    fn add_named(&mut self, path: &Path) -> io::Result<()> {
        let pattern = path.to_str().filter(|text| text.contains(['*', '?', '[']));
        match (fs::metadata(path), pattern) {
            (Ok(metadata), _) => self.add(path, &metadata),
            (Err(_), Some(pattern)) => self.add_matches(pattern),
            (Err(error), None) => Err(error),
        }
    }

    #[cfg(feature = "glob")]
    fn add_matches(&mut self, pattern: &str) -> io::Result<()> {
        super::patterns::matches_of(pattern)?.into_iter().try_for_each(|path| self.add_found(&path))
    }

    #[cfg(not(feature = "glob"))]
    fn add_matches(&mut self, _: &str) -> io::Result<()> {
        Err(io::Error::new(
            ErrorKind::NotFound,
            "file not found; wildcard patterns need the cargo feature `glob`",
        ))
    }

    /// Adds an entry of a folder, or a match of a pattern.
    fn add_found(&mut self, path: &Path) -> io::Result<()> {
        let metadata = fs::metadata(path).map_err(|error| at(path, &error))?;
        if !metadata.is_file() && !metadata.is_dir() {
            return Err(io::Error::other(format!(
                "{path:?} is not a regular file; to read a pipe, name it directly"
            )));
        }
        self.add(path, &metadata)
    }

    fn add(&mut self, path: &Path, metadata: &Metadata) -> io::Result<()> {
        let is_new = self.seen.insert(identity(path, metadata));
        self.matches += usize::from(!is_new || !metadata.is_dir());
        match metadata.is_dir() {
            _ if !is_new => {}
            true => {
                names_in(path)?
                    .into_iter()
                    .filter(|name| !is_hidden(name))
                    .try_for_each(|name| self.add_found(&path.join(name)))?;
            }
            false => {
                self.bytes += metadata.len();
                self.paths.push(path.into());
            }
        }
        Ok(())
    }
}

/// The names in a folder, sorted.
pub(super) fn names_in(folder: &Path) -> io::Result<Vec<OsString>> {
    let entries =
        fs::read_dir(folder).and_then(|entries| entries.map(|entry| Ok(entry?.file_name())).collect());
    let mut names: Vec<_> = entries.map_err(|error| at(folder, &error))?;
    names.sort();
    Ok(names)
}

/// Whether file managers hide it. Excel marks an open file by one that begins with `~$`.
pub(super) fn is_hidden(name: &OsStr) -> bool {
    let bytes = name.as_encoded_bytes();
    bytes.starts_with(b".") || bytes.starts_with(b"~$") || SYSTEM_FILES.iter().any(|system| name == *system)
}

#[cfg(unix)]
fn identity(_: &Path, metadata: &Metadata) -> Identity {
    use std::os::unix::fs::MetadataExt;
    (metadata.dev(), metadata.ino())
}

#[cfg(not(unix))]
fn identity(path: &Path, _: &Metadata) -> Identity {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}

pub(super) fn at(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{path:?}: {error}"))
}
