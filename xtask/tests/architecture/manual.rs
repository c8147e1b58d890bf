//! The contents of the manual list all its pages.

use std::fs;

use crate::{
    markdown::targets,
    repository::{assert_none, root, texts},
};

#[test]
fn the_contents_list_every_page() {
    let contents = fs::read_to_string(root().join("docs/SUMMARY.md")).unwrap();
    let listed = targets(&contents);
    let files = texts(&[".md"]);
    let pages = files.iter().filter_map(|file| file.path.strip_prefix("docs/"));
    let missing = pages.filter(|page| *page != "SUMMARY.md" && !listed.contains(page));
    assert_none("add these pages to docs/SUMMARY.md", missing.map(str::to_owned).collect());
}
