//! Single values: their bytes, and the reasons to refuse them.

use std::{
    collections::BTreeMap,
    fmt::Debug,
    net::{IpAddr, SocketAddr},
};

use serde::{Deserialize, Deserializer, Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

use crate::{USES, Use, released, types::*};

#[track_caller]
fn assert_arrives<T: Serialize + DeserializeOwned + PartialEq + Debug + Send>(value: T) {
    for usage in USES {
        assert_eq!(usage.decode::<T>(&usage.encode(&value).unwrap()).unwrap(), value);
    }
}

#[track_caller]
fn assert_refused<T: Serialize + DeserializeOwned>(value: T, reason: &str) {
    for usage in USES {
        let error = usage.encode(&value).unwrap_err().to_string();
        assert!(error.contains(reason), "{usage:?}: {error}");
    }
}

#[track_caller]
fn assert_keeps_its_bytes<T: Serialize + DeserializeOwned>(value: &T) {
    for usage in USES {
        assert_eq!(usage.encode(value).unwrap(), released::encode(usage, value));
    }
}

fn address() -> SocketAddr {
    "10.0.0.1:80".parse().unwrap()
}

#[test]
fn k7_types_with_two_forms_arrive_inside_tagged_and_flattened_types() {
    assert_arrives(Upstream::Address(address()));
    assert_arrives(Internal::Full { item: (address().ip(), Id(7)) });
    assert_arrives(Flattened { number: 1, rest: Field { item: Id(7) } });
    assert_arrives(Either::<IpAddr, Value>::Left(address().ip()));
    assert_arrives("[fe80::1%3]:80".parse::<SocketAddr>().unwrap());
    assert_arrives(Raw::new("{\"a\":  1.0}"));
}

#[test]
fn k7_some_arrives_as_some() {
    assert_arrives(Some(Value::Null));
    assert_arrives(Some(()));
    assert_arrives(Some(None::<u8>));
    assert_arrives(vec![None, Some(None), Some(Some(None::<Marker>)), Some(Some(Some(Marker)))]);
}

#[test]
fn k7_a_value_that_cannot_arrive_equal_is_refused() {
    assert_refused(Internal::Full { item: 1_u128 }, "u128 is not supported");
    assert_refused(Internal::Full { item: Raw::new("1") }, "`RawValue`");
    assert_refused(Either::<String, IpAddr>::Right(address().ip()), "another value");
    assert_refused(Either::<String, Bytes>::Right(Bytes(b"text".into())), "another value");
    assert_refused(Either::<Bytes, u128>::Right(u128::MAX), "another value");
    assert_refused(json!({ "$serde_json::private::RawValue": "1" }), "another value");
    assert_refused(
        Flattened { number: 1, rest: BTreeMap::from([("number".to_owned(), 2)]) },
        "duplicate field",
    );
}

#[test]
fn the_extended_form_of_version_1_is_stable() {
    type Parts = (Option<Option<u8>>, Upstream, Marker, Field<Option<i32>>);
    let value = (Some(None), Upstream::Address(address()), Marker, Field { item: Some(7) });
    let extended = b"\xc1\x01\x94\xc1\xc0\xab10.0.0.1:80\xc0\x81\xa4item\x07";
    for usage in USES {
        assert!(usage.encode::<Parts>(&value).unwrap().ends_with(extended));
        assert_eq!(usage.decode::<Parts>(extended).unwrap(), value);
        assert_eq!(usage.encode(&Some(None::<u8>)).unwrap(), b"\xc0\xc1\x01\xc1\xc0");
        assert_eq!(usage.decode::<Option<Option<u8>>>(b"\xc0\xc1\x01\xc1\xc0").unwrap(), Some(None));
        assert!(usage.decode::<()>(b"\xc1\x02\xc0").unwrap_err().to_string().contains("version 2"));
    }
}

#[test]
fn the_plain_forms_are_stable() {
    let value = Field { item: (address().ip(), Marker) };
    assert_eq!(Use::Message.encode(&value).unwrap(), b"\x81\xa4item\x92\x81\xa2V4\x94\x0a\0\0\x01\x90");
    assert_eq!(Use::Stored.encode(&value).unwrap(), b"\x81\xa4item\x92\xa810.0.0.1\x90");
}

#[test]
fn types_that_decode_in_their_own_way_keep_their_bytes() {
    #[derive(Serialize, Deserialize)]
    struct Patch {
        #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
        note: Option<Option<u8>>,
        #[serde(skip_deserializing)]
        id: Id,
    }
    fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Option<u8>>, D::Error> {
        Option::deserialize(deserializer).map(Some)
    }
    assert_keeps_its_bytes(&Patch { note: Some(None), id: Id(0) });
    assert_keeps_its_bytes(&Patch { note: Some(Some(1)), id: Id(7) });
}

#[test]
fn extension_types_and_long_maps_without_a_count_keep_their_bytes() {
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    #[serde(rename = "_ExtStruct")]
    struct Extension((i8, Bytes));
    for (tag, length) in [(-1, 4), (5, 3), (0, 300)] {
        assert_keeps_its_bytes(&Extension((tag, Bytes(vec![0xff; length]))));
        assert_arrives(Extension((tag, Bytes(vec![0xff; length]))));
    }
    for count in [14, 15, 70_000] {
        let rest: BTreeMap<_, _> = (0..count).map(|key| (key.to_string(), key)).collect();
        assert_keeps_its_bytes(&Flattened { number: 1, rest });
    }
}

#[test]
fn k7_a_type_without_a_size_arrives() {
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    #[serde(untagged)]
    enum Only {
        Marker(Marker),
    }
    assert_arrives(Only::Marker(Marker));
    assert_keeps_its_bytes(&Marker);
}
