//! The manual lists all its pages, and its guide stays short. `--nocapture` shows the counts.
//!
//! The *guide* is all that `docs/SUMMARY.md` lists before the reference, including the README.

use std::fs;

use crate::{
    markdown::{prose, targets},
    repository::{assert_none, root, texts},
};

const GUIDE_WORDS_MAX: usize = 40_000;
const PAGE_WORDS_MAX: usize = 1_100;
const WAY_WORDS_MAX: usize = 5_000;

/// From the README to three nodes in production, with the pages that explain the checklist.
const WAY: [&str; 7] = [
    "../README.md",
    "installation.md",
    "getting-started.md",
    "tutorial.md",
    "production.md",
    "operations/deployment.md",
    "operations/replicated-store.md",
];

fn read(page: &str) -> String {
    fs::read_to_string(root().join("docs").join(page)).unwrap()
}

/// Counts what stands between spaces and has a letter or a digit. Headings, tables and inline code count;
/// blocks of code and comments do not.
fn words(text: &str) -> usize {
    prose(text).flat_map(str::split_whitespace).filter(|word| word.contains(char::is_alphanumeric)).count()
}

fn total(pages: &[&str]) -> usize {
    pages.iter().map(|page| words(&read(page))).sum()
}

#[test]
fn the_contents_list_every_page() {
    let contents = read("SUMMARY.md");
    let listed = targets(&contents);
    let files = texts(&[".md"]);
    let pages = files.iter().filter_map(|file| file.path.strip_prefix("docs/"));
    let missing = pages.filter(|page| *page != "SUMMARY.md" && !listed.contains(page));
    assert_none("add these pages to docs/SUMMARY.md", missing.map(str::to_owned).collect());
}

#[test]
fn the_guide_and_each_of_its_pages_are_short() {
    let contents = read("SUMMARY.md");
    let (guide, rest) = contents.split_once("\n# Reference\n").unwrap();
    let (reference, _) = rest.split_once("\n# Internals\n").unwrap();
    let pages = targets(guide);
    let count = total(&pages);
    println!("the guide: {count} words on {} pages", pages.len());
    println!("the reference: {} words", total(&targets(reference)));
    assert!(count <= GUIDE_WORDS_MAX, "the guide has {count} words: move details to docs/reference");
    let long = pages.into_iter().filter(|page| words(&read(page)) > PAGE_WORDS_MAX);
    assert_none("split these pages, or move details to docs/reference", long.map(str::to_owned).collect());
}

#[test]
fn the_way_to_production_is_short() {
    let count = total(&WAY);
    println!("the way to production: {count} words");
    assert!(count <= WAY_WORDS_MAX, "{WAY:?} have {count} words");
}

#[test]
fn tables_and_headings_are_prose_but_code_and_comments_are_not() {
    let text = "# One\n| two | `three` |\n|---|---|\n<!-- setup\nno\n-->\n```rust\nno\n```\n- [four](a.md)\n";
    assert_eq!(words(text), 4);
}
