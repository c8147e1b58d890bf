//! The encoding whose bytes sort as its values do (U36).

use std::{
    collections::BTreeMap,
    fmt::Debug,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use throng_codec::ordered;
use throng_test_support::Rng;

const ROUNDS: usize = 2_000;

/// Its variants are in the order of their names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum Stage {
    Offer,
    Offered,
    Paid,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Name(String);

fn encode(value: impl Serialize) -> Vec<u8> {
    let mut bytes = Vec::new();
    ordered::encode(&value, &mut bytes).unwrap();
    bytes
}

/// Half of them are next to a power of two, where the length of the encoding changes.
fn unsigned(rng: &mut Rng) -> u128 {
    let bits =
        if rng.chance(50) { u128::MAX } else { u128::from_be_bytes(rng.bytes(16).try_into().unwrap()) };
    (bits >> rng.below(128_u32)).wrapping_add(rng.below(3_u128))
}

fn signed(rng: &mut Rng) -> i128 {
    let number = unsigned(rng).cast_signed();
    rng.one_of([number, number.wrapping_neg()])
}

fn text(rng: &mut Rng) -> String {
    (0..rng.below(4)).map(|_| rng.one_of(['\0', '\u{1}', '@', 'a', 'ÿ', char::MAX])).collect()
}

fn time(rng: &mut Rng) -> SystemTime {
    UNIX_EPOCH + Duration::new(rng.one_of([0, 255, 256, 1 << 40]), rng.below(1_000_000_000))
}

/// Equal order of all neighbours implies equal order of all pairs.
fn check_order<T: Debug + Ord + Serialize + DeserializeOwned>(rng: &mut Rng, generate: fn(&mut Rng) -> T) {
    let mut values = Vec::from_iter((0..ROUNDS).map(|_| generate(rng)));
    values.sort();
    values.dedup();
    for value in &values {
        assert_eq!(&ordered::decode::<T>(&encode(value)).unwrap(), value);
    }
    for pair in values.windows(2) {
        let lower = encode(&pair[0]);
        let higher = encode(&pair[1]);
        // No key after the lower value can change the order.
        assert!(lower < higher && !higher.starts_with(&lower), "{pair:?}");
    }
}

#[test]
fn u36_random_values_sort_as_their_bytes_and_are_decoded_again() {
    let rng = &mut Rng::new("u36_random_values_sort_as_their_bytes_and_are_decoded_again");
    check_order(rng, unsigned);
    check_order(rng, signed);
    check_order(rng, time);
    check_order(rng, |rng| (rng.byte().cast_signed(), signed(rng) as i64));
    check_order(rng, |rng| (text(rng), Name(text(rng))));
    check_order(rng, |rng| (rng.chance(80).then(|| (rng.chance(50), text(rng))), signed(rng)));
    check_order(rng, |rng| {
        let stage = rng.one_of([Stage::Offer, Stage::Offered, Stage::Paid]);
        ((stage, rng.chance(50).then(|| signed(rng))), rng.chance(50).then(|| time(rng)))
    });
}

#[test]
fn u36_the_bytes_of_version_1_are_fixed() {
    assert_eq!(encode((None::<u8>, false, Some(true), ())), b"\x02\x03\x04");
    assert_eq!(encode((0, 1, 255, 256)), b"\x20\x21\x01\x21\xff\x22\x01\x00");
    assert_eq!(encode((-1, -255, -256)), b"\x1f\xfe\x1f\x00\x1e\xfe\xff");
    assert_eq!(encode(u128::MAX), [&[0x30_u8][..], &[0xff; 16]].concat());
    assert_eq!(encode(i128::MIN), [&[0x10_u8, 0x7f][..], &[0xff; 15]].concat());
    assert_eq!(encode(("", Name("é\0".into()))), b"\x40\x00\x01\x40\xc3\xa9\x00\xff\x00\x01");
    assert_eq!(encode(Stage::Paid), b"\x40Paid\x00\x01");
    assert_eq!(encode(UNIX_EPOCH + Duration::new(258, 300)), b"\x50\0\0\0\0\0\0\x01\x02\0\0\x01\x2c");
}

#[test]
fn u36_another_position_of_a_variant_or_a_wider_integer_changes_no_bytes() {
    #[derive(Serialize)]
    enum Earlier {
        Paid,
    }
    assert_eq!(encode((Earlier::Paid, 7_u8)), encode((Stage::Paid, 7_i128)));
}

#[test]
fn u36_values_without_an_order_are_refused() {
    let bytes = &mut Vec::new();
    for (encoded, what) in [
        (ordered::encode(&vec![1], bytes), "a list"),
        (ordered::encode(&BTreeMap::from([(1, 1)]), bytes), "a map"),
        (ordered::encode(&Ok::<u8, u8>(1), bytes), "a variant with data"),
        (ordered::encode(&(1..2), bytes), "the struct Range"),
        (ordered::encode(&Some(None::<u8>), bytes), "begins with `None`"),
    ] {
        let error = encoded.unwrap_err().to_string();
        assert!(error.contains(&format!("{what} cannot be sorted")), "{error}");
    }
}

#[test]
fn u36_cut_bytes_are_an_error_and_changed_bytes_cause_no_panic() {
    type Value = (i128, String, SystemTime);
    let rng = &mut Rng::new("u36_cut_bytes_are_an_error_and_changed_bytes_cause_no_panic");
    for _ in 0..ROUNDS {
        let mut bytes = encode((signed(rng), text(rng), time(rng)));
        let place = rng.below(bytes.len());
        assert!(ordered::decode::<Value>(&bytes[..place]).is_err());
        bytes[place] = rng.byte();
        let _ = ordered::decode::<Value>(&bytes);
    }
}

#[test]
fn u37_a_string_has_a_prefix_exactly_if_its_bytes_have_that_of_the_prefix() {
    let rng = &mut Rng::new("u37_a_string_has_a_prefix_exactly_if_its_bytes_have_that_of_the_prefix");
    for _ in 0..ROUNDS {
        let whole = text(rng);
        let prefix = text(rng);
        let mut bytes = Vec::new();
        ordered::encode_string_prefix(&prefix, &mut bytes);
        assert_eq!(encode(&whole).starts_with(&bytes), whole.starts_with(&prefix), "{whole:?}, {prefix:?}");
    }
}
