//! An encoded value without its type.

mod path;

use std::fmt;

use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{MapAccess, SeqAccess, Visitor},
};
use throng_codec::{Canonical, stored};

pub(crate) use self::path::{Path, dotted};

/// What MessagePack has. A struct is a map, and a variant is its name or a map of its name to its data.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Value {
    Null,
    Bool(bool),
    /// It fits `u64` or `i64`.
    Integer(i128),
    /// The bits of an `f64`.
    Float(u64),
    String(String),
    Bytes(Vec<u8>),
    List(Vec<Value>),
    Map(Vec<(Value, Value)>),
}

impl Value {
    /// Equal values give the same result, whatever the order of their hash maps and hash sets is.
    pub(crate) fn of(value: &impl Serialize) -> Result<Value, String> {
        Value::encoded(&Canonical::new(value))
    }

    pub(crate) fn encoded(value: &impl Serialize) -> Result<Value, String> {
        let mut bytes = Vec::new();
        let encoded = stored::encode_plain(value, &mut bytes);
        Value::decode(encoded.map(|()| bytes))
    }

    fn decode(bytes: Result<Vec<u8>, throng_codec::Error>) -> Result<Value, String> {
        bytes.and_then(|bytes| stored::decode(&bytes)).map_err(|error| error.to_string())
    }

    pub(crate) fn float(number: f64) -> Value {
        Value::Float(if number.is_nan() { f64::NAN } else { number }.to_bits())
    }

    pub(crate) fn items(&self) -> &[Value] {
        if let Value::List(items) = self { items } else { &[] }
    }

    pub(crate) fn entries(&self) -> &[(Value, Value)] {
        if let Value::Map(entries) = self { entries } else { &[] }
    }

    pub(crate) fn as_str(&self) -> Option<&str> {
        if let Value::String(text) = self { Some(text) } else { None }
    }

    pub(crate) fn as_integer(&self) -> Option<i128> {
        if let Value::Integer(number) = self { Some(*number) } else { None }
    }

    pub(crate) fn field(&self, name: &str) -> Option<&Value> {
        self.entries().iter().find(|(key, _)| key.as_str() == Some(name)).map(|(_, value)| value)
    }

    pub(crate) fn variant_name(&self) -> Option<&str> {
        match self.entries() {
            [(name, _)] => name.as_str(),
            _ => self.as_str(),
        }
    }

    /// Appends the value, and all values within it.
    pub(crate) fn collect_parts(&self, parts: &mut Vec<Value>) {
        parts.push(self.clone());
        let entries = self.entries().iter().flat_map(|(key, value)| [key, value]);
        for part in self.items().iter().chain(entries) {
            part.collect_parts(parts);
        }
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Value {
        Value::String(text.to_owned())
    }
}

impl Serialize for Value {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Value::Null => serializer.serialize_unit(),
            Value::Bool(value) => serializer.serialize_bool(*value),
            Value::Integer(number @ 0..) => serializer.serialize_u64(*number as u64),
            Value::Integer(number) => serializer.serialize_i64(*number as i64),
            Value::Float(bits) => serializer.serialize_f64(f64::from_bits(*bits)),
            Value::String(text) => serializer.serialize_str(text),
            Value::Bytes(bytes) => serializer.serialize_bytes(bytes),
            Value::List(items) => serializer.collect_seq(items),
            Value::Map(entries) => serializer.collect_map(entries.iter().map(|(key, value)| (key, value))),
        }
    }
}

impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_any(ValueVisitor)
    }
}

struct ValueVisitor;

impl<'de> Visitor<'de> for ValueVisitor {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(Value::Bool(value))
    }

    fn visit_i64<E>(self, number: i64) -> Result<Value, E> {
        Ok(Value::Integer(number.into()))
    }

    fn visit_u64<E>(self, number: u64) -> Result<Value, E> {
        Ok(Value::Integer(number.into()))
    }

    fn visit_f64<E>(self, number: f64) -> Result<Value, E> {
        Ok(Value::float(number))
    }

    fn visit_str<E>(self, text: &str) -> Result<Value, E> {
        Ok(text.into())
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<Value, E> {
        Ok(Value::Bytes(bytes.to_vec()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = access.next_element()? {
            items.push(item);
        }
        Ok(Value::List(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let mut entries = Vec::new();
        while let Some(entry) = access.next_entry()? {
            entries.push(entry);
        }
        entries.sort();
        Ok(Value::Map(entries))
    }
}
