//! Encodes keys and values as MessagePack with field names, as tables on disk do.

use rmp_serde::{Deserializer, Serializer};
use serde::{Serialize, de::DeserializeOwned};
use throng_runtime::__private::catch;

use super::{SharedKey, SharedValue, error::SharedTableError};

/// The version of the schema and the encoding.
pub(super) const VERSION: i32 = 1;
/// An index of PostgreSQL takes 2,700 bytes for the table's name and the key.
const KEY_BYTES_MAX: usize = 1 << 10;
const VALUE_BYTES_MAX: usize = 1 << 20;
/// Deeper values could overflow the stack.
const DEPTH_MAX: usize = 128;

/// A change as it is stored. A removal has no value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct EncodedChange {
    pub(super) key: Vec<u8>,
    pub(super) value: Option<Vec<u8>>,
}

impl EncodedChange {
    pub(super) fn new<K: SharedKey, V: SharedValue>(
        key: &K,
        value: Option<&V>,
    ) -> Result<Self, SharedTableError> {
        let value = value.map(|value| encode("value", value, VALUE_BYTES_MAX)).transpose()?;
        Ok(Self { key: encode("key", key, KEY_BYTES_MAX)?, value })
    }

    /// The error says which part does not fit the types.
    pub(super) fn decode<K: SharedKey, V: SharedValue>(&self) -> Result<(K, Option<V>), String> {
        let decode_both = || {
            let key: K = decode("key", &self.key)?;
            // Otherwise one key could have two rows.
            if encode("key", &key, KEY_BYTES_MAX).as_ref() != Ok(&self.key) {
                return Err("its key: the type encodes it differently".to_owned());
            }
            Ok((key, self.value.as_deref().map(|value| decode("value", value)).transpose()?))
        };
        catch(decode_both).unwrap_or_else(|panic| Err(panic.to_string()))
    }

    pub(super) fn bytes(&self) -> usize {
        self.key.len() + self.value.as_ref().map_or(0, Vec::len)
    }
}

fn encode(part: &str, value: &impl Serialize, bytes_max: usize) -> Result<Vec<u8>, SharedTableError> {
    let mut bytes = Vec::new();
    let encoded = value.serialize(&mut Serializer::new(&mut bytes).with_struct_map().with_human_readable());
    match (encoded, bytes.len()) {
        (Ok(()), size) if size <= bytes_max => Ok(bytes),
        (Ok(()), size) => Err(SharedTableError::Encode(format!(
            "its {part} has {size} bytes, and the limit is {bytes_max}"
        ))),
        (Err(error), _) => Err(SharedTableError::Encode(format!("its {part}: {error}"))),
    }
}

fn decode<T: DeserializeOwned>(part: &str, bytes: &[u8]) -> Result<T, String> {
    let mut deserializer = Deserializer::from_read_ref(bytes).with_human_readable();
    deserializer.set_max_depth(DEPTH_MAX);
    T::deserialize(&mut deserializer).map_err(|error| format!("its {part}: {error}"))
}
