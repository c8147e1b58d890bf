//! Slot maps: where the slots of each `Durable` are, and how their revisions are counted there.
//!
//! Each shard counts its own revisions, but running processes and erasures rely on those that they have read.
//! So a move keeps them: a moved value is stored with its revision, and later writes get an offset.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, LazyLock},
};

use serde::{Deserialize, Serialize};

use super::{HOME, SLOTS};
use crate::{
    format::SlotId,
    store::{Entry, Revision, Space},
};

/// The first byte of a moved value. Its revision follows. No value of a process begins with this byte.
const MOVED: u8 = 0xff;

pub(super) static AT_HOME: LazyLock<Placement> =
    LazyLock::new(|| Placement { shard: HOME.into(), since: 0, offset: 0, move_id: 0 });

pub(super) type Slots = BTreeSet<u16>;

/// The shard that owns a slot, and how that shard's revisions convert to the revisions that users see.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Placement {
    pub(super) shard: Arc<str>,
    /// The revision of the handover. It grows with each move, so it tells the later of two placements.
    pub(super) since: u64,
    /// What is added to the shard's revisions, so that later writes are above `since`.
    pub(super) offset: u64,
    /// The move that has brought the slot here, or zero.
    pub(super) move_id: u64,
}

/// For each `Durable`, the first slot of each run of slots with one placement. Other slots are at the home.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct SlotMaps(BTreeMap<String, Vec<(u16, Placement)>>);

impl Placement {
    /// Converts an entry of the shard to the entry that the store's users see.
    pub(super) fn decode(&self, Entry { key, value, revision }: Entry) -> Entry {
        let moved = if self.move_id > 0 { value.strip_prefix(&[MOVED]) } else { None };
        match moved.and_then(<[u8]>::split_first_chunk) {
            Some((kept, value)) => {
                Entry { key, value: value.to_vec(), revision: Revision(u64::from_be_bytes(*kept)) }
            }
            None => Entry { key, value, revision: Revision(revision.0 + self.offset) },
        }
    }

    /// Converts an entry of the shard to the value that the target of a move stores.
    pub(super) fn value_to_move(&self, entry: Entry) -> Vec<u8> {
        let Entry { value, revision, .. } = self.decode(entry);
        [&[MOVED][..], &revision.0.to_be_bytes(), &value].concat()
    }

    /// The shard's own revision of a write. It is `None` if the write was made on another shard.
    pub(super) fn stored_revision(&self, revision: Revision) -> Option<Revision> {
        (self.move_id == 0 || revision.0 > self.since)
            .then(|| Revision(revision.0.saturating_sub(self.offset)))
    }
}

impl SlotMaps {
    pub(super) fn place(&mut self, durable: &str, slots: &Slots, placement: &Placement) {
        self.update(durable, |slot, _| slots.contains(&slot).then_some(placement));
    }

    /// Takes the later placements of `other`, if `is_accepted` agrees.
    pub(super) fn merge(&mut self, other: &SlotMaps, is_accepted: impl Fn(&Placement) -> bool) {
        for (durable, runs) in &other.0 {
            if self.0.get(durable) == Some(runs) {
                continue;
            }
            self.update(durable, |slot, own| {
                Some(find(runs, slot)).filter(|other| other.since > own.since && is_accepted(other))
            });
        }
    }

    pub(super) fn get(&self, SlotId { durable, slot }: SlotId<'_>) -> &Placement {
        find(self.runs(durable), slot)
    }

    /// Entries without a slot are at the home.
    pub(super) fn of(&self, slot: Option<SlotId<'_>>) -> &Placement {
        slot.map_or(&AT_HOME, |slot| self.get(slot))
    }

    pub(super) fn slots_of(&self, durable: &str, shard: &str) -> Slots {
        let runs = self.runs(durable);
        (0..SLOTS).filter(|slot| *find(runs, *slot).shard == *shard).collect()
    }

    /// The home, and the shards with slots of one `Durable`, or of any.
    pub(super) fn shards(&self, durable: Option<&str>) -> BTreeSet<Arc<str>> {
        let maps = self.0.iter().filter(|(name, _)| durable.is_none_or(|durable| durable == *name));
        let shards = maps.flat_map(|(_, runs)| runs).map(|(_, placement)| &placement.shard);
        shards.chain([&AT_HOME.shard]).cloned().collect()
    }

    pub(super) fn has_slots_off_home(&self, durable: &str) -> bool {
        self.0
            .get(durable)
            .is_some_and(|runs| runs.iter().any(|(_, placement)| placement.shard != AT_HOME.shard))
    }

    /// The map of one `Durable`.
    pub(super) fn only(&self, durable: &str) -> SlotMaps {
        SlotMaps([(durable.to_owned(), self.runs(durable).to_vec())].into())
    }

    /// The placement of a key. Its slot is computed only if some slots have moved.
    pub(super) fn of_key(&self, space: &Space, key: &[u8]) -> &Placement {
        self.of(if self.0.is_empty() { None } else { SlotId::of(space, key) })
    }

    pub(super) fn offset_max(&self) -> u64 {
        self.0.values().flatten().map(|(_, placement)| placement.offset).max().unwrap_or(0)
    }

    /// Whether `other` has a later placement on this shard, for any slot.
    pub(super) fn lacks_slots(&self, shard: &str, other: &SlotMaps) -> bool {
        other.0.iter().any(|(durable, other_runs)| {
            let own_runs = self.runs(durable);
            // Two handovers can have equal placements, which form one run. So the maps can begin to differ
            // wherever either of them begins a run.
            other_runs.iter().chain(own_runs).any(|(slot, _)| {
                let placement = find(other_runs, *slot);
                *placement.shard == *shard && find(own_runs, *slot).since < placement.since
            })
        })
    }

    /// Whether any slot has this placement.
    pub(super) fn contains(&self, placement: &Placement) -> bool {
        self.0.values().flatten().any(|(_, own)| own == placement)
    }

    fn runs(&self, durable: &str) -> &[(u16, Placement)] {
        self.0.get(durable).map_or(&[], Vec::as_slice)
    }

    fn update<'a>(&mut self, durable: &str, replacement: impl Fn(u16, &Placement) -> Option<&'a Placement>) {
        let before = self.runs(durable);
        let mut runs = Vec::<(u16, Placement)>::new();
        for slot in 0..SLOTS {
            let own = find(before, slot);
            let placement = replacement(slot, own).unwrap_or(own);
            if runs.last().is_none_or(|(_, last)| last != placement) {
                runs.push((slot, placement.clone()));
            }
        }
        self.0.insert(durable.to_owned(), runs);
    }
}

fn find(runs: &[(u16, Placement)], slot: u16) -> &Placement {
    let earlier = &runs[..runs.partition_point(|(first, _)| *first <= slot)];
    earlier.last().map_or(&AT_HOME, |(_, placement)| placement)
}
