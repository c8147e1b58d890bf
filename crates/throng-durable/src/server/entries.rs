//! Computes the entries of a state (U35, U36). Pure.

use std::collections::BTreeMap;

use siphasher::sip::SipHasher13;
use throng_codec::{Canonical, ordered, stored};
use throng_runtime::__private::catch;

use super::{
    index::Storable,
    persist::{Persist, decode_state, encode_checked},
};
use crate::{
    format::{Blob, EntryId, IndexId, StoredState},
    process::DurableError,
};

const ENTRIES_MAX: usize = 64;
const ORDERED_BYTES_MAX: usize = 512;
const SUMMARY_BYTES_MAX: usize = 1 << 10;

/// The entries of one state in all declared indexes, with their summaries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Entries(pub(crate) BTreeMap<EntryId, Summary>);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Summary {
    pub(crate) bytes: Blob,
    /// It does not depend on the order of hash maps, which differs in each computation.
    pub(crate) hash: u64,
}

impl Entries {
    /// `state` has been decoded, so that it lacks the fields that serde skips, as it does in a repair.
    pub(crate) fn of<S: Persist>(state: &S::State) -> Result<Entries, DurableError> {
        let mut entries = Entries::default();
        if S::INDEXES.is_empty() || is_default::<S>(state) {
            return Ok(entries);
        }
        for index in S::INDEXES {
            catch(|| index.add_entries(state, &mut entries)).unwrap_or_else(|panic| {
                let name = index.declaration().id.name;
                Err(DurableError::unstorable(
                    "an index entry",
                    format_args!("the index {name:?} failed: {panic}"),
                ))
            })?;
        }
        Ok(entries)
    }

    pub(crate) fn of_stored<S: Persist>(stored: &StoredState) -> Result<Entries, String> {
        let entries = catch(|| Entries::of::<S>(&decode_state::<S>(Some(stored))?));
        entries.map_err(|panic| panic.to_string())?.map_err(|error| error.to_string())
    }

    pub(crate) fn add(
        &mut self,
        index: &IndexId,
        value: &impl Storable,
        summary: &impl Storable,
    ) -> Result<(), DurableError> {
        let value = encode_ordered("an index entry", &index.name, value)?;
        let bytes = encode_checked("an index entry", summary)?;
        let hash = SipHasher13::new().hash(encoded(&Canonical::sorted(summary)).as_deref().unwrap_or(&bytes));
        self.insert(index, &value, Summary { bytes, hash })
    }

    fn insert(&mut self, index: &IndexId, value: &[u8], summary: Summary) -> Result<(), DurableError> {
        DurableError::check_limit(
            "the size of an index entry's summary in bytes",
            summary.bytes.len(),
            SUMMARY_BYTES_MAX,
        )?;
        self.0.entry(EntryId([&index.of_entries().encode(), value].concat().into())).or_insert(summary);
        DurableError::check_limit("the number of the process's index entries", self.0.len(), ENTRIES_MAX)
    }

    pub(crate) fn bytes(&self) -> usize {
        self.0.iter().map(|(id, summary)| id.0.len() + summary.bytes.len()).sum()
    }
}

/// Encodes an indexed value or the key of an item. `name` is that of the index or the collection.
pub(crate) fn encode_ordered<T: Storable>(
    what: &'static str,
    name: &str,
    value: &T,
) -> Result<Vec<u8>, DurableError> {
    let mut bytes = Vec::new();
    let unstorable = |error| DurableError::unstorable(what, format_args!("in {name:?}, {error}"));
    ordered::encode(value, &mut bytes).map_err(unstorable)?;
    DurableError::check_limit(
        "the size of an indexed value or an item's key in bytes",
        bytes.len(),
        ORDERED_BYTES_MAX,
    )?;
    ordered::decode::<T>(&bytes).map_err(unstorable)?;
    Ok(bytes)
}

/// A default state may be stored or not, and its entries must not depend on that.
fn is_default<S: Persist>(state: &S::State) -> bool {
    let default = S::State::default();
    // Most states differ in size, which shows without sorting their hash maps.
    encoded(state).map(|bytes| bytes.len()) == encoded(&default).map(|bytes| bytes.len())
        && encoded(&Canonical::new(state)) == encoded(&Canonical::new(&default))
}

fn encoded(value: &impl serde::Serialize) -> Option<Vec<u8>> {
    let mut bytes = Vec::with_capacity(512);
    stored::encode_plain(value, &mut bytes).ok().map(|()| bytes)
}

/// Decodes an indexed value with its summary, or the key of an item with the item.
pub(crate) fn decode_pair<A: Storable, B: Storable>(sorted: &[u8], value: &[u8]) -> Result<(A, B), String> {
    let pair = catch(|| Ok((ordered::decode(sorted)?, stored::decode(value)?)));
    pair.map_err(|panic| panic.to_string())?.map_err(|error: throng_codec::Error| error.to_string())
}
