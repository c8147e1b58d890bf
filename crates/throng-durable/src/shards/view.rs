//! A node's view: the last record that it has read of each shard, and the slot maps that follow from them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use tokio::time::Instant;

use super::{
    HOME,
    format::{Member, RECORD_KEY, RECORDS, ShardRecord},
    slot_map::SlotMaps,
};
use crate::{
    format,
    store::{Revision, StoreError, Transaction},
};

#[derive(Clone, Default)]
pub(super) struct View {
    pub(super) records: BTreeMap<Arc<str>, Arc<KnownRecord>>,
    /// The latest placement of each slot in any record.
    pub(super) maps: SlotMaps,
    /// The shards whose records lack slots that were handed over to them.
    behind: BTreeSet<Arc<str>>,
}

pub(super) struct KnownRecord {
    pub(super) shard: Arc<str>,
    pub(super) record: ShardRecord,
    pub(super) revision: Option<Revision>,
    /// When this node first read this revision.
    pub(super) seen: Instant,
}

/// Why an attempt with one view has no result.
pub(super) enum Obstacle {
    /// The record of this shard has changed, or has to change first.
    Record(Arc<str>),
    Error(StoreError),
}

impl View {
    /// Returns a copy of this view with a newer record of one shard.
    pub(super) fn with(&self, known: Arc<KnownRecord>) -> View {
        let View { mut records, mut maps, .. } = self.clone();
        maps.merge(&known.record.maps, |_| true);
        if *known.shard == *HOME {
            records.retain(|name, _| known.record.members.contains_key(name));
        }
        records.insert(known.shard.clone(), known);
        let behind = records.iter().filter(|(name, known)| known.record.maps.lacks_slots(name, &maps));
        View { behind: behind.map(|(name, _)| name.clone()).collect(), records, maps }
    }

    /// The record of a shard, if it agrees with the maps on the slots that the shard owns.
    pub(super) fn record(&self, shard: &str) -> Result<&Arc<KnownRecord>, Obstacle> {
        match self.records.get(shard) {
            Some(known) if !self.behind.contains(shard) => Ok(known),
            _ => Err(Obstacle::Record(shard.into())),
        }
    }

    pub(super) fn member(&self, shard: &str) -> Option<&Member> {
        self.records.get(HOME)?.record.members.get(shard)
    }

    pub(super) fn has_members(&self) -> bool {
        self.records.get(HOME).is_some_and(|home| !home.record.members.is_empty())
    }

    /// The home, and then its members.
    pub(super) fn names(&self) -> Vec<Arc<str>> {
        let members = self.records.get(HOME).into_iter().flat_map(|home| home.record.members.keys());
        [HOME.into()].into_iter().chain(members.cloned()).collect()
    }

    /// Whether this view has another record of the shard.
    pub(super) fn has_replaced(&self, known: &KnownRecord) -> bool {
        self.records.get(&known.shard).is_none_or(|own| own.revision != known.revision)
    }
}

impl KnownRecord {
    /// Makes a transaction depend on this record.
    pub(super) fn fence(&self, transaction: Transaction) -> Transaction {
        transaction.require(&RECORDS, RECORD_KEY, self.revision)
    }

    /// Returns a transaction that replaces this record, and conflicts if the stored record has changed.
    pub(super) fn replacement(&self, record: &ShardRecord) -> Transaction {
        assert!(record.last_move >= self.record.last_move, "a shard never returns to an earlier move");
        self.fence(Transaction::new()).put(&RECORDS, RECORD_KEY, format::encode(record))
    }

    pub(super) fn obstacle(&self) -> Obstacle {
        Obstacle::Record(self.shard.clone())
    }
}

impl From<StoreError> for Obstacle {
    fn from(error: StoreError) -> Obstacle {
        Obstacle::Error(error)
    }
}
