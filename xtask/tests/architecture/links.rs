//! Links between our documents lead to files and headings that exist.

use std::{fs, path::Path};

use crate::{
    markdown::{prose, targets},
    repository::{Text, assert_none, root, texts},
};

/// The anchor that code hosts give a heading.
fn anchor(heading: &str) -> String {
    let is_kept = |c: &char| c.is_alphanumeric() || [' ', '-', '_'].contains(c);
    heading.trim().to_lowercase().chars().filter(is_kept).map(|c| if c == ' ' { '-' } else { c }).collect()
}

fn has_anchor(text: &str, wanted: &str) -> bool {
    let headings = prose(text).filter(|line| line.starts_with('#'));
    headings.map(|line| anchor(line.trim_start_matches('#'))).any(|anchor| anchor == wanted)
}

/// Whether a link from the document `path` leads somewhere. Addresses of other hosts are not looked up.
fn leads_somewhere(path: &Path, target: &str) -> bool {
    if target.contains("://") || target.starts_with("mailto:") {
        return true;
    }
    let (file, anchor) = target.split_once('#').map_or((target, None), |(file, anchor)| (file, Some(anchor)));
    let file = if file.is_empty() { path.to_owned() } else { path.with_file_name(file) };
    match anchor {
        None => file.exists(),
        Some(anchor) => fs::read_to_string(file).is_ok_and(|text| has_anchor(&text, anchor)),
    }
}

#[test]
fn links_between_documents_lead_to_files_and_headings() {
    let mut complaints = Vec::new();
    for Text { path, text } in texts(&[".md"]) {
        let broken =
            targets(&text).into_iter().filter(|target| !leads_somewhere(&root().join(&path), target));
        complaints.extend(broken.map(|target| format!("{path}: {target}")));
    }
    assert_none("links to nothing", complaints);
}

#[test]
fn links_and_headings_are_read_as_code_hosts_do() {
    let text =
        "# The `throng` command\n[a](b.md) and ![c](d.png)\n```text\n[e](f)\n# no heading\n```\n[g]: h#i\n";
    assert_eq!(targets(text), ["b.md", "d.png", "h#i"]);
    assert!(has_anchor(text, "the-throng-command") && !has_anchor(text, "no-heading"));
}

#[test]
fn the_repository_has_the_documents_that_readers_expect() {
    let owed = [
        "README.md",
        "ARCHITECTURE.md",
        "CONTRIBUTING.md",
        "CHANGELOG.md",
        "SECURITY.md",
        "LICENSE-MIT",
        "LICENSE-APACHE",
    ];
    let missing = owed.into_iter().filter(|file| !root().join(file).exists());
    assert_none("missing", missing.map(str::to_owned).collect());
}
