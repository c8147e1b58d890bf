//! Days, weeks and months in a time zone (V11, pure).

use std::ops::Range;

use jiff::{
    Span, Timestamp,
    civil::{Date, Time, Weekday},
    tz::{AmbiguousOffset, TimeZone},
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Calendar {
    pub(super) period: Period,
    pub(super) zone: TimeZone,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Period {
    Day,
    /// With its first day.
    Week(Weekday),
    Month,
}

impl Calendar {
    /// The period that contains a time. Periods neither overlap nor leave gaps.
    pub(super) fn span_of(&self, time: i64) -> Range<i64> {
        self.find_span(time).expect("jiff has 10,000 years on each side of the years 1677 to 2262")
    }

    fn find_span(&self, time: i64) -> Result<Range<i64>, jiff::Error> {
        let date = self.zone.to_datetime(Timestamp::from_nanosecond(time.into())?).date();
        let (mut first, length) = match self.period {
            Period::Day => (date, Span::new().days(1)),
            Period::Week(first_day) => {
                (date.checked_sub(Span::new().days(date.weekday().since(first_day)))?, Span::new().days(7))
            }
            Period::Month => (date.first_of_month(), Span::new().months(1)),
        };
        loop {
            let next = first.checked_add(length)?;
            // Clocks that are set back just after midnight show the previous date again.
            match self.start_of(first)?..self.start_of(next)? {
                span if time < span.end || span.end == i64::MAX => return Ok(span),
                _ => first = next,
            }
        }
    }

    /// The first moment of a date, or of the next if the zone has skipped it.
    fn start_of(&self, date: Date) -> Result<i64, jiff::Error> {
        let midnight = self.zone.to_ambiguous_timestamp(date.to_datetime(Time::midnight()));
        let earlier = midnight.earlier()?;
        let start = match midnight.offset() {
            AmbiguousOffset::Gap { .. } => {
                self.zone.following(earlier).next().map_or(earlier, |change| change.timestamp())
            }
            _ => earlier,
        };
        Ok(start.as_nanosecond().clamp(i64::MIN.into(), i64::MAX.into()) as i64)
    }
}
