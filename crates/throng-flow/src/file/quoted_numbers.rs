//! Removes the quotes around numbers and truth values, where a type refuses a JSON string (I4, pure).

use std::ops::Range;

use serde::de::{DeserializeOwned, Error};

use super::numbers::{Number, read_number};

/// Each replacement parses the line again.
const REPLACEMENTS_MAX: usize = 256;

/// Returns the line with plain values. All other text keeps its column, for the errors of the caller.
pub(super) fn unquote<T: DeserializeOwned>(
    line: &str,
    decimal_mark: Option<char>,
) -> Result<String, serde_json::Error> {
    let mut line = line.trim_start_matches('\u{feff}').to_owned();
    for _ in 0..REPLACEMENTS_MAX {
        let Some(place) = refused_string::<T>(&line) else { break };
        let text = line[place.clone()].trim_matches('"').trim().to_ascii_lowercase();
        let plain = match read_number(&text, decimal_mark) {
            Some(Number::Plain(number)) => without_leading_zeros(number),
            Some(Number::Ambiguous) => {
                return Err(Error::custom(format_args!(
                    "cannot tell whether {text:?} has a decimal mark or a thousands separator; set \
                     `Files::decimal_mark`, of the feature `csv`"
                )));
            }
            None if text.parse::<bool>().is_ok() || text.parse::<serde_json::Number>().is_ok() => text,
            None => break,
        };
        let padding = " ".repeat(place.len().saturating_sub(plain.len()));
        line.replace_range(place, &(padding + &plain));
    }
    Ok(line)
}

/// The place of the first string, with its quotes, where `T` expects another type.
fn refused_string<T: DeserializeOwned>(line: &str) -> Option<Range<usize>> {
    let error = serde_json::from_str::<T>(line).err()?;
    let end = error.column();
    let (before, text) = line.get(..end)?.strip_suffix('"')?.rsplit_once('"')?;
    error.to_string().starts_with(&format!("invalid type: string {text:?}")).then_some(before.len()..end)
}

fn without_leading_zeros(mut number: String) -> String {
    let start = usize::from(number.starts_with('-'));
    let pairs = number.as_bytes()[start..].windows(2);
    let zeros = pairs.take_while(|pair| matches!(pair, [b'0', b'0'..=b'9'])).count();
    number.drain(start..start + zeros);
    number
}

#[cfg(test)]
mod tests {
    use super::*;

    type Row = (String, Vec<f64>, Option<i8>, bool);

    fn read(line: &str, decimal_mark: Option<char>) -> Result<Row, serde_json::Error> {
        serde_json::from_str(&unquote::<Row>(line, decimal_mark)?)
    }

    #[test]
    fn i4_a_quoted_number_is_read_only_where_the_type_has_a_number() {
        let row = read(r#"["007", ["19.99", " 1.234,5 ", 2, "1e3"], "-007", "TRUE"]"#, None).unwrap();
        assert_eq!(row, ("007".to_owned(), vec![19.99, 1234.5, 2.0, 1000.0], Some(-7), true));

        let ambiguous = r#"["", ["1,234"], null, false]"#;
        assert!(read(ambiguous, None).unwrap_err().to_string().contains("decimal_mark"));
        assert_eq!(read(ambiguous, Some('.')).unwrap().1, [1234.0]);
        assert!(read(r#"["", ["many"], null, false]"#, None).unwrap_err().to_string().contains("many"));
    }
}
