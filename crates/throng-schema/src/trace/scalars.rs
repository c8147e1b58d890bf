//! Describes a scalar by the values that it takes, so that `Uuid` differs from `String`.
//!
//! The tried values are part of the lock file's format: another list would change the locked shapes.

use std::{collections::BTreeSet, ops::RangeInclusive};

use super::{input::Refusal, place::Place};
use crate::value::Value;

/// The name by which `serde_json` marks a `RawValue`.
pub(super) const RAW_JSON: &str = "$serde_json::private::RawValue";

const STRINGS: [(&str, &str); 19] = [
    ("empty", ""),
    ("word", "a"),
    ("text", "Any text, with 1 sign: é!"),
    ("number", "1"),
    ("uuid", "67e55044-10b1-426f-9247-bb680e5fe0c8"),
    ("ulid", "01J0000000000000000000000A"),
    ("timestamp", "2020-01-02T03:04:05Z"),
    ("zoned", "2020-01-02T03:04:05+00:00[UTC]"),
    ("datetime", "2020-01-02T03:04:05"),
    ("date", "2020-01-02"),
    ("time", "03:04:05"),
    ("duration", "PT1S"),
    ("days", "P1D"),
    ("ipv4", "127.0.0.1"),
    ("ipv6", "::1"),
    ("socket", "127.0.0.1:1"),
    ("socket6", "[::1]:1"),
    ("url", "https://example.com/"),
    ("email", "a@example.com"),
];

/// A string that `Numeric<T>` parses. It is not among [`STRINGS`], and is tried only for a type that takes
/// none of them and has no samples, so that it changes no locked shape.
pub(super) const NUMERIC: &str = "001:0";

/// The strings whose usual types are binary in messages. A shape names only the exceptions.
const BINARY_IN_MESSAGES: [&str; 7] =
    ["uuid", "ipv4", "ipv6", "ipv4, ipv6", "socket", "socket6", "socket, socket6"];

/// The integers that are tried if a type refuses any. They include the usual discriminants of enums.
const SMALL_INTEGERS: RangeInclusive<i128> = -128..=1_023;

/// Values of a kind of scalar, the emptiest first.
pub(super) fn candidates(kind: &str) -> Box<dyn Iterator<Item = Value>> {
    let values = match kind {
        "bool" => vec![Value::Bool(false), Value::Bool(true)],
        "f32" | "f64" => vec![Value::float(0.0), Value::float(1.0)],
        "char" | "string" => STRINGS.iter().map(|(_, text)| (*text).into()).collect(),
        "bytes" => [0, 16, 32, 64].map(|length| Value::Bytes(vec![0; length])).into(),
        "raw_json" => vec![Value::Map(vec![(RAW_JSON.into(), "0".into())])],
        _ if integer_range(kind).is_some() => {
            return Box::new((0..=*SMALL_INTEGERS.end()).chain([-1]).map(Value::Integer));
        }
        _ => vec![Value::Null],
    };
    Box::new(values.into_iter())
}

/// The emptiest value that the scalar takes.
pub(super) fn example(kind: &str, place: &Place) -> Option<Value> {
    let takes = |value: &Value| place.check(value).is_ok();
    let listed = || listed_integers(&integer_range(kind)?, place).into_iter().map(Value::Integer).find(takes);
    candidates(kind).find(takes).or_else(listed)
}

/// The name of the scalar's shape. `None` means that it takes none of the tried values.
pub(super) fn describe(kind: &str, place: &Place) -> Option<String> {
    let taken = match (example(kind, place)?, integer_range(kind)) {
        (_, Some(range)) => taken_integers(range, place),
        _ if kind == "string" => string_form(place),
        (Value::Bytes(bytes), _) if !bytes.is_empty() => Some(bytes.len().to_string()),
        _ => None,
    };
    Some(taken.map_or_else(|| kind.to_owned(), |taken| format!("{kind} ({taken})")))
}

/// The values of an integer type that MessagePack's integers can have.
pub(crate) fn integer_range(kind: &str) -> Option<RangeInclusive<i128>> {
    let (sign, bits) = kind.split_at_checked(1)?;
    let bits = bits.parse::<u32>().ok()?.clamp(8, 64);
    match sign {
        "u" => Some(0..=(1 << bits) - 1),
        "i" => Some(-(1 << (bits - 1))..=(1 << (bits - 1)) - 1),
        _ => None,
    }
}

fn string_form(place: &Place) -> Option<String> {
    let taken = taken_strings(|text| place.check(&text.into()).is_ok());
    let is_usually_binary = taken.as_deref().is_some_and(|taken| BINARY_IN_MESSAGES.contains(&taken));
    let form = match (is_usually_binary, place.has_compact_form()) {
        (true, false) => "text",
        (false, true) => "binary",
        _ => return taken,
    };
    Some(format!("{}; {form} in messages", taken.as_deref().unwrap_or("any")))
}

fn taken_strings(takes: impl Fn(&str) -> bool) -> Option<String> {
    let (taken, refused): (Vec<_>, Vec<_>) = STRINGS.iter().partition(|(_, text)| takes(text));
    let labels =
        |strings: &[(&str, &str)]| Vec::from_iter(strings.iter().map(|(label, _)| *label)).join(", ");
    match refused.len() {
        0 => None,
        count if count < taken.len() => Some(format!("not {}", labels(&refused))),
        _ => Some(labels(&taken)),
    }
}

/// Lists ranges, such as `0..=2, 5..`. An open end means that the last tried number was taken.
fn taken_integers(all: RangeInclusive<i128>, place: &Place) -> Option<String> {
    let takes = |number| place.check(&Value::Integer(number)).is_ok();
    if [*all.start(), 0, 1, all.end() / 2, all.end() - 1, *all.end()].into_iter().all(takes) {
        return None;
    }
    let mut tried = listed_integers(&all, place);
    tried.extend(SMALL_INTEGERS);
    let numbers = Vec::from_iter(tried.into_iter().filter(|number| all.contains(number) && takes(*number)));
    let range = |run: &[i128]| {
        let first = run.first().filter(|first| *first != SMALL_INTEGERS.start());
        let last = run.last().filter(|last| *last != SMALL_INTEGERS.end());
        let first = first.map(i128::to_string).unwrap_or_default();
        last.map_or_else(|| format!("{first}.."), |last| format!("{first}..={last}"))
    };
    Some(Vec::from_iter(numbers.chunk_by(|a, b| a + 1 == *b).map(range)).join(", "))
}

/// The numbers that an error lists as expected. `serde_repr` lists all discriminants, however large.
fn listed_integers(all: &RangeInclusive<i128>, place: &Place) -> BTreeSet<i128> {
    let refusal = (0..8).find_map(|below| place.check(&Value::Integer(all.end() - below)).err());
    let Some(Refusal::Custom(message)) = refusal else { return BTreeSet::new() };
    let (_, expected) = message.split_once("expected").unwrap_or_default();
    expected.split([' ', ',']).filter_map(|word| word.parse().ok()).collect()
}
