//! `Numeric`: a decimal number as a part of an indexed value (U36).

use std::{fmt::Display, str::FromStr};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};
use throng_codec::ordered::decimal;

/// Makes a decimal number, such as a `rust_decimal::Decimal`, sort by its value in an index or a collection.
///
/// `T` has to be displayed as digits without an exponent. Trailing zeros are not stored, so 1.0 equals 1.00.
///
/// ```
/// # use throng_durable::queries::{Numeric, Query};
/// # type Decimal = i64;
/// fn up_to(prices: Query<u64, Numeric<Decimal>, ()>, price: Decimal) -> Query<u64, Numeric<Decimal>, ()> {
///     prices.range(..=Numeric(price))
/// }
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Numeric<T>(pub T);

impl<T: Display> Serialize for Numeric<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match decimal::to_sortable(&self.0.to_string()) {
            Some(text) => serializer.serialize_str(&text),
            None => Err(ser::Error::custom("a `Numeric` has to be displayed as digits without an exponent")),
        }
    }
}

impl<'de, T: FromStr> Deserialize<'de> for Numeric<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let number = decimal::from_sortable(&String::deserialize(deserializer)?)
            .and_then(|number| number.parse().ok());
        number.map(Numeric).ok_or_else(|| de::Error::custom("invalid type: expected a `Numeric`"))
    }
}
