//! Reads numbers with a decimal comma, or with groups of digits (I3, pure).

const GROUP_SEPARATORS: [char; 7] = [',', '.', '\'', '’', ' ', '\u{a0}', '\u{202f}'];

/// What a cell says as a number.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Number {
    /// In the form that Rust parses.
    Plain(String),
    /// Its one mark may begin a fraction, or a group of three digits.
    Ambiguous,
}

/// `None` if the text is no number.
pub(super) fn read_number(text: &str, decimal_mark: Option<char>) -> Option<Number> {
    let (sign, digits) = split_sign(text);
    let with = |mark| plain(digits, mark).map(|plain| Number::Plain(format!("{sign}{plain}")));
    match (with('.'), with(',')) {
        (Some(point), Some(comma)) if point != comma => {
            Some(decimal_mark.map_or(Number::Ambiguous, |mark| if mark == '.' { point } else { comma }))
        }
        (point, comma) => point.or(comma),
    }
}

/// Whether the text is a number only if the comma is the decimal mark, as `12,5` and `1.234.567` are.
#[cfg(feature = "csv")]
pub(super) fn needs_decimal_comma(text: &str) -> bool {
    let (_, digits) = split_sign(text);
    plain(digits, '.').is_none() && plain(digits, ',').is_some()
}

fn split_sign(text: &str) -> (&'static str, &str) {
    match text.strip_prefix(['-', '−']) {
        Some(digits) => ("-", digits),
        None => ("", text.strip_prefix('+').unwrap_or(text)),
    }
}

fn plain(text: &str, decimal_mark: char) -> Option<String> {
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let (whole, fraction) =
        text.split_once(decimal_mark).map_or((text, None), |(whole, fraction)| (whole, Some(fraction)));
    // All groups have the same separator: in `1,234 567` the space groups the digits of a fraction.
    let separator = whole.chars().find(|character| GROUP_SEPARATORS.contains(character));
    let groups = Vec::from_iter(whole.split(|character| Some(character) == separator));
    let (first, others) = groups.split_first()?;
    let is_grouped =
        first.len() <= 3 && !first.starts_with('0') && others.iter().all(|group| group.len() == 3);
    let is_number =
        (others.is_empty() || is_grouped) && groups.iter().copied().chain(fraction).all(is_digits);
    is_number.then(|| groups.concat() + &fraction.map_or_else(String::new, |fraction| format!(".{fraction}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i3_a_number_is_read_only_if_it_has_one_meaning() {
        let plain = |text: &str| Some(Number::Plain(text.to_owned()));
        let cases = [
            ("12,5", None, plain("12.5")),
            ("−1.234,50", None, plain("-1234.50")),
            ("1,234.50", None, plain("1234.50")),
            ("1 234 567", None, plain("1234567")),
            ("0,125", None, plain("0.125")),
            ("1,234", None, Some(Number::Ambiguous)),
            ("1.234", None, Some(Number::Ambiguous)),
            ("1,234", Some(','), plain("1.234")),
            ("1.234", Some(','), plain("1234")),
            ("+1.234", Some(','), plain("1234")),
            ("1 234,567", None, plain("1234.567")),
            ("1,234 567", None, None),
            ("1,2,3", None, None),
            ("12 €", None, None),
        ];
        for (text, mark, expected) in cases {
            assert_eq!(read_number(text, mark), expected, "{text}");
        }
    }
}
