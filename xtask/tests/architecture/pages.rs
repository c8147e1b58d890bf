//! The documentation reads well where it is not compiled: on a code host.

use crate::repository::{Text, assert_none, texts};

/// The pages of the documentation.
fn pages() -> Vec<Text> {
    let mut pages = texts(&[".md"]);
    pages.retain(|page| page.path == "README.md" || page.path.starts_with("docs/"));
    pages
}

/// The lines of a page's blocks of Rust.
fn code(text: &str) -> impl Iterator<Item = &str> {
    let blocks = text.split("\n```rust").skip(1).filter_map(|rest| rest.split("\n```").next());
    blocks.flat_map(|block| block.lines().skip(1))
}

#[test]
fn every_page_has_a_title() {
    let untitled = pages().into_iter().filter(|page| !page.text.starts_with("# "));
    assert_none("pages without a title", untitled.map(|page| page.path).collect());
}

/// rustdoc hides lines that begin with `# `, code hosts do not: they belong in a comment `<!-- setup`.
#[test]
fn no_page_shows_lines_that_are_meant_to_be_hidden() {
    let mut shown = Vec::new();
    for Text { path, text } in pages() {
        let hidden = code(&text).filter(|line| *line == "#" || line.starts_with("# "));
        shown.extend(hidden.map(|line| format!("{path}: {line}")));
    }
    assert_none("hidden lines", shown);
}
