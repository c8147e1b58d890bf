//! Times as texts: their spellings, and their order. Pure.

use std::cmp::Ordering;

use jiff::{
    SignedDuration,
    civil::{Date, DateTime},
};

/// A time that was read from a text.
#[derive(Clone, Copy)]
pub(crate) struct Time {
    /// A time without an offset counts as UTC, as in SQLite's functions.
    pub(crate) utc: DateTime,
    /// A date has none.
    pub(crate) spelling: Option<Spelling>,
}

/// Texts sort as their times do only if they are spelled alike.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Spelling {
    /// Whether a `T` follows the date, and not a space.
    pub(crate) has_t: bool,
    pub(crate) suffix: Suffix,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Suffix {
    None,
    Z,
    Offset,
}

impl Spelling {
    /// That of SQLite's `datetime()`.
    pub(crate) const SQL: Spelling = Spelling { has_t: false, suffix: Suffix::None };
}

impl Time {
    /// Reads a date, which a time of day, an offset and the name of a zone may follow.
    pub(crate) fn parse(text: &str) -> Option<Time> {
        let rest = &mut text.as_bytes();
        let year = number(rest, 4)?;
        let month = number_after(rest, b'-')?;
        let day = number_after(rest, b'-')?;
        let date = Date::new(year as i16, month, day).ok()?;
        let has_t = match rest.split_off_first() {
            None => return Some(Time { utc: date.into(), spelling: None }),
            Some(b'T' | b't') => true,
            Some(b' ') => false,
            Some(_) => return None,
        };
        let hour = number(rest, 2)? as i8;
        let minute = number_after(rest, b':')?;
        let second = if rest.starts_with(b":") { number_after(rest, b':')? } else { 0 };
        let local = date.to_datetime(jiff::civil::Time::new(hour, minute, second, nanoseconds(rest)?).ok()?);
        let (suffix, offset_seconds) = offset(rest)?;
        Some(Time { utc: to_utc(local, offset_seconds)?, spelling: Some(Spelling { has_t, suffix }) })
    }
}

/// It is `None` outside the years 0 to 9999, which are those of SQLite.
pub(crate) fn to_utc(local: DateTime, offset_seconds: i64) -> Option<DateTime> {
    let utc = local.checked_sub(SignedDuration::from_secs(offset_seconds)).ok()?;
    (utc.year() >= 0).then_some(utc)
}

/// As `datetime()` spells it, with the digits of the second's fraction that are needed.
pub(crate) fn sql_spelling(time: DateTime) -> String {
    time.to_string().replace('T', " ")
}

/// Orders texts by their times, however they are spelled. Any other text compares as a text, which is
/// consistent with that among the times of one spelling.
pub(crate) fn compare(one: &str, other: &str) -> Ordering {
    match (Time::parse(one), Time::parse(other)) {
        (Some(one), Some(other)) => one.utc.cmp(&other.utc),
        _ => one.cmp(other),
    }
}

fn offset(rest: &mut &[u8]) -> Option<(Suffix, i64)> {
    *rest = rest.strip_prefix(b" ").unwrap_or(rest);
    let sign = match *rest {
        b"" => return Some((Suffix::None, 0)),
        b"Z" | b"z" | b"UTC" => return Some((Suffix::Z, 0)),
        [b'+', ..] => 1,
        [b'-', ..] => -1,
        _ => return None,
    };
    rest.split_off_first();
    let mut seconds = i64::from(number(rest, 2)?) * 3_600;
    for unit in [60, 1] {
        if matches!(rest, [b':' | b'0'..=b'9', ..]) {
            *rest = rest.strip_prefix(b":").unwrap_or(rest);
            seconds += i64::from(number(rest, 2)?) * unit;
        }
    }
    matches!(rest, [] | [b'[', .., b']']).then_some((Suffix::Offset, sign * seconds))
}

fn nanoseconds(rest: &mut &[u8]) -> Option<i32> {
    let Some(fraction) = rest.strip_prefix(b".") else { return Some(0) };
    *rest = fraction;
    let digits = rest.iter().take_while(|digit| digit.is_ascii_digit()).count();
    if !(1..=9).contains(&digits) {
        return None;
    }
    Some(number(rest, digits)? * 10_i32.pow(9 - digits as u32))
}

fn number_after(rest: &mut &[u8], separator: u8) -> Option<i8> {
    *rest = rest.strip_prefix(&[separator])?;
    Some(number(rest, 2)? as i8)
}

fn number(rest: &mut &[u8], digits: usize) -> Option<i32> {
    let add = |number: i32, digit: &u8| digit.is_ascii_digit().then(|| number * 10 + i32::from(digit - b'0'));
    rest.split_off(..digits)?.iter().try_fold(0, add)
}
