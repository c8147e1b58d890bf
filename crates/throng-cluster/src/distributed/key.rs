//! `Key`: identifies a distributed process.

use std::{fmt, sync::Arc};

use serde::{Deserialize, Serialize, de::DeserializeOwned};

/// The maximum size of a key. It is small, because every node stores every key.
const KEY_BYTES_MAX: usize = 1_024;

/// The key of a process, as JSON.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct Key(pub(super) Arc<str>);

impl Key {
    /// The error says why the value is no key.
    pub(super) fn encode(key: &(impl Serialize + ?Sized)) -> Result<Key, String> {
        match serde_json::to_string(key) {
            Ok(json) if json.len() > KEY_BYTES_MAX => {
                Err(format!("its key has {} bytes as JSON, and the limit is {KEY_BYTES_MAX}", json.len()))
            }
            Ok(json) => Ok(Key(json.into())),
            Err(error) => Err(format!("its key cannot be encoded as JSON: {error}")),
        }
    }

    pub(super) fn decode<K: DeserializeOwned>(&self) -> Result<K, String> {
        serde_json::from_str(&self.0).map_err(|error| format!("its key has another type: {error}"))
    }

    /// The JSON, without the quotes of a string.
    pub(super) fn text(&self) -> &str {
        self.0.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(&self.0)
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text())
    }
}
