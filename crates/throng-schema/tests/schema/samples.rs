//! Types that cannot be traced.

use throng_schema::{Description, Samples, SchemaError, compare};

use crate::support::*;

types! {
    #[serde(tag = "kind")] enum Tagged<T> { Card { data: T } }
    #[serde(tag = "kind", content = "data")] enum Adjacent<T> { Card(T) }
    #[serde(untagged)] enum Untagged<T> { Card { data: T } }
    struct Flat<T> { id: u8, #[serde(flatten)] rest: T }
    #[serde(tag = "kind")] enum Payment { Card { data: u8 }, Cash }
}

fn unchecked<T: Serde, Inner>() -> Description {
    Description { samples: vec![Samples::unchecked::<Inner>()], ..value::<T>() }
}

#[test]
fn u53_an_untraceable_type_is_named_until_it_has_samples_or_is_unchecked() {
    fn check<T: Serde>(sample: T) {
        let place = format!("{}, in table \"stock\", value", std::any::type_name::<T>());
        assert_eq!(compare(&value::<(T, u8)>(), None).unwrap_err(), SchemaError::Untraceable(vec![place]));
        assert!(compare(&sampled::<T>([]), None).is_err());
        lock(&unchecked::<Vec<Option<Box<T>>>, T>());
        lock(&sampled([sample]));
    }
    types! { #[serde(try_from = "String")] struct Sku(String); }
    impl TryFrom<String> for Sku {
        type Error = &'static str;

        fn try_from(text: String) -> Result<Sku, Self::Error> {
            if text.starts_with("SKU-") { Ok(Sku(text)) } else { Err("no SKU") }
        }
    }
    check(Tagged::Card { data: 1 });
    check(Adjacent::Card(1));
    check(Untagged::Card { data: 1 });
    check(Flat { id: 1, rest: Payment::Cash });
    check(Sku("SKU-1".to_owned()));
}

#[test]
fn u53_locked_samples_have_to_decode_and_to_be_encoded_as_before() {
    let locked = lock(&sampled([Tagged::Card { data: 1 }]));
    record(&locked, &sampled([Tagged::Card { data: true }]), Unsafe("can no longer be decoded"));
    record(&locked, &sampled([Tagged::Card { data: 1.0 }]), Unsafe("is now encoded as"));
    record(&locked, &unchecked::<Tagged<u8>, Tagged<u8>>(), Unsafe("is no longer checked"));
}

#[test]
fn u53_a_new_sample_is_judged_like_a_new_variant_and_is_kept() {
    let first = sampled([Payment::Cash]);
    let both = record(&lock(&first), &sampled([Payment::Card { data: 1 }]), Unsafe("no code that creates"));
    assert_eq!(record(&both, &first, Unchanged), both);
}

#[test]
fn u53_a_new_tag_is_noticed_without_its_sample() {
    types! { #[serde(tag = "kind", content = "data")] enum Larger { Card(u8), Cash } }
    let (old, new) = (|| Tagged::Card { data: 1 }, || Payment::Card { data: 1 });
    let added = Unsafe("Cash` of");
    assert_change(&sampled([old()]), &sampled([new()]), added);
    assert_change(&sampled([Adjacent::Card(1)]), &sampled([Larger::Card(1)]), added);
    assert_change(&sampled([Flat { id: 1, rest: old() }]), &sampled([Flat { id: 1, rest: new() }]), added);
}

#[test]
fn u53_a_new_variant_of_an_enum_within_a_sample_is_noticed() {
    types! {
        enum Old { Euro, Other(u8) }
        enum New { Euro, Other(u8), Yen }
    }
    for (old, new) in [(Old::Euro, New::Euro), (Old::Other(1), New::Other(1))] {
        let old = sampled([Tagged::Card { data: vec![old] }]);
        assert_change(&old, &sampled([Tagged::Card { data: vec![new] }]), Unsafe("`data.Yen`"));
    }
}

#[test]
fn u53_the_fields_beside_an_unchecked_type_are_checked() {
    types! {
        struct Base<T> { inner: T }
        struct Before<T> { note: Option<u8>, inner: T }
        struct After<T> { inner: T, note: Option<u8> }
    }
    fn check<T: Serde>(after: Verdict) {
        assert_change(&unchecked::<Base<T>, T>(), &unchecked::<Before<T>, T>(), Safe("was added"));
        assert_change(&unchecked::<Base<T>, T>(), &unchecked::<After<T>, T>(), after);
    }
    check::<Tagged<String>>(Safe("was added"));
    check::<Adjacent<bool>>(Safe("was added"));
    check::<Flat<Payment>>(Safe("was added"));
    check::<Untagged<u8>>(Unsafe("give that type a sample"));
}

#[test]
fn u53_a_traced_type_with_samples_may_be_renamed() {
    types! {
        struct Old(u8);
        struct New(u8);
    }
    assert_change(&sampled([Old(1)]), &sampled([New(1)]), Unchanged);
    assert_change(&sampled([Old(1)]), &value::<Old>(), Unsafe("Keep the samples"));
}

#[test]
fn u53_a_sample_that_cannot_be_decoded_is_an_error() {
    types! { struct Lossy { #[serde(skip_serializing)] id: u8 } }
    let error = compare(&sampled([Lossy { id: 1 }]), None).unwrap_err();
    assert!(matches!(error, SchemaError::InvalidSample { cause, .. } if cause.contains("missing field")));
}

/// `time::Date` refused the day 0, so all fields after a date silently counted as required.
#[test]
fn u53_a_validated_tuple_does_not_hide_the_later_fields() {
    types! {
        #[serde(try_from = "(u8, u8)")] struct Date<const FIRST: u8>(u8, u8);
        struct Order<T> { date: T, note: Option<u8> }
    }
    impl<const FIRST: u8> TryFrom<(u8, u8)> for Date<FIRST> {
        type Error = &'static str;

        fn try_from((month, day): (u8, u8)) -> Result<Self, Self::Error> {
            if day >= FIRST { Ok(Date(month, day)) } else { Err("no date") }
        }
    }
    assert!(lock(&value::<Order<Date<1>>>()).contains("option<u8> optional\n"));
    let mut program = value::<Order<Date<5>>>();
    assert!(compare(&program, None).unwrap_err().to_string().contains("Date<5>"));
    program.samples.push(Samples::of([Date::<5>(1, 5)]));
    assert!(lock(&program).contains("option<u8> optional\n"));
}

#[test]
fn u53_a_field_of_a_sample_has_to_keep_its_other_values() {
    let locked = lock(&sampled([Tagged::Card { data: Some(1_i64) }]));
    record(&locked, &sampled([Tagged::Card { data: 1_i64 }]), Unsafe("no longer keeps these values: null"));
    record(&locked, &sampled([Tagged::Card { data: Some(1_i32) }]), Unsafe("the range of `data`"));
}

#[test]
fn u53_a_type_with_samples_may_gain_an_optional_field() {
    types! {
        enum Currency { Euro, Yen }
        #[serde(tag = "kind")] enum Larger { Card { data: u8, currency: Option<Currency> } }
        #[serde(tag = "kind", deny_unknown_fields)] enum Closed { Card { data: u8 } }
    }
    let old = sampled([Tagged::Card { data: 1_u8 }]);
    for currency in [None, Some(Currency::Euro)] {
        let new = sampled([Larger::Card { data: 1, currency }]);
        let added = Safe("the field `currency` of Larger was added");
        record(&without_behavior(&lock(&old)), &new, added);
        let removed = record(&record(&lock(&old), &new, added), &old, Unsafe("is now encoded as"));
        record(&removed, &new, Unsafe("uses the name `currency` again"));
        assert_change(&sampled([Closed::Card { data: 1 }]), &new, Unsafe("is now encoded as"));
    }
}

#[test]
fn u53_an_untagged_variant_must_not_take_the_values_of_another() {
    types! {
        #[serde(untagged)] enum Old { Id(u8), Amount(i64) }
        #[serde(untagged)] enum New { Amount(i64), Id(u8) }
    }
    let old = sampled([Old::Id(1), Old::Amount(-1)]);
    assert_change(&old, &sampled([New::Id(1), New::Amount(-1)]), Unsafe("decoded as another variant"));
}

#[test]
fn u53_a_type_that_panics_for_a_tried_value_can_be_locked() {
    fn write<S: serde::Serializer>(number: &u8, serializer: S) -> Result<S::Ok, S::Error> {
        assert!(*number < 100);
        serializer.serialize_u8(*number)
    }
    types! { struct Small(#[serde(serialize_with = "write")] u8); }
    assert!(lock(&sampled([Tagged::Card { data: Small(1) }])).contains("range [0, 99]"));
}

#[test]
fn u53_a_numeric_string_needs_no_sample() {
    types! {
        #[serde(try_from = "String")] struct Numeric(String);
        struct Order { price: Numeric, note: Option<u8> }
    }
    impl TryFrom<String> for Numeric {
        type Error = &'static str;

        fn try_from(text: String) -> Result<Numeric, Self::Error> {
            if text.starts_with("001:") { Ok(Numeric(text)) } else { Err("no number") }
        }
    }
    let text = lock(&value::<(Numeric, Order)>());
    assert!(text.contains("price: \"string (numeric)\"") && text.contains("option<u8> optional\n"), "{text}");
    // Released programs had to declare such a type, and keep its shape.
    assert!(lock(&sampled([Numeric("001:5".into())])).contains("value: Numeric\n\nuntraced Numeric"));
    assert!(lock(&unchecked::<Order, Numeric>()).contains("option<u8>\n"));
}
