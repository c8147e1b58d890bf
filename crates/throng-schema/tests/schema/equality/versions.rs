//! Versions of one struct, and serde's representations around it.

use std::collections::{BTreeMap, BTreeSet};

use throng_test_support::Rng;

use super::{Version, values::*};
use crate::support::Serde;

/// The `Debug` text of each field, by its name in Rust. It does not depend on serde.
pub(super) type Meaning = BTreeMap<&'static str, String>;

pub(super) trait Record: Serde {
    fn sample() -> Self;
    fn random(rng: &mut Rng) -> Self;
    fn meaning(&self) -> Meaning;
}

types! {
    enum External<T> { Paid(T) }
    #[serde(tag = "kind")] enum Tagged<T> { Paid(T) }
    #[serde(tag = "kind", content = "data")] enum Adjacent<T> { Paid(T) }
    #[serde(untagged)] enum Untagged<T> { Paid(T) }
    struct Flat<T> { #[serde(flatten)] rest: T }
}

macro_rules! representations {
    ($($name:ident $(::$variant:ident)? { $field:tt })*) => {$(
        impl<T: Record> Record for $name<T> {
            fn sample() -> Self { $name$(::$variant)? { $field: T::sample() } }
            fn random(rng: &mut Rng) -> Self { $name$(::$variant)? { $field: T::random(rng) } }
            fn meaning(&self) -> Meaning {
                let $name$(::$variant)? { $field: inner } = self;
                inner.meaning()
            }
        }
    )*};
}

representations! {
    External::Paid { 0 } Tagged::Paid { 0 } Adjacent::Paid { 0 } Untagged::Paid { 0 } Flat { rest }
}

macro_rules! versions {
    ($($(#[$container:meta])? $name:ident { $($(#[$attribute:meta])? $field:ident: $type:ty),* })*) => {
        $(
            types! { $(#[$container])? struct $name { $($(#[$attribute])? $field: $type),* } }

            impl Record for $name {
                fn sample() -> Self { $name { $($field: Field::sample()),* } }
                fn random(rng: &mut Rng) -> Self { $name { $($field: Field::random(rng)),* } }
                fn meaning(&self) -> Meaning {
                    [$((stringify!($field), format!("{:?}", self.$field))),*].into()
                }
            }
        )*

        /// All versions, in each representation.
        pub(super) fn families(rng: &mut Rng) -> [Vec<Version>; 5] {
            [
                vec![$(Version::traced::<External<$name>>(rng)),*],
                vec![$(Version::sampled::<Tagged<$name>>(rng)),*],
                vec![$(Version::sampled::<Adjacent<$name>>(rng)),*],
                vec![$(Version::sampled::<Untagged<$name>>(rng)),*],
                vec![$(Version::sampled::<Flat<$name>>(rng)),*],
            ]
        }
    };
}

versions! {
    Plain { value: i64 }
    Narrow { value: i32 }
    Optional { value: Option<i64> }
    Larger { value: i64, note: Option<i64> }
    Sparse { value: i64, #[serde(skip_serializing_if = "Option::is_none")] note: Option<i64> }
    #[serde(deny_unknown_fields)] Closed { value: i64 }
    Renamed { #[serde(rename = "amount", alias = "value")] value: i64 }
    Defaulted { #[serde(default)] value: i64 }
    SkipsZero { #[serde(default, skip_serializing_if = "is::<0>")] value: i64 }
    SkipsFive { #[serde(default = "five", skip_serializing_if = "is::<5>")] value: i64 }
    Unwritten { #[serde(default, skip_serializing)] value: i64 }
    Seconds { #[serde(with = "Unit::<1_000_000>")] value: Time }
    Milliseconds { #[serde(with = "Unit::<1_000>")] value: Time }
    Double { value: f64 }
    Single { value: f32 }
    Text { value: String }
    Lowercase { #[serde(deserialize_with = "lowercase")] value: String }
    List { value: Vec<u8> }
    Set { value: BTreeSet<u8> }
    Pair { value: (UserId, Cents) }
    Swapped { value: (Cents, UserId) }
}
