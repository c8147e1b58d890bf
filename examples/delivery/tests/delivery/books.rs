//! Reads the provider's books.

use std::{fs, path::Path};

/// All entries without their idempotency keys, sorted. A charge under a second key appears twice.
pub(crate) fn read(folder: &Path) -> Vec<String> {
    let mut entries = Vec::new();
    for file in fs::read_dir(folder).unwrap() {
        let name = file.unwrap().file_name().into_string().unwrap();
        let words = Vec::from_iter(name.split(' '));
        let length = if words[1] == "charge" { 3 } else { 2 };
        entries.push(words[..length].join(" "));
    }
    entries.sort();
    entries
}
