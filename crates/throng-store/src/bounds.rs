//! What the keys and values of a table have to implement.

use std::hash::Hash;

use serde::{Serialize, de::DeserializeOwned};

/// The key of a table: every type with these traits.
pub trait TableKey: Eq + Hash + TableValue {}

impl<K: Eq + Hash + TableValue> TableKey for K {}

/// The value of a table: every type with these traits. Its encoded size counts against the table's limit.
pub trait TableValue: Clone + Send + Sync + Serialize + DeserializeOwned + 'static {}

impl<V: Clone + Send + Sync + Serialize + DeserializeOwned + 'static> TableValue for V {}
