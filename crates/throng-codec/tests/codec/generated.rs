//! Properties over random compositions of serde's representations.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    net::{IpAddr, Ipv6Addr, SocketAddr, SocketAddrV6},
};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use throng_test_support::Rng;

use crate::{USES, released, types::*};

const ROUNDS: usize = 5_000;

/// Each variant is a type, or a way to build one from others.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Any {
    Unit,
    Scalars(bool, i64, u64, f32, f64, char),
    Text(String),
    Bytes(Bytes),
    Wide(i128, u128),
    Raw(Raw),
    Ip(IpAddr),
    Id(Id),
    Upstream(Upstream),
    Json(Option<Value>),
    Options(Option<Option<Option<u8>>>),
    OptionalUnit(Option<Newtype<()>>),
    Marker(Option<Marker>),
    UntaggedMarker(Either<u8, Marker>),
    Set(HashSet<IpAddr>),
    Option(Option<Option<Box<Any>>>),
    List(Vec<Any>),
    NumberKeys(HashMap<i16, Any>),
    TupleKeys(BTreeMap<(u8, Option<()>), Any>),
    Struct { first: Box<Any>, second: Box<Newtype<Any>> },
    Untagged(Box<Either<u8, Any>>),
    Internal(Box<Internal<Any>>),
    Adjacent(Box<Adjacent<Any>>),
    Flattened(Box<Flattened<Field<Any>>>),
    FlattenedMap(Flattened<BTreeMap<String, Any>>),
}

struct Generator {
    rng: Rng,
    /// Whether the value has a part that serde cannot decode in any format.
    is_impossible: bool,
}

impl Generator {
    /// Serde buffers the contents of untagged, internally tagged and flattened types.
    fn any(&mut self, depth: usize, is_buffered: bool) -> Any {
        if depth == 0 || self.rng.chance(25) {
            return self.leaf(is_buffered);
        }
        let (kind, count) = (self.rng.below(11_u8), self.rng.below(3_u8));
        let mut inner = |buffers: bool| self.any(depth - 1, is_buffered || buffers);
        match kind {
            0 => Any::Option(Some(Some(inner(false).into()))),
            1 => Any::List((0..count).map(|_| inner(false)).collect()),
            2 => Any::NumberKeys((0..count).map(|key| (i16::from(key) - 1, inner(false))).collect()),
            3 => Any::TupleKeys(
                (0..count).map(|key| ((key, (key == 1).then_some(())), inner(false))).collect(),
            ),
            4 => Any::Struct { first: inner(false).into(), second: Newtype(inner(false)).into() },
            5 => Any::Untagged(Either::Right(inner(true)).into()),
            6 => Any::Internal(Internal::Full { item: inner(true) }.into()),
            7 => Any::Adjacent(Adjacent::Full(inner(false)).into()),
            8 => Any::Flattened(Flattened { number: 1, rest: Field { item: inner(true) } }.into()),
            9 => {
                let rest = (0..count).map(|key| (key.to_string(), inner(true))).collect();
                Any::FlattenedMap(Flattened { number: 2, rest })
            }
            _ if count == 0 => Any::Internal(Internal::Empty.into()),
            _ => Any::Adjacent(Adjacent::Empty.into()),
        }
    }

    fn leaf(&mut self, is_buffered: bool) -> Any {
        let rng = &mut self.rng;
        let number = rng.below(u64::MAX) >> rng.below(64_u32);
        let (wide, length) =
            (u128::from(number) << rng.below(65_u32), rng.one_of([0, 1, 16, 31, 32, 255, 256]));
        let ip = rng.one_of([IpAddr::from((number as u32).to_be_bytes()), Ipv6Addr::from(wide).into()]);
        let leaf = match rng.below(16_u8) {
            0 => Any::Unit,
            1 => Any::Scalars(rng.chance(50), !number.cast_signed(), number, 0.1, number as f64, 'é'),
            2 => Any::Text("x".repeat(length)),
            3 => Any::Bytes(Bytes(rng.bytes(length))),
            4 => Any::Wide(!wide.cast_signed(), wide),
            5 => Any::Raw(Raw::new(rng.one_of(["null", "{\"a\": [1.0,  2]}"]))),
            6 => Any::Ip(ip),
            7 => Any::Id(Id(wide)),
            8 => Any::Upstream(Upstream::Address(SocketAddr::new(ip, 80))),
            9 => Any::Upstream(Upstream::Address(SocketAddrV6::new(wide.into(), 80, 0, 3).into())),
            10 => Any::Json(Some(if rng.chance(50) {
                Value::Null
            } else {
                json!({ "a": [number, null, -1.5] })
            })),
            11 => Any::Options(rng.one_of([None, Some(None), Some(Some(None)), Some(Some(Some(0xc1)))])),
            12 => Any::OptionalUnit(rng.chance(50).then_some(Newtype(()))),
            13 => Any::Marker(rng.chance(50).then_some(Marker)),
            14 => Any::UntaggedMarker(Either::Right(Marker)),
            _ => Any::Set((0..20).map(|last| IpAddr::from([10, 0, 0, last])).collect()),
        };
        self.is_impossible |= is_buffered && matches!(leaf, Any::Wide(..) | Any::Raw(_));
        leaf
    }
}

/// Returns values, each with whether it is impossible to decode.
fn values(test: &str) -> impl Iterator<Item = (Any, bool)> {
    let mut generator = Generator { rng: Rng::new(test), is_impossible: false };
    (0..ROUNDS).map(move |_| (generator.any(4, false), std::mem::take(&mut generator.is_impossible)))
}

#[test]
fn k7_each_value_arrives_equal_or_its_sender_gets_an_error() {
    for (value, is_impossible) in values("k7_each_value_arrives_equal") {
        for usage in USES {
            match usage.encode(&value) {
                Ok(bytes) => assert_eq!(usage.decode::<Any>(&bytes).unwrap(), value, "{usage:?}"),
                Err(error) => assert!(is_impossible, "{usage:?} refuses {value:?}: {error}"),
            }
        }
    }
}

#[test]
fn a_value_that_worked_in_a_release_keeps_its_bytes_and_the_release_reads_every_other_as_before() {
    let (mut kept, mut extended) = (0, 0);
    for (value, _) in values("a_value_that_worked_in_a_release") {
        for usage in USES {
            let (old, new) = (released::encode(usage, &value), usage.encode(&value).ok());
            let old_result = released::decode::<Any>(usage, &old);
            assert!(
                old_result.is_none() || usage.decode::<Any>(&old).ok() == old_result,
                "{usage:?} {value:?}"
            );
            if old_result.as_ref() == Some(&value) {
                assert_eq!(new, Some(old), "{usage:?} {value:?}");
                kept += 1;
            } else if let Some(new) = new {
                assert_eq!(released::decode::<Any>(usage, &new), old_result, "{usage:?} {value:?}");
                extended += 1;
            }
        }
    }
    assert!(kept > ROUNDS / 5 && extended > ROUNDS / 5, "{kept} kept, {extended} extended");
}

#[test]
fn k7_damaged_bytes_are_decoded_without_a_panic_and_as_a_release_decodes_them() {
    let mut rng = Rng::new("k7_damaged_bytes");
    for (value, _) in values("k7_damaged_bytes") {
        let usage = rng.one_of(USES);
        let Ok(mut bytes) = usage.encode(&value) else { continue };
        let (plain, beginning) = (released::encode(usage, &value), &bytes[..rng.below(bytes.len())]);
        assert!(beginning == plain || usage.decode::<Any>(beginning).is_err());
        let index = rng.below(bytes.len());
        bytes[index] = rng.byte();
        let new = usage.decode::<Any>(&bytes);
        // A release ignores an extended form, which begins with this byte.
        if let Some(old) = released::decode::<Value>(usage, &bytes)
            && !bytes.contains(&0xc1)
        {
            assert_eq!(usage.decode::<Value>(&bytes).unwrap(), old, "{bytes:x?} {new:?}");
        }
    }
}
