//! Errors quote stored text, which may be anything.

use serde::Deserialize;

use crate::USES;

#[derive(Debug, Deserialize)]
enum Colour {
    Red,
}

fn errors_of(text: &str) -> [String; 2] {
    USES.map(|usage| {
        usage.decode::<Colour>(&usage.encode(&text.to_owned()).unwrap()).unwrap_err().to_string()
    })
}

/// A stored value must neither forge a log line nor appear in it.
#[test]
fn an_error_has_no_control_characters() {
    for (text, expected) in [
        ("a\r\nb\0", r"a\r\nb\0"),
        ("\x1b[2J\x7f\u{9b}", r"\u{1b}[2J\u{7f}\u{9b}"),
        ("\u{85}\u{2028}\u{202e}", r"\u{85}\u{2028}\u{202e}"),
        (r#"grün 赤 "a\b" 'c'"#, r#"grün 赤 "a\b" 'c'"#),
    ] {
        for error in errors_of(text) {
            assert_eq!(error, "unknown variant `…`, expected `Red`");
        }
        assert_eq!(<throng_codec::Error as serde::ser::Error>::custom(text).to_string(), expected);
    }
}

#[test]
fn an_error_is_short_and_keeps_its_end() {
    for error in ["a", "赤", "\x1b"].into_iter().flat_map(|text| errors_of(&text.repeat(100_000))) {
        assert!(error.len() < 1_100, "it has {} bytes", error.len());
        assert!(error.starts_with("unknown variant") && error.ends_with("expected `Red`"), "{error}");
    }
}
