//! One row of the input.

use serde::Deserialize;
use throng::flow::{
    DateOrder, RecordTime, RecordTimeError,
    jiff::{Timestamp, tz::TimeZone},
};
use unicode_normalization::UnicodeNormalization;

/// NUL, a soft hyphen, a space without width, marks of direction, a word joiner and a byte order mark.
const INVISIBLE: [char; 7] = ['\0', '\u{ad}', '\u{200b}', '\u{200e}', '\u{200f}', '\u{2060}', '\u{feff}'];
/// Larger amounts are mistakes, and would lose their cents in a float.
const AMOUNT_MAX: f64 = 1e12;

/// A row as the files have it.
#[derive(Debug, Deserialize)]
pub struct Row {
    shop: String,
    sold_at: RecordTime,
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

impl Row {
    /// Checks the row. A time without an offset is one of `zone`.
    ///
    /// # Errors
    ///
    /// The shop is missing, the amount is out of range, or the date needs another `order`.
    pub fn check(self, zone: &TimeZone, order: Option<DateOrder>) -> Result<Sale, String> {
        let shop = normalised(self.shop);
        if shop.is_empty() {
            return Err("the shop is missing".into());
        }
        if !(-AMOUNT_MAX..=AMOUNT_MAX).contains(&self.amount) {
            return Err(format!("the amount {} is out of range", self.amount));
        }
        let at = self.sold_at.to_timestamp(zone, order).map_err(|error| match error {
            RecordTimeError::Ambiguous => {
                "cannot tell the order of day and month; use --day-first or --month-first".to_owned()
            }
            other => other.to_string(),
        })?;
        Ok(Sale { shop, at, cents: (self.amount * 100.0).round() as i64 })
    }
}

/// Makes names equal that look the same: with composed accents, and one plain space between words.
fn normalised(name: String) -> String {
    let is_plain = |word: &str| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_graphic());
    if name.split(' ').all(is_plain) {
        return name;
    }
    let composed = String::from_iter(name.chars().filter(|letter| !INVISIBLE.contains(letter)).nfc());
    Vec::from_iter(composed.split_whitespace()).join(" ")
}
