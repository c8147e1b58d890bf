//! Decimal numbers as text that sorts as the numbers do. Version 1.
//!
//! The text is the number of digits before the point, a colon, and the number without needless zeros, as in
//! `002:10.5`. A negative number has the nines' complement of that between `-` and `~`.

/// Infinity and NaN have this length, and every other number a smaller one.
const LENGTH_MAX: usize = 999;

/// Converts text such as `-10.50`, `inf` or `NaN`. Returns `None` for anything else, such as an exponent.
pub fn to_sortable(number: &str) -> Option<String> {
    let Some(magnitude) = number.strip_prefix('-') else { return of_magnitude(number) };
    let text = of_magnitude(magnitude)?;
    Some(if text == "001:0" { text } else { format!("-{}~", complement(&text)) })
}

/// The reverse of [`to_sortable`]. Returns `None` for other text.
pub fn from_sortable(text: &str) -> Option<String> {
    let (length, digits) = text.split_once(':')?;
    let number = if length.starts_with('-') {
        format!("-{}", complement(digits.strip_suffix('~')?))
    } else {
        digits.to_owned()
    };
    (to_sortable(&number)? == text).then_some(number)
}

fn of_magnitude(number: &str) -> Option<String> {
    if matches!(number, "inf" | "NaN" | "nan") {
        return Some(format!("{LENGTH_MAX}:{}", number.to_lowercase()));
    }
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if !(1..LENGTH_MAX).contains(&whole.len())
        || !whole.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit())
    {
        return None;
    }
    let whole = match whole.trim_start_matches('0') {
        "" => "0",
        digits => digits,
    };
    Some(match fraction.trim_end_matches('0') {
        "" => format!("{:03}:{whole}", whole.len()),
        fraction => format!("{:03}:{whole}.{fraction}", whole.len()),
    })
}

fn complement(text: &str) -> String {
    text.chars()
        .map(|other| other.to_digit(10).and_then(|digit| char::from_digit(9 - digit, 10)).unwrap_or(other))
        .collect()
}
