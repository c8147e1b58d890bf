//! Prepares a typed text for the dates and decimals of other crates, which serde reads as strings.

use std::borrow::Cow;

use throng_runtime::__private::warn_limited;

use super::number;

/// The text that a type should parse. It is empty, and so invalid, if the type would misread the text.
pub(super) fn adapt<'a>(text: &'a str, type_name: &str) -> Cow<'a, str> {
    let path = type_name.split('<').next().unwrap_or_default();
    let is_local_input = text.len() == "2000-01-01T00:00".len();
    match path.rsplit_once("::").map_or("", |(_, name)| name) {
        // An input of the type `datetime-local` leaves out the seconds, which chrono needs.
        "NaiveDateTime" if is_local_input => format!("{text}:00").into(),
        // chrono reads 01-02-27 as a day of the year 1.
        "NaiveDate" if text.split('-').next().is_some_and(|year| (1..4).contains(&year.len())) => "".into(),
        "Decimal" | "BigDecimal"
            if path.starts_with("rust_decimal::") || path.starts_with("bigdecimal::") =>
        {
            number::decimal(text).unwrap_or_default().into()
        }
        "DateTime" | "OffsetDateTime"
            if is_local_input && (path.starts_with("chrono::") || path.starts_with("time::")) =>
        {
            let advice = "the browser sends no time zone; read a local date and time, and convert it";
            warn_limited(type_name, "a `datetime-local` input cannot fill this type", &advice);
            text.into()
        }
        _ => text.into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lv10_decimals_follow_the_rules_of_numbers_and_years_have_four_digits() {
        let decimal = "rust_decimal::decimal::Decimal";
        let date = "chrono::naive::date::NaiveDate";
        let cases = [
            (decimal, "1,5", "1.5"),
            (decimal, "1 000.50", "1000.50"),
            (decimal, "2.000", "2.000"),
            (decimal, "1,500", ""),
            (date, "01-02-27", ""),
            (date, "2027-02-01", "2027-02-01"),
            ("alloc::string::String", "1,5", "1,5"),
        ];
        for (type_name, text, expected) in cases {
            assert_eq!(adapt(text, type_name), expected, "{text}");
        }
    }
}
