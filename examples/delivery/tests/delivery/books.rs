//! Reads the provider's books.

use std::{fs, path::Path};

/// All entries, sorted.
pub(crate) fn read(folder: &Path) -> Vec<String> {
    let files = fs::read_dir(folder).unwrap();
    let mut entries = Vec::from_iter(files.map(|file| file.unwrap().file_name().into_string().unwrap()));
    entries.sort();
    entries
}
