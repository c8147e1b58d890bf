//! Makes a test of each example in the API documentation of the crates.
//!
//! It knows plain blocks and those marked `no_run`. `cargo xtask soak --only rustdoc` runs all examples with rustdoc.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use crate::with_test;

/// The name and the tests of each source file that has examples.
pub(crate) fn all(root: &Path) -> io::Result<Vec<(String, String)>> {
    let (crates, mut files) = (root.join("crates"), Vec::new());
    for package in fs::read_dir(&crates)? {
        add_files(&package?.path().join("src"), &mut files)?;
    }
    files.sort();
    let mut sources = Vec::new();
    for file in files {
        let text = fs::read_to_string(&file)?;
        let tests = match file.extension().and_then(|extension| extension.to_str()) {
            Some("rs") => tests(text.lines().map(documentation)),
            // Included with `#[doc = include_str!(…)]`.
            Some("md") => tests(text.lines()),
            _ => continue,
        };
        let name = file.strip_prefix(&crates).unwrap_or(&file).with_extension("");
        if !tests.is_empty() {
            sources.push((name.to_string_lossy().replace("/src/", "/").replace('/', "-"), tests));
        }
    }
    Ok(sources)
}

fn add_files(folder: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() { add_files(&path, files)? } else { files.push(path) }
    }
    Ok(())
}

/// The text of a documentation comment. Other lines are empty.
fn documentation(line: &str) -> &str {
    let line = line.trim_start();
    line.strip_prefix("///").or(line.strip_prefix("//!")).unwrap_or_default()
}

/// The tests of a file, each in a module that is named after its line.
fn tests<'a>(lines: impl Iterator<Item = &'a str>) -> String {
    let (mut tests, mut lines) = (String::new(), (1..).zip(lines));
    while let Some((number, line)) = lines.next() {
        let Some(fence) = line.trim().strip_prefix("```") else { continue };
        let block = lines.by_ref().map(|(_, line)| line).take_while(|line| line.trim() != "```");
        let code: String = block.flat_map(|line| [unhidden(line), "\n"]).collect();
        if ["", "no_run"].contains(&fence) {
            tests += &format!("mod line_{number} {{\n{}\n}}\n", with_test(&program(code), fence));
        }
    }
    tests
}

/// A line without the `#` that hides it from readers.
fn unhidden(line: &str) -> &str {
    match line.trim() {
        "#" => "",
        text => text.strip_prefix("# ").unwrap_or(line.strip_prefix(' ').unwrap_or(line)),
    }
}

/// Code without `fn main` is the body of one.
fn program(code: String) -> String {
    if code.contains("fn main(") {
        return code;
    }
    format!("fn main() -> impl std::process::Termination {{\n{code}}}")
}
