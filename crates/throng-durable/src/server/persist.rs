//! The state of a durable process: its encoding and its versions.

use std::{cmp::Ordering, error::Error, fmt};

use serde::{Serialize, de::DeserializeOwned};
use throng_codec::stored;
use throng_runtime::__private::catch;

use super::{collection::AnyCollection, index::AnyIndex, message::DurableServer};
use crate::{
    format::{Blob, StoredState, references::Relations},
    process::DurableError,
};

const STATE_BYTES_MAX: usize = 1 << 20;

/// The error of a [migration](Persist::migrate).
pub type MigrateError = Box<dyn Error + Send + Sync>;

/// Says which part of a server is saved. The example is at [`Durable`](crate::Durable).
#[diagnostic::on_unimplemented(
    message = "`{Self}` does not implement `Persist`, which defines the state to save",
    note = "write `impl Persist for {Self}`, with `type State` and `fn state`"
)]
pub trait Persist: DurableServer {
    /// The saved part of the server. A new key has its default.
    ///
    /// It is stored with its field names, so a new field with `#[serde(default)]` needs no migration.
    type State: Default + Serialize + DeserializeOwned + Send + 'static;

    /// The version with which the state is saved. Raise it when stored states no longer fit the type, one
    /// deploy after [`VERSION_MAX`](Persist::VERSION_MAX). The guide is `docs/data/change-a-type.md`.
    const VERSION: u32 = 1;

    /// The highest version that [`migrate`](Persist::migrate) can convert. A program with a higher maximum
    /// than its version serves the states of the next program, during its deploy and after its rollback.
    const VERSION_MAX: u32 = Self::VERSION;

    /// The [indexes](crate::queries::Index) over its states: at most 16.
    const INDEXES: &'static [&'static dyn AnyIndex<Self>] = &[];

    /// The [collections](crate::queries::Collection) that each process has beside its state: at most 16.
    const COLLECTIONS: &'static [&'static dyn AnyCollection<Self>] = &[];

    /// The fields that the state no longer has, by their paths, such as `"address.fax"`. A path leaves out
    /// the positions in lists and the keys of maps.
    ///
    /// Their stored values go when a state is next saved. Under the new defaults other unknown fields stay,
    /// because a later release may have added them.
    const REMOVED: &'static [&'static str] = &[];

    /// Whether the server is its loaded state, as with `#[durable]`.
    #[doc(hidden)]
    const INIT_ONLY_LOADS: bool = false;

    /// Whether the server is that of a record. An `Err` then undoes its handler under all defaults.
    #[doc(hidden)]
    const IS_RECORD: bool = false;

    /// What it refers to, and whether others can refer to it.
    #[doc(hidden)]
    const RELATIONS: Relations = Relations::NONE;

    /// The type that the lock file has for the state.
    #[cfg(feature = "schema")]
    #[doc(hidden)]
    fn traced_state() -> throng_schema::TracedType {
        throng_schema::TracedType::with_default::<Self::State>()
    }

    /// The state to save. It is encoded after each handler, and committed if it has changed.
    fn state(&self) -> &Self::State;

    /// Converts a state of another version. By default it decodes the stored state as the current type.
    ///
    /// An older state is saved before the process replies, unless the migration is
    /// [lazy](crate::DurableOptions::lazy_migration). A newer state is saved only when a handler changes it.
    /// A state that is not saved is converted at each start, so the function has to be pure.
    ///
    /// # Errors
    ///
    /// The process does not start, and the stored state stays as it is.
    fn migrate(from: u32, stored: Stored<'_>) -> Result<Self::State, MigrateError> {
        let _ = from;
        stored.decode()
    }
}

/// An encoded state or event of another version, for [`Persist::migrate`] and
/// [`upcast`](crate::events::Aggregate::upcast).
#[derive(Clone, Copy)]
pub struct Stored<'a>(pub(crate) &'a [u8]);

impl Stored<'_> {
    /// Decodes the value as the type that it had.
    ///
    /// # Errors
    ///
    /// The value does not fit the type.
    pub fn decode<T: DeserializeOwned + Send>(self) -> Result<T, MigrateError> {
        #[cfg(feature = "schema")]
        throng_schema::note_decoding::<T>();
        Ok(stored::decode(self.0)?)
    }
}

impl fmt::Debug for Stored<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Stored").field("bytes", &self.0.len()).finish()
    }
}

/// Decodes or migrates a state (U18, U50).
pub(crate) fn decode_state<S: Persist>(state: Option<&StoredState>) -> Result<S::State, DurableError> {
    let Some(&StoredState { version, ref bytes }) = state else { return Ok(S::State::default()) };
    let text = |cause: MigrateError| cause.to_string().into();
    match version.cmp(&S::VERSION) {
        Ordering::Greater if version > S::VERSION_MAX => {
            Err(DurableError::NewerState { stored: version, known: S::VERSION_MAX })
        }
        Ordering::Less | Ordering::Greater => S::migrate(version, Stored(bytes))
            .map_err(|cause| DurableError::MigrationFailed { from: version, cause: text(cause) }),
        Ordering::Equal => Stored(bytes)
            .decode()
            .map_err(|cause| DurableError::UnreadableState { version, cause: text(cause) }),
    }
}

/// Encodes a stored state of any version in the current version.
pub(crate) fn migrated<S: Persist>(stored: &StoredState) -> Result<Vec<u8>, String> {
    let bytes = catch(|| encode("the state", &decode_state::<S>(Some(stored))?, stored.bytes.len()));
    bytes.map_err(|panic| panic.to_string())?.map_err(|error| error.to_string())
}

/// Encodes a state, and decodes it again. Returns `None` if it is the same as `before`.
pub(crate) fn encode_state<S: Persist>(
    state: &S::State,
    before: &[u8],
) -> Result<Option<(StoredState, S::State)>, DurableError> {
    let bytes = encode("the state", state, before.len())?;
    if bytes == before {
        return Ok(None);
    }
    check_state_size(&bytes)?;
    let decoded = check_decodes("the state", &bytes)?;
    Ok(Some((StoredState { version: S::VERSION, bytes: bytes.into() }, decoded)))
}

pub(crate) fn check_state_size(bytes: &[u8]) -> Result<(), DurableError> {
    DurableError::check_limit("the size of the state in bytes", bytes.len(), STATE_BYTES_MAX)
}

/// Encodes a value that will be stored.
pub(crate) fn encode_checked<T>(what: &'static str, value: &T) -> Result<Blob, DurableError>
where
    T: Serialize + DeserializeOwned + Send,
{
    let bytes = encode(what, value, 0)?;
    check_decodes::<T>(what, &bytes)?;
    Ok(bytes.into())
}

pub(crate) fn encode<T: Serialize + DeserializeOwned>(
    what: &'static str,
    value: &T,
    expected_bytes: usize,
) -> Result<Vec<u8>, DurableError> {
    let mut bytes = Vec::with_capacity(expected_bytes + 64);
    stored::encode(value, &mut bytes).map_err(|error| DurableError::unstorable(what, error))?;
    Ok(bytes)
}

/// serde can write what it cannot read, and such a value would be acknowledged and lost.
fn check_decodes<T: DeserializeOwned + Send>(what: &'static str, bytes: &[u8]) -> Result<T, DurableError> {
    let error =
        |error| DurableError::unstorable(what, format_args!("it cannot be decoded after encoding: {error}"));
    stored::decode(bytes).map_err(error)
}
