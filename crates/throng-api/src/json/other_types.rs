//! Refuses the texts that the decimals and dates of other crates would misread (pure, X4).

use super::ReadError;

const DECIMALS: [&str; 2] = ["rust_decimal::decimal::Decimal", "bigdecimal::BigDecimal"];
/// rust_decimal rounds a longer number.
const DECIMAL_DIGITS_MAX: usize = 28;

/// A decimal reads the digits of a number, which a float would round.
pub(super) fn is_decimal(type_name: &str) -> bool {
    DECIMALS.contains(&type_name)
}

pub(super) fn check(type_name: &str, text: &str) -> Result<(), ReadError> {
    let has_offset =
        || text.split_once(['T', 't', ' ']).is_some_and(|(_, time)| time.contains(['+', '-', '[']));
    let is_civil =
        |name| type_name.starts_with("jiff") && type_name.contains("::civil::") && type_name.ends_with(name);
    if type_name == DECIMALS[0] {
        check_short_decimal(text)
    } else if is_decimal(type_name) {
        check_decimal(text)
    } else if is_civil("::Date") {
        check_date(text)
    } else if is_civil("::DateTime") && has_offset() {
        Err(ReadError::new("Expected a local time without an offset, such as \"2030-01-02T03:04:05\"."))
    } else {
        Ok(())
    }
}

pub(super) fn check_date(text: &str) -> Result<(), ReadError> {
    if text.len() != "2030-01-02".len() {
        return Err(ReadError::new("Expected a date without a time, such as \"2030-01-02\"."));
    }
    Ok(())
}

pub(super) fn check_short_decimal(text: &str) -> Result<(), ReadError> {
    check_decimal(text)?;
    if significant_digits(text) > DECIMAL_DIGITS_MAX {
        return Err(ReadError::new("This number has too many digits."));
    }
    Ok(())
}

fn check_decimal(text: &str) -> Result<(), ReadError> {
    if !is_plain_number(text) {
        return Err(ReadError::new("Expected a decimal number, such as \"19.90\"."));
    }
    Ok(())
}

fn is_plain_number(text: &str) -> bool {
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, "0"));
    is_digits(whole) && is_digits(fraction)
}

pub(super) fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn significant_digits(text: &str) -> usize {
    text.trim_start_matches(['-', '0']).bytes().filter(u8::is_ascii_digit).count()
}

/// Whether a float has all digits of the number in JSON from which it was read.
pub(super) fn has_same_digits(json: &str, float: f64) -> bool {
    let digits = |number: &str| {
        let mantissa = number.split(['e', 'E']).next().unwrap_or_default();
        mantissa.replace(['-', '.'], "").trim_matches('0').to_owned()
    };
    digits(json) == digits(&format!("{float:e}"))
}
