//! The decimals and times of other crates, which are known by the names of their types. Pure.

use jiff::{
    SignedDuration,
    civil::{self, Date, DateTime},
};
use serde_json::Value;

use crate::time::{Spelling, Time, to_utc};

pub(crate) const EPOCH: DateTime = DateTime::constant(1970, 1, 1, 0, 0, 0, 0);
/// What serde sees through without telling the type within.
const WRAPPERS: [&str; 6] =
    ["&", "mut ", "alloc::boxed::Box<", "alloc::sync::Arc<", "alloc::rc::Rc<", "alloc::borrow::Cow<"];

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Foreign {
    pub(crate) class: Class,
    /// The crate and the type.
    pub(crate) name: (&'static str, &'static str),
    pub(crate) json: Value,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Class {
    Decimal,
    /// A time that has an offset, or is in UTC.
    Instant,
    /// A date with a time of day.
    Local,
    Date,
    /// A duration, or a value that serializes as its parts.
    Incomparable,
}

impl Class {
    /// The class of a result of `type_name`.
    pub(crate) fn of(rust_type: &'static str) -> Option<Class> {
        Some(match name_of(rust_type)? {
            ("bigdecimal", "BigDecimal") | ("rust_decimal", "Decimal") => Class::Decimal,
            ("jiff", "Timestamp" | "Zoned" | "ZonedDateTime")
            | ("chrono", "DateTime")
            | ("std", "SystemTime") => Class::Instant,
            ("time", "OffsetDateTime" | "UtcDateTime" | "Timestamp") => Class::Instant,
            ("jiff", "DateTime") | ("chrono", "NaiveDateTime") => Class::Local,
            ("time", "PlainDateTime" | "PrimitiveDateTime") => Class::Local,
            ("jiff" | "time", "Date") | ("chrono", "NaiveDate") => Class::Date,
            ("jiff" | "time" | "core", "Duration" | "SignedDuration" | "Span") => Class::Incomparable,
            _ => return None,
        })
    }
}

impl Foreign {
    /// Whether a value of this type has to be looked at as JSON.
    pub(super) fn may_be(rust_type: &'static str) -> bool {
        match name_of(rust_type) {
            Some(("chrono" | "time" | "serde_json", _)) => true,
            _ => Class::of(rust_type).is_some(),
        }
    }

    /// Gives the JSON back if it is all that SQL needs.
    pub(super) fn new(rust_type: &'static str, json: Value) -> Result<Foreign, Value> {
        let Some(name) = name_of(rust_type) else { return Err(json) };
        match Class::of(rust_type) {
            Some(class) => Ok(Foreign { class, name, json }),
            None if name.0 == "serde_json" || json.is_string() => Err(json),
            None => Ok(Foreign { class: Class::Incomparable, name, json }),
        }
    }

    pub(crate) fn to_text(&self) -> String {
        self.json.as_str().map_or_else(|| self.json.to_string(), str::to_owned)
    }

    pub(super) fn to_time(&self) -> Option<Time> {
        let utc = match (self.class, &self.json) {
            (Class::Decimal | Class::Incomparable, _) => return None,
            (_, Value::String(text)) => return Time::parse(text),
            (_, Value::Array(parts)) => {
                of_parts(&Option::<Vec<_>>::from_iter(parts.iter().map(Value::as_i64))?)?
            }
            (_, Value::Number(nanoseconds)) => {
                after_epoch(SignedDuration::from_nanos(nanoseconds.as_i64()?))?
            }
            (_, system_time) => {
                let seconds = system_time["secs_since_epoch"].as_i64()?;
                after_epoch(SignedDuration::new(seconds, system_time["nanos_since_epoch"].as_i64()? as i32))?
            }
        };
        Some(Time { utc, spelling: (self.class != Class::Date).then_some(Spelling::SQL) })
    }
}

fn name_of(mut rust_type: &'static str) -> Option<(&'static str, &'static str)> {
    while let Some(inner) = WRAPPERS.iter().find_map(|wrapper| rust_type.strip_prefix(wrapper)) {
        rust_type = inner.strip_prefix("'_, ").unwrap_or(inner);
    }
    let path = rust_type.split(['<', '>']).next()?;
    Some((path.split_once(':')?.0, path.rsplit_once(':')?.1))
}

fn after_epoch(duration: SignedDuration) -> Option<DateTime> {
    EPOCH.checked_add(duration).ok()
}

/// The crate `time` has the year and its day, then the time of day, and then the offset.
fn of_parts(parts: &[i64]) -> Option<DateTime> {
    let part = |index: usize| parts.get(index).copied().unwrap_or(0);
    let year = Date::new(part(0).try_into().ok()?, 1, 1).ok()?;
    let date = year.with().day_of_year(part(1) as i16).build().ok()?;
    let time = civil::Time::new(part(2) as i8, part(3) as i8, part(4) as i8, part(5) as i32).ok()?;
    to_utc(date.to_datetime(time), part(6) * 3_600 + part(7) * 60 + part(8))
}
