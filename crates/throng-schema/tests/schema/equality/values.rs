//! Field types with random values.

use std::{collections::BTreeSet, fmt::Debug};

use serde::{Deserialize, Deserializer, Serializer, de::Error};
use throng_test_support::Rng;

pub(super) trait Field: Debug {
    fn sample() -> Self;
    fn random(rng: &mut Rng) -> Self;
}

macro_rules! fields {
    ($($type:ty: $sample:expr, |$rng:ident| $random:expr;)*) => {$(
        impl Field for $type {
            fn sample() -> Self { $sample }
            fn random($rng: &mut Rng) -> Self { $random }
        }
    )*};
}

types! {
    #[derive(Debug)] pub(super) struct UserId(u8);
    #[derive(Debug)] pub(super) struct Cents(u8);
}

/// Microseconds since 1970.
#[derive(Debug)]
pub(super) struct Time(i64);

fields! {
    i32: 7, |rng| rng.one_of([i32::MIN, 0, 5, i32::MAX]);
    i64: 7, |rng| rng.one_of([i64::MIN, 0, 5, i64::MAX]);
    f32: 0.5, |rng| f32::from(rng.byte()) / 7.0;
    f64: 0.5, |rng| f64::from(rng.byte()) / 7.0;
    String: "tea".into(), |rng| rng.one_of(["", "tea", "Earl Grey"]).into();
    Option<i64>: Some(7), |rng| rng.one_in(2).then(|| i64::random(rng));
    Vec<u8>: vec![1], |rng| vec![rng.below(3), rng.below(3)];
    BTreeSet<u8>: [1].into(), |rng| [rng.byte(), rng.byte()].into();
    (UserId, Cents): (UserId(1), Cents(2)), |rng| (UserId(rng.byte()), Cents(rng.byte()));
    (Cents, UserId): (Cents(2), UserId(1)), |rng| (Cents(rng.byte()), UserId(rng.byte()));
    Time: Time(0), |rng| Time(rng.below(2_000_000_000_i64) * 1_000_000);
}

/// For serde's `with`: a time as a number of units.
pub(super) struct Unit<const MICROSECONDS: i64>;

impl<const MICROSECONDS: i64> Unit<MICROSECONDS> {
    pub(super) fn serialize<S: Serializer>(time: &Time, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_i64(time.0 / MICROSECONDS)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Time, D::Error> {
        let time = i64::deserialize(deserializer)?.checked_mul(MICROSECONDS);
        time.map(Time).ok_or_else(|| D::Error::custom("out of range"))
    }
}

pub(super) fn lowercase<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    Ok(String::deserialize(deserializer)?.to_lowercase())
}

pub(super) fn five() -> i64 {
    5
}

pub(super) fn is<const NUMBER: i64>(number: &i64) -> bool {
    *number == NUMBER
}
