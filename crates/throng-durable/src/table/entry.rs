//! The keys, values and changes of shared tables.

use std::hash::Hash;

use serde::{Serialize, de::DeserializeOwned};

/// The key of a shared table: every type with these traits. It has at most 1 KiB, and its encoding must never
/// change.
pub trait SharedKey: Eq + Hash + SharedValue {}

impl<K: Eq + Hash + SharedValue> SharedKey for K {}

/// The value of a shared table: every type with these traits. Encoded, it has at most 1 MiB.
pub trait SharedValue: Clone + Send + Sync + Serialize + DeserializeOwned + 'static {}

impl<V: Clone + Send + Sync + Serialize + DeserializeOwned + 'static> SharedValue for V {}

/// A write to a shared table.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TableChange<K, V> {
    /// Increases with each change. [`SharedTable::changes`](crate::SharedTable::changes) continues after it.
    pub position: u64,
    /// The key that was written.
    pub key: K,
    /// Its new value; `None` if it was removed.
    pub value: Option<V>,
}
