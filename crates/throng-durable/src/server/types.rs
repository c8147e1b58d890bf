//! Describes the types of a durable server for the [schema](crate::Schema).

use serde::{Serialize, de::DeserializeOwned};
use throng_codec::key;
#[cfg(feature = "schema")]
use throng_schema::{ItemKind, Part, Role, Versions};

use super::{
    entries::Entries,
    message::AcceptedMessages,
    persist::{Persist, decode_state, encode_state},
};
use crate::{format::StoredState, schema::ProcessTypes};

pub(crate) fn of_server<S: Persist, K: Serialize + DeserializeOwned>() -> ProcessTypes {
    let messages = AcceptedMessages::<S>::of_server().types;
    ProcessTypes {
        to_key: to_key::<K>,
        state: |version, bytes| {
            let state = StoredState { version, bytes: bytes.to_vec().into() };
            let state = decode_state::<S>(Some(&state)).map_err(|error| error.to_string())?;
            // The process has to be able to save it again, and a migration may have made it too large.
            encode_state::<S>(&state, bytes).map(drop).map_err(|error| error.to_string())
        },
        version: S::VERSION,
        entries: |key, state| {
            let entries = Entries::of_stored::<S>(key, state)?;
            entries
                .failures
                .values()
                .next()
                .map_or_else(|| Ok(entries.hashes()), |error| Err(error.to_string()))
        },
        event: None,
        indexes: S::INDEXES.iter().map(|index| index.declaration()).collect(),
        collections: S::COLLECTIONS.iter().map(|collection| collection.declaration()).collect(),
        messages: messages.decoders,
        #[cfg(feature = "schema")]
        traced: crate::schema::TracedTypes {
            kind: ItemKind::Durable,
            parts: [vec![Part::of::<K>(Role::Key, "")], messages.parts].concat(),
            versions: Some(Versions {
                role: Role::State,
                traced: S::traced_state(),
                current: S::VERSION,
                max: S::VERSION_MAX,
                convert: |version| S::migrate(version, super::Stored(&[])).is_ok(),
            }),
        },
    }
}

/// Converts JSON to the canonical JSON of a key.
pub(crate) fn to_key<K: Serialize + DeserializeOwned>(json: &str) -> Result<String, String> {
    key::encode(&key::decode::<K>(json)?)
}
