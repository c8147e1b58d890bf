//! Decimal numbers of any length, and the floats that stand for them. Pure.
//!
//! Each decimal of at most 15 digits has a float of its own, and those floats are in the same order. So
//! SQLite compares and sorts them exactly.

/// The digits that a float always keeps.
pub(crate) const DIGITS_MAX: u32 = 15;

/// Rounds half away from zero. A product of decimals, such as 2.01 times 0.5, can lie just below its true
/// value, so only the first 15 digits of the float count.
pub(crate) fn round(float: f64, scale: i64) -> f64 {
    let Some(mut shifted) = Decimal::parse(&format!("{float:.14e}")) else { return float };
    if shifted.scale() > scale {
        shifted.exponent += scale;
        return format!("{}e-{scale}", shifted.nearest_float().round()).parse().expect("it is a number");
    }
    // It has no digit to round, unless it has more than 15.
    format!("{float:.0$}", scale as usize).parse().expect("it is a number")
}

/// `digits` times ten to the power of `exponent`. Equal numbers have equal fields.
#[derive(Debug, PartialEq)]
pub(crate) struct Decimal {
    is_negative: bool,
    /// It neither begins nor ends with a zero.
    digits: String,
    exponent: i64,
}

impl Decimal {
    /// Reads `-12.50` or `1.25e1`.
    pub(crate) fn parse(text: &str) -> Option<Decimal> {
        let (number, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let unsigned = number.strip_prefix(['-', '+']).unwrap_or(number);
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
        let all = [whole, fraction].concat();
        if all.is_empty() || !all.bytes().all(|digit| digit.is_ascii_digit()) {
            return None;
        }
        let exponent = i64::from(exponent.parse::<i32>().ok()?);
        let digits = all.trim_matches('0').to_owned();
        if digits.is_empty() {
            return Some(Decimal { is_negative: false, digits, exponent: 0 });
        }
        let zeros = all.len() - all.trim_end_matches('0').len();
        let exponent = exponent + zeros as i64 - fraction.len() as i64;
        Some(Decimal { is_negative: number.starts_with('-'), digits, exponent })
    }

    /// The shortest decimal that gives this float.
    pub(crate) fn of_float(float: f64) -> Option<Decimal> {
        Decimal::parse(&format!("{float:e}"))
    }

    pub(crate) fn nearest_float(&self) -> f64 {
        let sign = if self.is_negative { "-" } else { "" };
        format!("{sign}0{}e{}", self.digits, self.exponent).parse().expect("it is a number")
    }

    /// The float that reads as this decimal again.
    pub(crate) fn exact_float(&self) -> Option<f64> {
        let float = self.nearest_float();
        (Decimal::of_float(float)? == *self).then_some(float)
    }

    pub(crate) fn significant_digits(&self) -> usize {
        self.digits.len()
    }

    /// The digits after the point.
    pub(crate) fn scale(&self) -> i64 {
        (-self.exponent).max(0)
    }

    /// Whether a column `DECIMAL(precision, scale)` holds it.
    pub(crate) fn fits(&self, precision: u32, scale: u32) -> bool {
        self.scale() <= scale.into() && self.digits.len() as i64 + self.exponent <= (precision - scale).into()
    }
}
