//! Reads the logs of the steps of `cargo xtask test`.

use std::{fs, path::Path};

/// The paths or titles of all tests that have run.
pub(crate) fn logged_tests() -> Vec<String> {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("xtask");
    let mut tests = Vec::new();
    for log in fs::read_dir(folder).unwrap() {
        let bytes = fs::read(log.unwrap().path()).unwrap();
        tests.extend(String::from_utf8_lossy(&bytes).lines().filter_map(logged_test).map(str::to_owned));
    }
    tests
}

/// The path or title of the test that a line of Rust's test harness, nextest or Node reports as run.
fn logged_test(line: &str) -> Option<&str> {
    if line.contains("... ignored") || line.contains("# SKIP") {
        return None;
    }
    let (first_word, rest) = line.trim().split_once(' ')?;
    match first_word {
        "test" => rest.split(' ').next(),
        "PASS" | "LEAK" => rest.rsplit(' ').next(),
        "ok" => Some(rest.split_once(" - ")?.1),
        "✔" => Some(rest),
        _ => None,
    }
}
