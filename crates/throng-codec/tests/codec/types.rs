//! Types with unusual encodings.

use std::{fmt, net::SocketAddr};

use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{Error, Visitor},
};
use serde_json::value::RawValue;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Marker;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Newtype<T>(pub(crate) T);

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum Upstream {
    Address(SocketAddr),
    Name(String),
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum Either<L, R> {
    Left(L),
    Right(R),
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type")]
pub(crate) enum Internal<T> {
    Empty,
    Full { item: T },
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", content = "content")]
pub(crate) enum Adjacent<T> {
    Empty,
    Full(T),
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Flattened<T> {
    pub(crate) number: u8,
    #[serde(flatten)]
    pub(crate) rest: T,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Field<T> {
    pub(crate) item: T,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Raw(Box<RawValue>);

impl Raw {
    pub(crate) fn new(json: &str) -> Raw {
        Raw(RawValue::from_string(json.to_owned()).unwrap())
    }
}

impl PartialEq for Raw {
    fn eq(&self, other: &Raw) -> bool {
        self.0.get() == other.0.get()
    }
}

#[derive(Debug, PartialEq)]
pub(crate) struct Bytes(pub(crate) Vec<u8>);

impl Serialize for Bytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for Bytes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Bytes, D::Error> {
        struct OnlyBytes;
        impl Visitor<'_> for OnlyBytes {
            type Value = Bytes;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("bytes")
            }

            fn visit_bytes<E>(self, bytes: &[u8]) -> Result<Bytes, E> {
                Ok(Bytes(bytes.to_vec()))
            }
        }
        deserializer.deserialize_bytes(OnlyBytes)
    }
}

/// Like a UUID, it is either text or 16 bytes.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Id(pub(crate) u128);

impl Serialize for Id {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return serializer.collect_str(&format_args!("{:032x}", self.0));
        }
        serializer.serialize_bytes(&self.0.to_be_bytes())
    }
}

impl<'de> Deserialize<'de> for Id {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Id, D::Error> {
        if deserializer.is_human_readable() {
            return u128::from_str_radix(&String::deserialize(deserializer)?, 16)
                .map(Id)
                .map_err(D::Error::custom);
        }
        let bytes =
            Bytes::deserialize(deserializer)?.0.try_into().map_err(|_| D::Error::custom("not 16 bytes"))?;
        Ok(Id(u128::from_be_bytes(bytes)))
    }
}
