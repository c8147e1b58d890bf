//! Dates and times as people and spreadsheets write them (I3, pure).

mod clock;
mod date;

use std::{fmt, str::FromStr};

use jiff::{
    Timestamp,
    civil::{DateTime, Time},
    tz::{Offset, TimeZone},
};
use serde::{Deserialize, Deserializer, Serialize, de};

use self::date::Readings;

const TEXT_BYTES_MAX: usize = 100;

/// A date with an optional time, as a field of a row.
///
/// It reads ISO 8601, `2026/03/14`, `14.03.2026`, `3/14/26`, and English months as in `14 Mar 2026`. A time
/// such as `10:30`, `10:30:00.5` or `2:30 PM` may follow, and then an offset, `UTC` or `GMT`. A year of two
/// digits lies between 1969 and 2068.
///
/// ```
/// use throng_flow::{DateOrder, RecordTime, jiff::tz::TimeZone};
///
/// let time: RecordTime = "03/04/2026 2:30 PM".parse()?;
/// assert!(time.to_timestamp(&TimeZone::UTC, None).is_err());
/// let instant = time.to_timestamp(&TimeZone::UTC, Some(DateOrder::DayFirst))?;
/// assert_eq!(instant.to_string(), "2026-04-03T14:30:00Z");
/// # Ok::<(), throng_flow::RecordTimeError>(())
/// ```
#[derive(Clone, Copy, Debug)]
pub struct RecordTime(Parsed);

#[derive(Clone, Copy, Debug)]
enum Parsed {
    Instant(Timestamp),
    Written { date: Readings, time: Time, offset: Option<Offset> },
}

/// How to read a date such as `03/04/2026`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum DateOrder {
    /// The third of April.
    DayFirst,
    /// The fourth of March.
    MonthFirst,
}

/// Why a text is no [`RecordTime`], or names no instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RecordTimeError {
    /// The text has none of the known forms.
    #[error("it is not a date such as 2026-03-14 10:30, 14.03.2026 or 14 Mar 2026")]
    Unreadable,
    /// The text is a number, which could count days or seconds from several epochs.
    #[error("it is a number; format the column as a date, and save the file again")]
    Number,
    /// The time ends with a name such as `CST`, which several zones have.
    #[error("only AM, PM, UTC, GMT or an offset such as +01:00 may follow the time")]
    UnknownZone,
    /// The calendar has no such day, or the clock no such time.
    #[error("there is no such day or time")]
    OutOfRange,
    /// The date has several meanings, and no order was given.
    #[error("cannot tell the order of day and month; choose a `DateOrder`")]
    Ambiguous,
    /// The date contradicts the given order.
    #[error("the date does not have the chosen order of day and month")]
    WrongOrder,
}

struct TextVisitor;

impl RecordTime {
    /// Returns the instant. A time without an offset is in `zone`, and a date alone is its midnight.
    ///
    /// A time that daylight saving skips moves forward, and a repeated time is the earlier instant. Without
    /// an `order`, a date with points has its day first.
    ///
    /// # Errors
    ///
    /// The date needs an order, contradicts it, or is out of range.
    pub fn to_timestamp(
        self,
        zone: &TimeZone,
        order: Option<DateOrder>,
    ) -> Result<Timestamp, RecordTimeError> {
        match self.0 {
            Parsed::Instant(instant) => Ok(instant),
            Parsed::Written { date, time, offset } => {
                let local = date.choose(order)?.to_datetime(time);
                let instant = match offset {
                    Some(offset) => offset.to_timestamp(local),
                    None => zone.to_timestamp(local),
                };
                instant.map_err(|_| RecordTimeError::OutOfRange)
            }
        }
    }
}

impl FromStr for RecordTime {
    type Err = RecordTimeError;

    fn from_str(text: &str) -> Result<RecordTime, RecordTimeError> {
        let text = text.trim();
        if let Ok(instant) = text.parse() {
            return Ok(RecordTime(Parsed::Instant(instant)));
        }
        // A civil time would ignore a zone in brackets.
        if !text.contains('[')
            && let Ok(local) = text.parse::<DateTime>()
        {
            let date = Readings::only(local.date());
            return Ok(RecordTime(Parsed::Written { date, time: local.time(), offset: None }));
        }
        if text.len() > TEXT_BYTES_MAX {
            return Err(RecordTimeError::Unreadable);
        }
        if text.replace(',', ".").parse::<f64>().is_ok() {
            return Err(RecordTimeError::Number);
        }
        let text = text.to_ascii_lowercase();
        let (date, clock) = clock::split_off(&text);
        let date = date::parse(date)?;
        let (time, offset) = clock::parse(clock)?;
        Ok(RecordTime(Parsed::Written { date, time, offset }))
    }
}

impl<'de> Deserialize<'de> for RecordTime {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<RecordTime, D::Error> {
        deserializer.deserialize_str(TextVisitor)
    }
}

impl de::Visitor<'_> for TextVisitor {
    type Value = RecordTime;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a date as text, such as \"2026-03-14 10:30\"")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<RecordTime, E> {
        text.parse().map_err(E::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::{DateOrder::*, RecordTimeError::*, *};

    fn read(text: &str, order: Option<DateOrder>) -> Result<String, RecordTimeError> {
        let zone = TimeZone::get("Europe/Berlin").unwrap();
        Ok(text.parse::<RecordTime>()?.to_timestamp(&zone, order)?.to_string())
    }

    #[test]
    fn i3_each_spelling_of_a_time_names_the_same_instant() {
        let spellings = [
            "2026-03-14T12:30:00Z",
            "2026-03-14 13:30",
            "2026-03-14 12:30:00 UTC",
            "2026-3-14T13:30",
            "2026/03/14 13:30:00.000",
            "2026. 03. 14. 13:30",
            "2026年3月14日 13:30",
            "14.03.2026 13:30:00",
            "14.3.26, 13:30",
            "14-03-2026 13:30",
            "14/03/2026 18:00 +05:30",
            "3/14/26 1:30 PM",
            "3/14/2026 1:30:00\u{202f}p.m.",
            "14 Mar 2026 13:30:00",
            "14-MAR-26 12:30pm GMT",
            "March 14th, 2026 at 12:30 AM UTC-12",
            "Sat, 14 Mar 2026 07:30:00 -0500",
            "Sat Mar 14 2026 13:30:00 GMT+0100 (Central European Standard Time)",
        ];
        for text in spellings {
            assert_eq!(read(text, None).as_deref(), Ok("2026-03-14T12:30:00Z"), "{text}");
        }
    }

    #[test]
    fn i3_a_date_is_read_only_if_it_has_one_meaning() {
        let cases = [
            ("03/04/2026", None, Err(Ambiguous)),
            ("03/04/2026", Some(DayFirst), Ok("2026-04-02T22:00:00Z")),
            ("03/04/2026", Some(MonthFirst), Ok("2026-03-03T23:00:00Z")),
            ("03/03/2026", None, Ok("2026-03-02T23:00:00Z")),
            ("03.04.2026", None, Ok("2026-04-02T22:00:00Z")),
            ("2026/03/04", Some(DayFirst), Ok("2026-03-03T23:00:00Z")),
            ("03.14.2026", None, Err(Ambiguous)),
            ("26/03/14", None, Err(Ambiguous)),
            ("14/03/2026", Some(MonthFirst), Err(WrongOrder)),
            ("30.02.2026", None, Err(OutOfRange)),
            ("14.03.2026 13:30 PM", None, Err(OutOfRange)),
            ("14.03.2026 10:30 CST", None, Err(UnknownZone)),
            ("2026-03-14T10:30[Asia/Tokyo]", None, Err(UnknownZone)),
            ("46095,4375", None, Err(Number)),
            ("14 Mar", None, Err(Unreadable)),
            ("14.03.202", None, Err(Unreadable)),
            ("10:30", None, Err(Unreadable)),
            ("", None, Err(Unreadable)),
        ];
        for (text, order, expected) in cases {
            assert_eq!(read(text, order), expected.map(str::to_owned), "{text}");
        }
    }
}
