//! Makes a test of each example in the API documentation of the crates.
//!
//! It extracts unmarked and `no_run` blocks. `cargo xtask soak --only rustdoc` runs them as documentation tests, and also those marked
//! `standalone_crate`.

use std::{
    error::Error,
    fs, io,
    path::{Path, PathBuf},
};

use crate::with_test;

/// Fences of blocks that do not become tests.
const SKIPPED: [&str; 4] = ["js", "standalone_crate", "text", "toml"];

/// The name and the tests of each source file that has examples.
pub(crate) fn tests_by_file(root: &Path) -> Result<Vec<(String, String)>, Box<dyn Error>> {
    let (crates, mut files) = (root.join("crates"), Vec::new());
    add_files(&crates, &mut files)?;
    files.sort();
    let mut sources = Vec::new();
    for file in files {
        let name = file.strip_prefix(&crates)?.to_string_lossy().into_owned();
        let Some((package, path)) = name.split_once("/src/") else { continue };
        let Some((module, extension @ ("rs" | "md"))) = path.rsplit_once('.') else { continue };
        let text = fs::read_to_string(&file).map_err(|error| format!("{name}: {error}"))?;
        // Markdown is included with `#[doc = include_str!(…)]`.
        let lines = text.lines().map(|line| if extension == "rs" { documentation(line) } else { line });
        let tests = tests(lines).map_err(|error| format!("{name}: {error}"))?;
        if !tests.is_empty() {
            sources.push((format!("{package}-{}", module.replace('/', "-")), tests));
        }
    }
    Ok(sources)
}

/// Skips hidden files, such as those of editors.
fn add_files(folder: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        match entry.path() {
            _ if entry.file_name().to_string_lossy().starts_with('.') => {}
            path if path.is_dir() => add_files(&path, files)?,
            path => files.push(path),
        }
    }
    Ok(())
}

/// The text of a documentation comment. Other lines are empty.
fn documentation(line: &str) -> &str {
    let line = line.trim_start();
    line.strip_prefix("///").or(line.strip_prefix("//!")).unwrap_or_default()
}

/// The tests of a file, each in a module that is named after its line.
fn tests<'a>(lines: impl Iterator<Item = &'a str>) -> Result<String, String> {
    let (mut tests, mut lines) = (String::new(), (1..).zip(lines));
    while let Some((number, line)) = lines.next() {
        let Some(fence) = line.trim().strip_prefix("```") else { continue };
        let block = lines.by_ref().map(|(_, line)| line).take_while(|line| line.trim() != "```");
        let code: String = block.flat_map(|line| [unhidden(line), "\n"]).collect();
        if ["", "no_run"].contains(&fence) {
            tests += &format!("mod line_{number} {{\n{}\n}}\n", with_test(&program(code), fence));
        } else if !SKIPPED.contains(&fence) {
            return Err(format!("line {number}: docs/build/api.rs cannot test a block marked `{fence}`"));
        }
    }
    Ok(tests)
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
