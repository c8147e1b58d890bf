//! Computes the entries of a state (U35, U36).

use std::collections::BTreeMap;

use siphasher::sip::SipHasher13;
use throng_codec::{Canonical, ordered, stored};
use throng_runtime::__private::{catch, warn_limited};

use super::{
    index::Storable,
    persist::{Persist, decode_state, encode_checked},
};
use crate::{
    format::{Blob, EntryId, IndexId, StoredState},
    process::DurableError,
    schema::warn_of_path,
};

/// A commit that replaces all entries of a state has to fit a transaction.
const ENTRIES_BYTES_MAX: usize = 512 << 10;
/// What an entry takes beside its value, its summary and its key.
const ENTRY_OVERHEAD_BYTES: usize = 48;
const ORDERED_BYTES_MAX: usize = 512;
const SUMMARY_BYTES_MAX: usize = 1 << 10;

/// The entries of one state in all declared indexes, with their summaries.
#[derive(Clone, Debug, Default)]
pub struct Entries {
    pub(crate) by_id: BTreeMap<EntryId, Summary>,
    /// The indexes whose entries cannot be computed, by name. Their stored entries stay.
    pub(crate) failures: Failures,
}

pub(crate) type Failures = BTreeMap<String, DurableError>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Summary {
    pub(crate) bytes: Blob,
    /// It does not depend on the order of hash maps, which differs in each computation.
    pub(crate) hash: u64,
}

impl Entries {
    /// `state` has been decoded, so that it lacks the fields that serde skips, as it does in a repair.
    pub(crate) fn of<S: Persist>(key: &str, state: &S::State) -> Entries {
        let mut entries = Entries::default();
        if S::INDEXES.is_empty() || is_default::<S>(state) {
            return entries;
        }
        for index in S::INDEXES {
            entries.add_index(key, index.name(), &|own| index.add_entries(key, state, own));
        }
        entries
    }

    pub(crate) fn of_stored<S: Persist>(key: &str, stored: &StoredState) -> Result<Entries, String> {
        let entries = catch(|| decode_state::<S>(Some(stored)).map(|state| Entries::of::<S>(key, &state)));
        entries.map_err(|panic| panic.to_string())?.map_err(|error| error.to_string())
    }

    /// Adds all entries of one index, or its failure.
    fn add_index(
        &mut self,
        key: &str,
        name: &str,
        compute: &dyn Fn(&mut Entries) -> Result<(), DurableError>,
    ) {
        let mut own = Entries::default();
        let computed = catch(|| compute(&mut own)).unwrap_or_else(|panic| {
            Err(DurableError::unstorable(
                "an index entry",
                format_args!("the index {name:?} failed: {panic}"),
            ))
        });
        let bytes = self.bytes(key) + own.bytes(key);
        let what = "the size of the process's index entries in bytes";
        match computed.and_then(|()| DurableError::check_limit(what, bytes, ENTRIES_BYTES_MAX)) {
            Ok(()) => self.by_id.extend(own.by_id),
            Err(error) => drop(self.failures.insert(name.to_owned(), error)),
        }
    }

    pub(crate) fn add<V: Storable>(
        &mut self,
        index: &IndexId,
        value: &V,
        summary: &impl Storable,
    ) -> Result<(), DurableError> {
        let value = encode_ordered("an index entry", &index.name, value)?;
        // The start has seen only the parts for which the type has an example.
        if index.is_unique
            && let Some(part) = ordered::audit::ambiguous_part::<V>(&value)
        {
            warn_limited(&index.name, "a unique index has refused a value", &part);
            return Err(DurableError::unstorable(
                "an index entry",
                format_args!("in {:?}, {part}", index.name),
            ));
        }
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
        self.by_id.entry(EntryId([&index.of_entries().encode(), value].concat().into())).or_insert(summary);
        Ok(())
    }

    pub(crate) fn bytes(&self, key: &str) -> usize {
        self.by_id
            .iter()
            .map(|(id, summary)| id.0.len() + summary.bytes.len() + key.len() + ENTRY_OVERHEAD_BYTES)
            .sum()
    }

    /// The entries as a process's list has them.
    pub(crate) fn hashes(&self) -> BTreeMap<EntryId, u64> {
        self.by_id.iter().map(|(id, summary)| (id.clone(), summary.hash)).collect()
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
    if ordered::audit::has_far_date::<T>(&bytes) {
        warn_limited(
            name,
            "a date after the year 9999 sorts before all others",
            &"use 9999-12-31, or an integer",
        );
    }
    if ordered::audit::has_unusual_path::<T>(&bytes) {
        warn_of_path(name);
    }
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
