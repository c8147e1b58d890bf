//! The encoding of the releases that used `rmp-serde` directly.

use rmp_serde::{Deserializer, Serializer};
use serde::{Serialize, de::DeserializeOwned};

use crate::Use;

pub(crate) fn encode(usage: Use, value: &impl Serialize) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut serializer = Serializer::new(&mut bytes).with_struct_map();
    match usage {
        Use::Message => value.serialize(&mut serializer).unwrap(),
        Use::Stored => value.serialize(&mut serializer.with_human_readable()).unwrap(),
    }
    bytes
}

pub(crate) fn decode<T: DeserializeOwned>(usage: Use, bytes: &[u8]) -> Option<T> {
    let mut deserializer = Deserializer::from_read_ref(bytes);
    deserializer.set_max_depth(128);
    match usage {
        Use::Message => T::deserialize(&mut deserializer).ok(),
        Use::Stored => T::deserialize(&mut deserializer.with_human_readable()).ok(),
    }
}
