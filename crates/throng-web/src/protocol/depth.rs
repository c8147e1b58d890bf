//! Checks how deeply JSON nests, before a recursive parser reads it.
//!
//! A stack overflow aborts the whole program. Payloads are parsed later and in several places, so the depth
//! is checked once for the whole frame when it is decoded.

/// Whether the arrays and objects of the text nest no deeper than `max` levels.
///
/// Brackets within string literals do not count. The text need not be valid JSON.
pub fn within(text: &str, max: usize) -> bool {
    // A text with at most `max` brackets cannot nest deeper. Counting them is much faster than the exact
    // check.
    openings(text) <= max || nests_within(text, max)
}

/// The number of opening brackets, within strings too. Counted in `u8`s for chunks of 255 bytes, which the
/// compiler vectorises.
fn openings(text: &str) -> usize {
    let in_chunk = |chunk: &[u8]| chunk.iter().map(|byte| u8::from(matches!(byte, b'[' | b'{'))).sum::<u8>();
    text.as_bytes().chunks(usize::from(u8::MAX)).map(|piece| usize::from(in_chunk(piece))).sum()
}

fn nests_within(text: &str, max: usize) -> bool {
    let mut depth = 0_usize;
    let mut bytes = text.bytes();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => skip_string(&mut bytes),
            b'[' | b'{' if depth == max => return false,
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    true
}

/// Moves past the closing quote, or to the end of an unterminated string.
fn skip_string(bytes: &mut std::str::Bytes<'_>) {
    while let Some(byte) = bytes.next() {
        match byte {
            b'\\' => drop(bytes.next()),
            b'"' => return,
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nesting_is_counted_outside_strings_only() {
        let cases = [
            ("", 0, true),
            ("1", 0, true),
            ("[]", 0, false),
            ("[]", 1, true),
            ("[[],[],[]]", 2, true),
            ("[[],[[]],[]]", 2, false),
            (r#"{"a":{"b":[1]}}"#, 3, true),
            (r#"{"a":{"b":[1]}}"#, 2, false),
            (r#"["[[[[{{{{"]"#, 1, true),
            (r#"["\"[[[["]"#, 1, true),
            (r#"["\\",[[]]]"#, 2, false),
            (r#"["unterminated [[["#, 1, true),
            ("]]]][", 1, true),
        ];
        for (text, max, expected) in cases {
            assert_eq!(within(text, max), expected, "{text} within {max}");
            assert_eq!(nests_within(text, max), expected, "{text} within {max}, by the exact check");
        }
    }

    #[test]
    fn all_openings_are_counted_in_texts_of_any_length() {
        for length in [0, 1, 254, 255, 256, 1_000] {
            assert_eq!(openings(&"[".repeat(length)), length);
            assert_eq!(openings(&"{]}".repeat(length)), length);
        }
    }

    #[test]
    fn a_million_brackets_do_not_overflow_the_stack() {
        assert!(!within(&"[".repeat(1_000_000), 128));
    }
}
