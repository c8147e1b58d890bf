//! One row of the input.

use std::fmt;

use serde::{Deserialize, Deserializer, de};
use throng::flow::jiff::{Timestamp, civil::DateTime, tz::TimeZone};

/// Larger amounts are mistakes, and would lose their cents in a float.
const AMOUNT_MAX: f64 = 1e12;

/// A row as the files have it.
#[derive(Debug, Deserialize)]
pub struct Row {
    shop: String,
    sold_at: Time,
    amount: f64,
}

/// A row that was checked.
#[derive(Debug)]
pub struct Sale {
    /// The name of the shop.
    pub shop: String,
    /// The time of the sale.
    pub at: Timestamp,
    /// Negative for a refund.
    pub cents: i64,
}

#[derive(Debug)]
enum Time {
    WithOffset(Timestamp),
    Local(DateTime),
}

struct TimeVisitor;

impl Row {
    /// Checks the row. A time without an offset is one of `zone`.
    ///
    /// # Errors
    ///
    /// The shop is missing, or the amount or the time is out of range.
    pub fn check(mut self, zone: &TimeZone) -> Result<Sale, String> {
        if self.shop.trim().len() < self.shop.len() {
            self.shop = self.shop.trim().to_owned();
        }
        if self.shop.is_empty() {
            return Err("the shop is missing".into());
        }
        if !(-AMOUNT_MAX..=AMOUNT_MAX).contains(&self.amount) {
            return Err(format!("the amount {} is out of range", self.amount));
        }
        let at = match self.sold_at {
            Time::WithOffset(at) => at,
            Time::Local(time) => zone.to_timestamp(time).map_err(|error| error.to_string())?,
        };
        Ok(Sale { shop: self.shop, at, cents: (self.amount * 100.0).round() as i64 })
    }
}

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_str(TimeVisitor)
    }
}

impl de::Visitor<'_> for TimeVisitor {
    type Value = Time;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a time such as 2026-03-29T14:30:00+02:00")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Time, E> {
        let time = text.parse().map(Time::WithOffset).or_else(|_| text.parse().map(Time::Local));
        time.map_err(|_| E::custom("it is not a time such as 2026-03-29T14:30:00+02:00 or 2026-03-29 14:30"))
    }
}
