//! The program, with files as people save them.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::{fs, path::Path, process::Command};

/// Returns whether it succeeded, its output and its messages.
fn words(name: &str, bytes: Option<&[u8]>) -> (bool, String, String) {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("words-{name}.txt"));
    bytes.inspect(|bytes| fs::write(&path, bytes).unwrap());
    let output = Command::new(env!("CARGO_BIN_EXE_words")).arg(path).output().unwrap();
    (
        output.status.success(),
        String::from_utf8(output.stdout).unwrap(),
        String::from_utf8(output.stderr).unwrap(),
    )
}

#[test]
fn case_punctuation_and_line_breaks_do_not_count() {
    let (is_ok, output, messages) =
        words("mixed", Some("\u{feff}The KÄSE, the käse!\r\n'Don’t' don't—the\x1b".as_bytes()));
    assert_eq!((is_ok, &*output), (true, "3  the\n2  don't\n2  käse\n"));
    assert!(messages.starts_with("7 words, 3 different"), "{messages}");
}

#[test]
fn twenty_words_are_shown_of_one_long_line() {
    let text = String::from_iter((0..30).map(|number| format!("w{number} ").repeat(100 * number)));
    let (_, output, _) = words("long", Some(text.as_bytes()));
    assert!(
        output.lines().eq((10..30).rev().map(|number| format!("{}  w{number}", 100 * number))),
        "{output}"
    );
}

#[test]
fn problems_with_the_file_are_named() {
    let cases: [(_, Option<&[u8]>, _, _); 4] = [
        ("empty", Some(b""), true, "0 words"),
        ("latin", Some(b"K\xE4se"), true, "not UTF-8"),
        ("wide", Some(b"\xFF\xFEa\0"), false, "UTF-16"),
        ("missing", None, false, "words-missing.txt`: "),
    ];
    for (name, bytes, succeeds, message) in cases {
        let (is_ok, _, messages) = words(name, bytes);
        assert!(is_ok == succeeds && messages.contains(message), "{name}: {messages}");
    }
}
