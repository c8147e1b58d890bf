//! Parses a time of day in lower case, with its offset (pure).

use jiff::{civil::Time, tz::Offset};

use super::RecordTimeError;

/// Splits a text before the hour. The second part is empty for a date alone.
pub(super) fn split_off(text: &str) -> (&str, &str) {
    let Some((with_hour, _)) = text.split_once(':') else { return (text, "") };
    text.split_at(with_hour.trim_end_matches(|letter: char| letter.is_ascii_digit()).len())
}

pub(super) fn parse(text: &str) -> Result<(Time, Option<Offset>), RecordTimeError> {
    let Some((hour, rest)) = text.split_once(':') else { return Ok((Time::midnight(), None)) };
    let hour: u8 = hour.parse().map_err(|_| RecordTimeError::Unreadable)?;
    let end = rest.find(|letter: char| !letter.is_ascii_digit() && !":.,".contains(letter));
    let (minutes, suffix) = rest.split_at(end.unwrap_or(rest.len()));
    let suffix = suffix.replace(|letter: char| letter.is_whitespace() || letter == '.', "");
    let (hour, zone) = match suffix.split_at_checked(2) {
        Some(("am" | "pm", _)) if hour > 12 => return Err(RecordTimeError::OutOfRange),
        Some(("am", zone)) => (hour % 12, zone),
        Some(("pm", zone)) => (hour % 12 + 12, zone),
        _ => (hour, &*suffix),
    };
    let time = format!("{hour:02}:{minutes}").parse().map_err(|_| RecordTimeError::OutOfRange)?;
    if zone.is_empty() {
        return Ok((time, None));
    }
    Ok((time, Some(offset(zone).ok_or(RecordTimeError::UnknownZone)?)))
}

fn offset(zone: &str) -> Option<Offset> {
    // JavaScript and mail headers add the zone's name in parentheses.
    let zone = zone.split('(').next()?;
    if ["z", "utc", "gmt"].contains(&zone) {
        return Some(Offset::UTC);
    }
    let (sign, digits) = match zone.trim_start_matches("utc").trim_start_matches("gmt").split_at_checked(1)? {
        ("+", digits) => (1, digits),
        ("-", digits) => (-1, digits),
        _ => return None,
    };
    let (hours, minutes) = match digits.split_once(':') {
        Some(parts) => parts,
        None if digits.len() == 4 => digits.split_at_checked(2)?,
        None => (digits, "0"),
    };
    let hours: u8 = hours.parse().ok()?;
    let minutes: u8 = minutes.parse().ok().filter(|minutes| *minutes < 60)?;
    Offset::from_seconds(sign * (i32::from(hours) * 3_600 + i32::from(minutes) * 60)).ok()
}
