//! Parses numbers as people type them. An error is a message for the user.

use std::{fmt::Display, str::FromStr};

use crate::language::{language, translate};

pub(super) fn integer<N: FromStr + Display>(text: &str, min: N, max: N) -> Result<N, String> {
    let text = normalize(text);
    let digits = text.strip_prefix(['+', '-']).unwrap_or(&text);
    text.parse().map_err(|_| {
        if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
            translate("Enter a whole number.")
        } else if text.starts_with('-') {
            translate("Enter {limit} or more.").replace("{limit}", &min.to_string())
        } else {
            translate("Enter {limit} or less.").replace("{limit}", &max.to_string())
        }
    })
}

pub(super) fn float<N: FromStr + Copy + Into<f64>>(text: &str) -> Result<N, String> {
    // Neither a stored float nor a browser adds such zeros.
    let number = with_point(text, |decimals| decimals == "000" || is_group_elsewhere(decimals));
    let number = number.and_then(|text| text.parse::<N>().ok()).filter(|number| (*number).into().is_finite());
    number.ok_or_else(|| translate("Enter a number, such as 1500 or 1.5."))
}

/// The text of a decimal type, unless it is ambiguous.
pub(super) fn decimal(text: &str) -> Option<String> {
    with_point(text, is_group_elsewhere)
}

/// "1.500" is 1500 in many languages other than English.
fn is_group_elsewhere(decimals: &str) -> bool {
    decimals.len() == 3 && decimals.ends_with('0') && !language().starts_with("en")
}

/// Replaces a decimal comma, unless a mark may separate thousands. `is_group` judges the digits after a
/// point.
fn with_point(text: &str, is_group: fn(&str) -> bool) -> Option<String> {
    let text = normalize(text);
    // "1,500" is 1500 in some countries and 1.5 in others.
    let has_ambiguous_comma =
        text.split_once(',').is_some_and(|(whole, rest)| whole != "0" && rest.len() == 3);
    let has_ambiguous_point = text
        .split_once('.')
        .is_some_and(|(whole, rest)| !whole.trim_matches(['-', '0']).is_empty() && is_group(rest));
    (!has_ambiguous_comma && !has_ambiguous_point).then(|| text.replace(',', "."))
}

/// Removes the spaces between groups of three digits, and replaces typographic and full-width characters.
fn normalize(text: &str) -> String {
    // An `f64` has at most 309 digits before its point.
    if text.len() > 1024 {
        return String::new();
    }
    let text: String = text.chars().map(to_ascii).collect();
    let is_group = |group: &str| group.bytes().take_while(u8::is_ascii_digit).count() == 3;
    if text.split_whitespace().skip(1).all(is_group) { text.split_whitespace().collect() } else { text }
}

fn to_ascii(letter: char) -> char {
    match letter {
        '−' => '-',
        '＋'..='９' => char::from(b'+' + (u32::from(letter) - u32::from('＋')) as u8),
        _ => letter,
    }
}
