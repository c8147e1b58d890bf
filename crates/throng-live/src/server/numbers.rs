//! Finds the integers in JSON that JavaScript reads as other numbers. Pure.

/// All integers of fewer digits are below 2⁵³.
const UNSAFE_DIGITS_MIN: usize = 16;

/// The digits of the first integer that no `f64` holds exactly.
pub(super) fn rounded_integer(json: &str) -> Option<&str> {
    let mut rest = json;
    while let Some(start) = rest.find(|letter: char| letter == '"' || letter.is_ascii_digit()) {
        rest = &rest[start..];
        if let Some(text) = rest.strip_prefix('"') {
            rest = after_string(text);
            continue;
        }
        let length = rest.find([',', ']', '}']).unwrap_or(rest.len());
        let number = rest[..length].trim_end();
        if number.len() >= UNSAFE_DIGITS_MIN
            && number.parse::<u128>().is_ok_and(|integer| integer as f64 as u128 != integer)
        {
            return Some(number);
        }
        rest = &rest[length..];
    }
    None
}

/// What follows the closing quote.
fn after_string(text: &str) -> &str {
    let mut bytes = text.bytes().enumerate();
    while let Some((index, byte)) = bytes.next() {
        match byte {
            b'"' => return &text[index + 1..],
            b'\\' => drop(bytes.next()),
            _ => {}
        }
    }
    ""
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lv29_only_integers_that_javascript_changes_are_found() {
        let cases = [
            (r#"{"id":9007199254740993}"#, Some("9007199254740993")),
            (r#"[1,"a\\",-9007199254740993]"#, Some("9007199254740993")),
            ("9007199254740992", None),
            (r#"["\"9007199254740993","9007199254740993"]"#, None),
            ("[0.9007199254740993,1.2345678901234567e300]", None),
        ];
        for (json, expected) in cases {
            assert_eq!(rounded_integer(json), expected, "{json}");
        }
    }
}
