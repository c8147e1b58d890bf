//! Converts the pages of shards to those of a plain store. Pure.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use serde::{Deserialize, Serialize};

use super::{
    HOME,
    format::{Lane, MOVES, NOTES, OUTBOX, OutboxItem, RECEIPTS, RECORDS, SHARDED},
    slot_map::SlotMaps,
};
use crate::{
    format::{self, Blob, MESSAGES, SLOT_SPACES, SlotId},
    store::{Change, Entry, Revision, SnapshotPage, StoreError},
};

/// Where the slots and the posted messages were when the shards opened their snapshots. Continuous backups
/// store it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Moment {
    pub(super) maps: SlotMaps,
    /// The names of the sharded `Durable`s, each with its value and its revision.
    pub(super) sharded: BTreeMap<Blob, (Blob, u64)>,
    /// The ids in the receipts of each further shard.
    pub(super) arrived: BTreeMap<Arc<str>, BTreeSet<Blob>>,
    /// The revision of the messages in outboxes. No earlier erasure removes them.
    pub(super) latest: u64,
}

impl Moment {
    /// The names of the sharded `Durable`s. They come first, so that a restore can spread their slots.
    pub fn first_page(&self) -> Option<SnapshotPage> {
        let changes = Vec::from_iter(self.sharded.iter().map(|(name, (value, revision))| Change {
            key: name.to_vec(),
            value: Some(value.to_vec()),
            revision: Revision(*revision),
        }));
        (!changes.is_empty()).then(|| SnapshotPage { space: SHARDED.clone(), changes })
    }

    /// Converts a page of a shard to what a plain store would have of it.
    ///
    /// # Errors
    ///
    /// An item of an outbox is damaged.
    pub fn convert(&self, shard: &Arc<str>, page: SnapshotPage) -> Result<SnapshotPage, StoreError> {
        let SnapshotPage { mut space, mut changes } = page;
        if space == OUTBOX {
            return Ok(SnapshotPage {
                space: MESSAGES.clone(),
                changes: self.pending_messages(shard, changes)?,
            });
        }
        if let Some((slot, move_id)) = SlotId::of_stored_feed(&space) {
            let placement = self.maps.get(slot);
            changes.retain(|_| placement.shard == *shard && placement.move_id == move_id);
            space = slot.stored_feed(0);
        } else if SLOT_SPACES.contains(&&space) {
            let if_owned = |Change { key, value, revision }| {
                let placement =
                    Some(self.maps.of(SlotId::of(&space, &key))).filter(|own| own.shard == *shard)?;
                Some(change_of(placement.decode(Entry { key, value: value?, revision })))
            };
            changes = changes.into_iter().filter_map(if_owned).collect();
        } else if **shard != *HOME || [&RECORDS, &MOVES, &NOTES, &RECEIPTS].contains(&&space) {
            changes.clear();
        } else if space == SHARDED {
            changes.retain(|name| !self.sharded.contains_key(&name.key.clone().into()));
        }
        Ok(SnapshotPage { space, changes })
    }

    /// Returns the messages of the outbox items that are not in their target's receipts. Items for the home
    /// are skipped, because they were flushed. All other items contain only messages.
    fn pending_messages(&self, shard: &Arc<str>, items: Vec<Change>) -> Result<Vec<Change>, StoreError> {
        let mut messages = Vec::new();
        for Change { key, value, .. } in items {
            let (lane, id) = Lane::of_item(shard, &key)?;
            if self.arrived.get(&lane.target).is_some_and(|arrived| !arrived.contains(&id.to_vec().into())) {
                let writes = format::decode::<OutboxItem>(&value.unwrap_or_default())?.into_writes();
                messages.extend(writes.map(|write| Change {
                    key: write.key,
                    value: write.value,
                    revision: Revision(self.latest),
                }));
            }
        }
        Ok(messages)
    }
}

fn change_of(Entry { key, value, revision }: Entry) -> Change {
    Change { key, value: Some(value), revision }
}
