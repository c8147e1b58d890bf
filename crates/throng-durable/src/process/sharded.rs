//! The shards of the keys of a `Durable`, and their outages (Z8).

use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering::Acquire},
};

use super::namespace::Namespace;
use crate::{format::Layout, shards::HOME, store::StoreError, table::SharedTableError};

/// Why this node cannot reach some shards, by their names.
pub(crate) type ShardOutages = BTreeMap<Arc<str>, StoreError>;

impl Namespace {
    /// Whether its keys may be on other shards than the home.
    pub(crate) fn is_spread(&self) -> bool {
        self.store.has_moved_slots(&self.name)
    }

    /// The shard of a key, as this node last saw it. It is missing unless the `Durable` is spread.
    pub(crate) fn shard_of(&self, key: &str) -> Option<Arc<str>> {
        if !self.is_spread() {
            return None;
        }
        Some(self.store.sharding().ok()?.shard_of(&self.name, key))
    }

    /// The outage that stops all keys on this node.
    pub(crate) fn total_outage(&self) -> Option<StoreError> {
        let outage = self.store.outage()?;
        if self.is_prepared.load(Acquire) && self.is_spread() {
            return None;
        }
        // The error of a sharded store names the home.
        let mut named = self.store.sharding().into_iter().flat_map(|sharding| sharding.outages());
        Some(named.find(|(shard, _)| **shard == *HOME).map_or(outage, |(_, error)| error))
    }

    /// The outages that stop only the keys of their shards.
    pub(crate) fn shard_outages(&self) -> ShardOutages {
        if !self.is_spread() {
            return ShardOutages::new();
        }
        self.store.sharding().into_iter().flat_map(|sharding| sharding.outages()).collect()
    }

    /// The outage that stops a key on this node.
    pub(crate) fn outage_of(&self, key: &str) -> Option<StoreError> {
        self.total_outage().or_else(|| self.shard_outages().remove(&self.shard_of(key)?))
    }

    /// Whether the disk of a key's shard is nearly full.
    pub(crate) fn has_shortage(&self, key: &str) -> bool {
        let shard = self.shard_of(key).and_then(|name| self.store.sharding().ok()?.shard(&name));
        shard.as_ref().unwrap_or(&self.store).shortage().is_some()
    }

    pub(crate) fn check_may_use_tables(&self) -> Result<(), SharedTableError> {
        if self.settings.read().is_sharded || self.is_spread() {
            return Err(SharedTableError::Invalid(
                "a sharded Durable cannot write to shared tables or run their transactions; post to a \
                 process that is not sharded",
            ));
        }
        Ok(())
    }
}

impl Layout {
    /// The layout that this program asks for.
    pub(crate) fn of(namespace: &Namespace) -> Layout {
        if namespace.settings.read().is_sharded { Layout::Slots } else { Layout::OneFeed }
    }
}
