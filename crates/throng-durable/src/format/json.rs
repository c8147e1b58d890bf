//! Decodes a stored value of any type as JSON. Pure.

use std::{collections::BTreeSet, fmt, iter, time::SystemTime};

use serde::{
    Deserialize, Deserializer,
    de::{DeserializeSeed, Error, IgnoredAny, MapAccess, SeqAccess, Visitor},
};
use serde_json::{Number, Value, json};
use throng_codec::{
    ordered::{self, Part},
    stored,
};

/// serde_json reads 128 levels. A map as a list of pairs takes two, and tools need a few of their own.
const DEPTH_MAX: usize = 60;

pub(crate) struct Json(pub(crate) Value);

/// Reads a value at this depth.
#[derive(Clone, Copy)]
struct Depth(usize);

/// Decodes a value of any type.
pub fn decode(bytes: &[u8]) -> Option<Value> {
    stored::decode::<Json>(bytes).ok().map(|json| json.0)
}

/// Shows an indexed value or the key of an item: its only part, or the list of its parts.
pub(crate) fn of_parts(mut bytes: &[u8]) -> Value {
    let wide = |digits: String| json!({ "$integer": digits });
    let parts = iter::from_fn(|| Part::read(&mut bytes)).map(|part| match part {
        Part::None => Value::Null,
        Part::Bool(value) => value.into(),
        Part::Negative(number) => {
            Number::from_i128(number).map_or_else(|| wide(number.to_string()), Value::from)
        }
        Part::Unsigned(number) => {
            Number::from_u128(number).map_or_else(|| wide(number.to_string()), Value::from)
        }
        Part::String(text) => text.into(),
        Part::Time(time) => {
            json!({ "secs_since_epoch": time.as_secs(), "nanos_since_epoch": time.subsec_nanos() })
        }
    });
    <[Value; 1]>::try_from(Vec::from_iter(parts)).map_or_else(Value::from, |[part]| part)
}

/// The inverse of [`of_parts`].
pub(crate) fn to_parts(value: &Value) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    let digits = value["$integer"].as_str().unwrap_or_default();
    let encoded = match value {
        Value::Array(parts) => {
            return Ok(parts.iter().map(to_parts).collect::<Result<Vec<_>, _>>()?.concat());
        }
        Value::Null => ordered::encode(&None::<bool>, &mut bytes),
        _ if let Ok(number) = digits.parse::<u128>() => ordered::encode(&number, &mut bytes),
        _ if let Ok(number) = digits.parse::<i128>() => ordered::encode(&number, &mut bytes),
        _ if let Ok(time) = SystemTime::deserialize(value) => ordered::encode(&time, &mut bytes),
        _ => ordered::encode(value, &mut bytes),
    };
    encoded.map(|()| bytes).map_err(|error| error.to_string())
}

/// Two lower-case digits for each byte.
pub fn hexadecimal(bytes: &[u8]) -> String {
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 0xf]);
    digits.filter_map(|digit| char::from_digit(digit.into(), 16)).collect()
}

impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Json, D::Error> {
        Depth(0).deserialize(deserializer).map(Json)
    }
}

impl<'de> DeserializeSeed<'de> for Depth {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        if self.0 > DEPTH_MAX {
            return IgnoredAny::deserialize(deserializer).map(|_| "…".into());
        }
        deserializer.deserialize_any(Depth(self.0 + 1))
    }
}

impl<'de> Visitor<'de> for Depth {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    fn visit_unit<E: Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<Value, E> {
        Ok(number.into())
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<Value, E> {
        Ok(number.into())
    }

    /// Goes through its text, because widening would show 0.1 as 0.10000000149011612.
    fn visit_f32<E: Error>(self, number: f32) -> Result<Value, E> {
        self.visit_f64(number.to_string().parse().unwrap_or(number.into()))
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<Value, E> {
        Ok(Number::from_f64(number).map_or_else(|| number.to_string().into(), Value::Number))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Value, E> {
        Ok(text.into())
    }

    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Value, E> {
        Ok(json!({ "$bytes": hexadecimal(bytes) }))
    }

    /// Only the extended form has this: for a `Some` around a value that is `null` too.
    fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        Ok(Value::from_iter([("Some", self.deserialize(deserializer)?)]))
    }

    /// An extension type of MessagePack: its tag and its bytes.
    fn visit_newtype_struct<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        self.deserialize(deserializer)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        iter::from_fn(|| items.next_element_seed(self).transpose()).collect()
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Value, A::Error> {
        iter::from_fn(|| entries.next_entry_seed(self, self).transpose()).collect::<Result<_, _>>().map(map)
    }
}

/// An object if each key has a text of its own, and otherwise a list of pairs.
fn map(entries: Vec<(Value, Value)>) -> Value {
    let text = |(key, _): &(Value, Value)| match key {
        Value::String(text) => Some(text.clone()),
        Value::Number(_) | Value::Bool(_) => Some(key.to_string()),
        _ => None,
    };
    let texts = Vec::from_iter(entries.iter().map_while(text));
    if BTreeSet::from_iter(&texts).len() == entries.len() {
        texts.into_iter().zip(entries).map(|(text, (_, value))| (text, value)).collect()
    } else {
        entries.into_iter().map(|(key, value)| Value::Array(vec![key, value])).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, net::IpAddr};

    use serde::{Serialize, de::DeserializeOwned};

    use super::*;
    use crate::format::Blob;

    fn shown<T: Serialize + DeserializeOwned>(value: T) -> Value {
        let mut bytes = Vec::new();
        stored::encode(&value, &mut bytes).unwrap();
        decode(&bytes).unwrap()
    }

    #[test]
    fn what_json_lacks_is_shown() {
        #[derive(Serialize, Deserialize)]
        enum Order {
            Paid { cents: i32, from: IpAddr },
        }
        let paid = Order::Paid { cents: -5, from: [127, 0, 0, 1].into() };
        assert_eq!(shown(paid), json!({"Paid": {"cents": -5, "from": "127.0.0.1"}}));
        assert_eq!(shown(BTreeMap::from([(7, true)])), json!({"7": true}));
        assert_eq!(shown(BTreeMap::from([((1, 2), 'a')])), json!([[[1, 2], "a"]]));
        assert_eq!(shown(Blob::from(vec![0, 0xfe])), json!({"$bytes": "00fe"}));
        assert_eq!(shown([None, Some(None), Some(Some(1))]), json!([null, {"Some": null}, 1]));
        assert_eq!(shown((0.1_f32, f64::NAN, f32::NEG_INFINITY)), json!([0.1, "NaN", "-inf"]));
        // The keys 1 and "1", and an extension type.
        assert_eq!(decode(&[0x82, 1, 2, 0xa1, b'1', 3]), Some(json!([[1, 2], ["1", 3]])));
        assert_eq!(decode(&[0xd4, 5, 9]), Some(json!([5, {"$bytes": "09"}])));
    }

    #[test]
    fn malformed_bytes_have_no_json() {
        assert!(
            [&[][..], &[0xc1], &[0xdd, 0xff, 0xff, 0xff, 0xff]].iter().all(|bytes| decode(bytes).is_none())
        );
    }

    #[test]
    fn a_deep_value_is_cut_so_that_tools_can_parse_it() {
        // Maps with the key `nil`, each of which takes two levels of JSON.
        let deep = [[0x81, 0xc0].repeat(120), vec![1]].concat();
        let reply = json!({"reply": {"state": {"contents": decode(&deep).unwrap()}}}).to_string();
        assert!(reply.contains('…') && serde_json::from_str::<Value>(&reply).is_ok());
    }
}
