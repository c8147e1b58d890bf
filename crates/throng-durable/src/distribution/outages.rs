//! Decides which outages have lasted long enough for a host to give up keys (U19, Z8). Pure.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use tokio::time::Instant;

use super::{wire::Announcement, wire_error::WireStoreError};
use crate::{process::ShardOutages, store::StoreError};

/// A host gives up keys when their store has had an outage for this long.
const OUTAGE_MAX: Duration = Duration::from_secs(2);

/// What a host cannot reach.
pub(super) struct Outages {
    /// It stops all keys.
    pub(super) total: Option<WireStoreError>,
    pub(super) shards: BTreeMap<Arc<str>, WireStoreError>,
}

/// When the current outages began.
#[derive(Default)]
pub(super) struct OutageTimes {
    total: Option<Instant>,
    shards: BTreeMap<Arc<str>, Instant>,
}

impl Outages {
    pub(super) fn new(total: Option<StoreError>, shards: ShardOutages) -> Outages {
        let shards = shards.into_iter().map(|(shard, error)| (shard, WireStoreError(error))).collect();
        Outages { total: total.map(WireStoreError), shards }
    }

    pub(super) fn are_in(&self, own: &Announcement) -> bool {
        self.total == own.outage && self.shards == own.shard_outages
    }

    /// Whether they stop keys that the announcement does not.
    pub(super) fn exceed(&self, own: &Announcement) -> bool {
        (self.total.is_some() && own.outage.is_none())
            || self.shards.keys().any(|shard| !own.shard_outages.contains_key(shard))
    }
}

impl OutageTimes {
    /// Keeps the outages that are a reason to take no keys. A host that starts in an outage has announced it,
    /// and waits for its end.
    pub(super) fn lasting(&mut self, mut current: Outages, own: &Announcement, now: Instant) -> Outages {
        let has_lasted = |since: Instant| now >= since + OUTAGE_MAX;
        self.total = current.total.as_ref().map(|_| self.total.unwrap_or(now));
        if own.outage.is_none() && !self.total.is_some_and(has_lasted) {
            current.total = None;
        }
        self.shards.retain(|shard, _| current.shards.contains_key(shard));
        current.shards.retain(|shard, _| {
            let since = *self.shards.entry(shard.clone()).or_insert(now);
            has_lasted(since) || own.shard_outages.contains_key(shard)
        });
        current
    }
}
