//! Makes a test of each block of Rust in the Markdown pages.
//!
//! | in a page | in the test |
//! |---|---|
//! | a block without `fn main` | is the body of an asynchronous `main` that returns a `Result` |
//! | a function `#[tokio::test]` | is `main` |
//! | a block marked `no_run` | is compiled only |
//! | a block after `<!-- throng new …: FILE -->` | is left out: a test of the command finds it in that file of a new project |
//! | a block after `<!-- file: src/NAME.rs -->` | is left out: a test of the command builds it in a new project |
//! | a block after `<!-- continue -->` | is a further part of the test before it |
//! | a comment `<!-- setup` before the block | comes before its code |
//! | a comment `<!-- elided` before the block | takes the place of the next line `// …` in it |
//! | a comment `<!-- check` after the block | comes after its code |
//!
//! Code hosts do not show these comments.

use std::{error::Error, fs, path::Path};

use crate::{identifier, with_test};

/// What a block without `fn main` is the body of.
const MAIN: &str = "use throng::prelude::*; #[tokio::main(flavor = \"current_thread\")] \
                    async fn main() -> Result<(), Box<dyn std::error::Error>> {";

const CONTINUE: &str = "<!-- continue -->";

/// The name and the tests of each page.
pub(crate) fn tests_by_file(root: &Path) -> Result<Vec<(String, String)>, Box<dyn Error>> {
    let mut pages = vec![root.join("README.md")];
    for entry in fs::read_dir(root.join("docs"))? {
        let path = entry?.path();
        for entry in fs::read_dir(&path).into_iter().flatten() {
            pages.push(entry?.path());
        }
        pages.push(path);
    }
    for entry in fs::read_dir(root.join("crates"))? {
        pages.push(entry?.path().join("README.md"));
    }
    pages.retain(|page| page.extension().is_some_and(|extension| extension == "md"));
    pages.sort();

    let mut sources = Vec::new();
    for page in pages {
        println!("cargo::rerun-if-changed={}", page.display());
        let name = page_name(page.strip_prefix(root)?);
        let tests = parts(&fs::read_to_string(&page)?).and_then(|parts| tests(&parts));
        let tests = tests.map_err(|error| format!("{name}.md: {error}"))?;
        sources.push((name, tests));
    }
    Ok(sources)
}

/// The name of a page's module, from its path in the repository: `docs-data-durable`.
fn page_name(page: &Path) -> String {
    page.with_extension("").to_string_lossy().replace('/', "-")
}

/// A part of a page, with the line in which it begins, from zero.
struct Part {
    line: usize,
    kind: Kind,
    text: String,
}

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Heading,
    Prose,
    /// A block of Rust. Its text begins with its fence.
    Rust,
    /// A block in another language.
    Other,
    Setup,
    Elided,
    Check,
}

fn parts(page: &str) -> Result<Vec<Part>, String> {
    let (mut parts, mut lines) = (Vec::new(), page.lines().enumerate());
    while let Some((line, start)) = lines.next() {
        let (kind, end) = match start {
            "<!-- setup" => (Kind::Setup, Some("-->")),
            "<!-- elided" => (Kind::Elided, Some("-->")),
            "<!-- check" => (Kind::Check, Some("-->")),
            _ if start.starts_with("```rust") => (Kind::Rust, Some("```")),
            _ if start.starts_with("```") => (Kind::Other, Some("```")),
            _ if start.starts_with('#') => (Kind::Heading, None),
            _ => (Kind::Prose, None),
        };
        let mut text =
            if kind == Kind::Setup || kind == Kind::Elided || kind == Kind::Check { "" } else { start }
                .to_owned();
        if let Some(end) = end {
            loop {
                match lines.next() {
                    Some((_, line)) if line == end => break,
                    Some((_, line)) => text.extend(["\n", line]),
                    None => return Err(format!("what begins in line {} does not end", line + 1)),
                }
            }
        }
        parts.push(Part { line, kind, text });
    }
    Ok(parts)
}

/// The tests of a page, each in a module that is named after its heading and line.
fn tests(parts: &[Part]) -> Result<String, String> {
    let (mut tests, mut heading) = (String::new(), String::new());
    for (index, part) in parts.iter().enumerate() {
        let is_next_to = |index: Option<usize>, kinds: &[Kind]| {
            index.and_then(|index| parts.get(index)).is_some_and(|part| kinds.contains(&part.kind))
        };
        let is_misplaced = match part.kind {
            Kind::Setup | Kind::Elided => {
                !is_next_to(Some(index + 1), &[Kind::Setup, Kind::Elided, Kind::Rust])
            }
            Kind::Check => !is_next_to(index.checked_sub(1), &[Kind::Rust]),
            _ => false,
        };
        if is_misplaced {
            return Err(format!("the comment in line {} stands beside no block of Rust", part.line + 1));
        }
        let before = parts[..index].last().map_or("", |part| &part.text);
        match part.kind {
            Kind::Heading => heading = identifier(part.text.trim_start_matches(['#', ' '])).to_lowercase(),
            Kind::Rust if before.starts_with("<!-- throng new ") => {}
            Kind::Rust if before.starts_with("<!-- file: ") => {}
            Kind::Rust if before == CONTINUE => {}
            Kind::Rust => {
                tests += &format!("mod {heading}_line_{} {{\n{}\n}}\n", part.line + 1, test(parts, index));
            }
            _ => {}
        }
    }

    Ok(tests)
}

/// A block of Rust as a program with its test, including what the comments around it add.
fn test(parts: &[Part], block: usize) -> String {
    let later = (block + 1..parts.len()).filter(|index| parts[*index].kind == Kind::Rust);
    let mut code = code_of(parts, block);
    code.extend(
        later.take_while(|index| parts[index - 1].text == CONTINUE).map(|index| code_of(parts, index)),
    );
    code = test_as_program(&code).unwrap_or(code);
    if !code.contains("fn main(") {
        code = format!("{MAIN}{code}\nOk(()) }}");
    }
    with_test(&code, parts[block].text.lines().next().unwrap_or_default())
}

fn code_of(parts: &[Part], block: usize) -> String {
    let shown = parts[block].text.split_once('\n').map_or("", |(_fence, shown)| shown);
    let first = parts[..block].iter().rposition(|part| ![Kind::Setup, Kind::Elided].contains(&part.kind));
    let before = &parts[first.map_or(0, |index| index + 1)..block];
    let text_of = |kind| before.iter().filter(move |part| part.kind == kind).map(|part| part.text.as_str());

    let mut code: String = text_of(Kind::Setup).collect();
    let mut elided = text_of(Kind::Elided);
    for line in shown.lines() {
        let line = if line.trim() == "// …" { elided.next().unwrap_or_default() } else { line };
        code.extend(["\n", line]);
    }
    if let Some(check) = parts.get(block + 1).filter(|part| part.kind == Kind::Check) {
        code += &check.text;
    }
    code
}

/// Code with a function `#[tokio::test]` as a program whose `main` it is.
fn test_as_program(code: &str) -> Option<String> {
    let (before, test) = code.split_once("#[tokio::test")?;
    let (options, test) = test.split_once("]\nasync fn ")?;
    let (_name, test) = test.split_once('(')?;
    let options = options.trim_matches(['(', ')']);
    Some(format!("{before}#[tokio::main(flavor = \"current_thread\", {options})]\nasync fn main({test}"))
}
