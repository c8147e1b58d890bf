//! A key at one time, in a layer of the temporary file.

use std::{cmp::Ordering, iter, sync::Arc};

use serde_json::Value;
use throng_durable::{
    __private::{KeyRecord, to_json},
    Entry,
};

use crate::{BackupsError, scratch::Scratch};

/// A key, with its values on two sides.
pub(super) type Joined = (Vec<u8>, Option<Vec<u8>>, Option<Vec<u8>>);

#[derive(Clone)]
pub(super) struct Version {
    pub(super) scratch: Scratch,
    pub(super) layer: Arc<str>,
    pub(super) record: KeyRecord,
}

impl Version {
    pub(super) fn exists(&self) -> bool {
        self.record.state().is_some()
    }

    pub(super) fn json(&self) -> Value {
        self.record.state().and_then(|(_, bytes)| to_json(bytes)).unwrap_or_default()
    }

    /// Whether the two have the same state and items.
    pub(super) fn equals(&self, other: &Version) -> Result<bool, BackupsError> {
        Ok(self.record.state() == other.record.state()
            && self.differing_items(other).next().transpose()?.is_none())
    }

    /// The items that differ, each with its value here and in `other`.
    pub(super) fn differing_items(
        &self,
        other: &Version,
    ) -> impl Iterator<Item = Result<Joined, BackupsError>> + Send + use<> {
        join(self.items(), other.items()).filter(|item| !matches!(item, Ok((_, own, other)) if own == other))
    }

    fn items(&self) -> impl Iterator<Item = Result<Entry, BackupsError>> + Send + use<> {
        let items =
            self.record.items().map(|(space, prefix)| self.scratch.entries(&self.layer, space, &prefix));
        items.into_iter().flatten()
    }
}

/// The full outer join of two sorted lists.
pub(super) fn join<I>(left: I, right: I) -> impl Iterator<Item = Result<Joined, BackupsError>>
where
    I: Iterator<Item = Result<Entry, BackupsError>>,
{
    let mut left = left.peekable();
    let mut right = right.peekable();
    iter::from_fn(move || {
        let order = match (left.peek(), right.peek()) {
            (Some(Ok(left)), Some(Ok(right))) => left.key.cmp(&right.key),
            (None, _) | (_, Some(Err(_))) => Ordering::Greater,
            _ => Ordering::Less,
        };
        Some(match order {
            Ordering::Less => left.next()?.map(|entry| (entry.key, Some(entry.value), None)),
            Ordering::Greater => right.next()?.map(|entry| (entry.key, None, Some(entry.value))),
            Ordering::Equal => {
                let other = right.next()?.ok().map(|entry| entry.value);
                left.next()?.map(|entry| (entry.key, Some(entry.value), other))
            }
        })
    })
}
