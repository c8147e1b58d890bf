//! The tried values and the measurements that traced and sampled types share.

use std::ops::RangeInclusive;

use crate::value::Value;

/// Larger numbers may be times, and so may differ between two runs.
const EXACT_MAX: i128 = 1_000_000_000;

/// Unix times of this century in seconds.
const RECENT_SECONDS: RangeInclusive<i128> = 1_700_000_000..=4_100_000_000;

/// A string that trimming, or a change of case, alters.
pub(super) const TEXT: &str = " Any Text, é! ";

/// A time that a conversion to UTC alters. No time zone has its offset.
pub(super) const OFFSET: &str = "2020-01-02T03:04:05+01:23";

/// A number that an `f32`, or rounding, alters.
pub(super) const PRECISE: f64 = 0.123_456_789_012;

const LENGTH_MAX: i128 = 1 << 14;

/// The least and the greatest integer that a type takes, around an integer that it takes. The unit of a
/// timestamp shows in them.
pub(super) fn range(taken: i128, takes: impl Fn(&Value) -> bool) -> Value {
    let bound = |limit| rounded(bisect(taken, limit, |number| takes(&Value::Integer(number))));
    Value::List([i64::MIN.into(), u64::MAX.into()].map(bound).map(Value::Integer).into())
}

/// The length of the longest word that a type takes, if it takes words and limits them.
pub(super) fn length(takes: impl Fn(&Value) -> bool) -> Option<Value> {
    let takes = |length| takes(&Value::String("a".repeat(length as usize)));
    let taken = [1, 8].into_iter().find(|length| takes(*length))?;
    let longest = bisect(taken, LENGTH_MAX, takes);
    (longest < LENGTH_MAX).then_some(Value::Integer(longest))
}

/// The unit of time that an error expects. The other words may change with the version of a library.
pub(super) fn unit(error: &str) -> Option<Value> {
    let (_, expected) = error.split_once("expected")?;
    let mut words = expected.split(|character: char| !character.is_alphabetic());
    words.find(|word| word.ends_with("seconds")).map(Value::from)
}

/// Whether a default may come from a clock, which two runs within one second do not show.
pub(super) fn has_time(value: &Value) -> bool {
    value.parts().iter().any(|(_, part)| match part {
        Value::Integer(number) => (0..4).any(|unit| RECENT_SECONDS.contains(&(number / 1000_i128.pow(unit)))),
        Value::String(text) => text.starts_with("20") && text.get(4..5) == Some("-"),
        _ => false,
    })
}

/// Whether it is a field of `SystemTime`, whose range and precision depend on the operating system.
pub(super) fn depends_on_platform(field: &str) -> bool {
    matches!(field, "secs_since_epoch" | "nanos_since_epoch")
}

/// The last number that is taken on the way to a limit.
fn bisect(mut taken: i128, mut limit: i128, takes: impl Fn(i128) -> bool) -> i128 {
    if takes(limit) {
        return limit;
    }
    while taken.abs_diff(limit) > 1 {
        let middle = taken.midpoint(limit);
        if takes(middle) {
            taken = middle;
        } else {
            limit = middle;
        }
    }
    taken
}

/// Keeps only the first digit of a large number.
fn rounded(number: i128) -> i128 {
    if number.abs() <= EXACT_MAX { number } else { number - number % 10_i128.pow(number.abs().ilog10()) }
}
