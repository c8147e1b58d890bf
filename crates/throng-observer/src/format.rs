//! Formats counts, bytes, durations and the values of status tables for people.

use std::time::Duration;

use throng_runtime::status::ColumnKind;

/// A count with a separator between thousands: `12,345`.
pub fn count(number: usize) -> String {
    let digits = number.to_string();
    let mut grouped = String::with_capacity(digits.len() + digits.len() / 3);
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) {
            grouped.push(',');
        }
        grouped.push(digit);
    }
    grouped
}

/// A number of bytes in its largest unit: `75 MB`.
pub fn bytes(bytes: f64) -> String {
    const UNITS: [(f64, &str); 3] = [(1e9, "GB"), (1e6, "MB"), (1e3, "kB")];
    match UNITS.into_iter().find(|(unit, _)| bytes >= *unit) {
        Some((unit, name)) if bytes / unit < 10.0 => format!("{:.1} {name}", bytes / unit),
        Some((unit, name)) => format!("{:.0} {name}", bytes / unit),
        None => format!("{bytes:.0} B"),
    }
}

/// A duration in its largest unit: `3 min`.
pub fn time(time: Duration) -> String {
    match time.as_secs() {
        seconds @ ..60 => format!("{seconds} s"),
        seconds @ 60..3_600 => format!("{} min", seconds / 60),
        seconds @ 3_600..86_400 => format!("{} h", seconds / 3_600),
        seconds => format!("{} d", seconds / 86_400),
    }
}

/// A value of a status table: `12,345`, `2.5`, `75 MB`, `40 ms`, `98 %`, or a dash if it is unknown.
pub fn value(value: Option<f64>, kind: ColumnKind) -> String {
    let Some(value) = value else { return "–".to_owned() };
    let size = value.abs();
    let text = match kind {
        ColumnKind::Bytes => bytes(size),
        ColumnKind::Seconds if size < 1.0 => format!("{} ms", number(size * 1e3)),
        ColumnKind::Seconds if size < 60.0 => format!("{} s", number(size)),
        ColumnKind::Seconds => time(Duration::from_secs(size as u64)),
        ColumnKind::Ratio => format!("{:.0} %", size * 100.0),
        _ => number(size),
    };
    if value < 0.0 { format!("-{text}") } else { text }
}

/// The heading of a status table's label or column: `Not closed` for `not_closed`.
pub fn heading(name: &str) -> String {
    let letters = name.chars().enumerate();
    let letters =
        letters.map(|(place, letter)| if place == 0 { letter.to_ascii_uppercase() } else { letter });
    letters.collect::<String>().replace('_', " ")
}

/// A number that is not negative, with up to two decimals if it is small.
fn number(number: f64) -> String {
    match number {
        ..10.0 => ((number * 100.0).round() / 100.0).to_string(),
        ..1e15 => count(number.round() as usize),
        _ => format!("{number:.2e}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_written_in_their_unit() {
        for (number, kind, text) in [
            (12_345.4, ColumnKind::Counter, "12,345"),
            (3.0, ColumnKind::Gauge, "3"),
            (-2.456, ColumnKind::Gauge, "-2.46"),
            (1e300, ColumnKind::Gauge, "1.00e300"),
            (75.4e6, ColumnKind::Bytes, "75 MB"),
            (0.04, ColumnKind::Seconds, "40 ms"),
            (2.5, ColumnKind::Seconds, "2.5 s"),
            (200.0, ColumnKind::Seconds, "3 min"),
            (0.984, ColumnKind::Ratio, "98 %"),
        ] {
            assert_eq!(value(Some(number), kind), text);
        }
        assert_eq!((&*value(None, ColumnKind::Bytes), &*heading("not_closed")), ("–", "Not closed"));
    }

    #[test]
    fn numbers_have_separators_and_units() {
        assert_eq!([0, 999, 1_000, 1_234_567].map(count), ["0", "999", "1,000", "1,234,567"]);
        assert_eq!([12.0, 1_500.0, 75_400_000.0, 2.34e9].map(bytes), ["12 B", "1.5 kB", "75 MB", "2.3 GB"]);
        assert_eq!(
            [59, 61, 7_300, 200_000].map(|s| time(Duration::from_secs(s))),
            ["59 s", "1 min", "2 h", "2 d"]
        );
    }
}
