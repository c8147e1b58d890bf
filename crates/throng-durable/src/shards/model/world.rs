//! The state of the model, and the commits of processes (`route.rs`, `records.rs`).

use std::{array, iter};

use super::{
    mover::{Move, Mover},
    protocol::{Mistake, Protocol},
    relay::Relay,
    shard::{Entries, MESSAGES, Map, Record, SHARDS, SLOTS, Set, Shard, contains},
};
use crate::shards::transitions::WriteRule;

pub(super) const MOVES_MAX: usize = 3;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct World {
    pub(super) shards: [Shard; SHARDS],
    /// The moves that have been planned. Each is a plan of its own.
    pub(super) moves: [Option<Move>; MOVES_MAX],
    pub(super) moves_ended: usize,
    /// The number of shards that have sent their last item to the retiring shard.
    pub(super) drained: usize,
    /// The shard that is no longer available to any node.
    pub(super) retired: Option<usize>,
    pub(super) movers: [Option<Mover>; 2],
    pub(super) relays: [Option<Relay>; 2],
    /// The record that the stale node has last read.
    pub(super) cached: Option<KnownRecord>,
    /// The latest placements after each handover. A node may know any of them, and no later ones.
    handovers: [Option<Map>; MOVES_MAX * SLOTS],
    pub(super) truth: Truth,
}

/// What has happened. No mover or relay reads it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Truth {
    /// What a plain store would have.
    pub(super) entries: Entries,
    pub(super) posted: Set,
    pub(super) arrived: Set,
    pub(super) has_doubled: bool,
    pub(super) has_misread: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct KnownRecord {
    pub(super) shard: usize,
    pub(super) record: Record,
    /// Whether a commit that requires its revision would succeed.
    pub(super) is_current: bool,
}

/// A step that returns `None` cannot be made now, and its changes are discarded.
impl World {
    pub(super) fn replace(&mut self, shard: usize, record: Record) {
        self.shards[shard].record = record;
        let before = self.latest_map();
        let after = array::from_fn(|slot| before[slot].max(record.map[slot]));
        if after != before {
            self.handovers[self.handovers.iter().flatten().count()] = Some(after);
        }
        if let Some(cached) = &mut self.cached {
            cached.is_current &= cached.shard != shard;
        }
        for mover in self.movers.iter_mut().flatten() {
            mover.outdate_record(shard);
        }
    }

    /// Counts an entry down. So the last write of a process removes it, and so does the delivery of a
    /// message.
    pub(super) fn write(&mut self, protocol: &Protocol, known: KnownRecord, key: usize) -> Option<()> {
        require(known.is_current || protocol.has(Mistake::NoFence))?;
        require(known.record.map[protocol.slot_of(key)].shard == known.shard)?;
        self.put(protocol, known, key, self.shards[known.shard].entries[key].checked_sub(1)?)
    }

    /// A check that succeeds after the read would have succeeded at the read, so the two are one step.
    pub(super) fn read(&mut self, protocol: &Protocol, known: KnownRecord, key: usize) -> Option<()> {
        require(known.is_current || protocol.has(Mistake::NoReadCheck))?;
        require(known.record.map[protocol.slot_of(key)].shard == known.shard)?;
        self.truth.has_misread |= self.shards[known.shard].entries[key] != self.truth.entries[key];
        Some(())
    }

    /// Stores a message on a shard, or in its outbox. The committing node has also read the map `seen`.
    ///
    /// The number of an item is that of its message, plus `MESSAGES` for each earlier outbox.
    pub(super) fn route(&mut self, protocol: &Protocol, shard: usize, seen: Map, item: usize) -> Option<()> {
        let known = self.current(shard);
        require(!known.record.lacks_slots(shard, seen))?;
        let message = item % MESSAGES;
        let slot = protocol.slot_of(SLOTS + message);
        let target = known.record.map[slot].max(seen[slot]).shard;
        if target == shard || item >= MESSAGES && protocol.has(Mistake::NoForwarding) {
            self.truth.has_doubled |= contains(self.truth.arrived, message);
            self.truth.arrived |= 1 << message;
            return self.put(protocol, known, SLOTS + message, 1);
        }
        self.shards[shard].outbox[target] |= 1 << item;
        Some(())
    }

    pub(super) fn current(&self, shard: usize) -> KnownRecord {
        KnownRecord { shard, record: self.shards[shard].record, is_current: true }
    }

    pub(super) fn map_of(&self, shard: usize) -> Map {
        self.shards[shard].record.map
    }

    /// The maps that a node may have, from the oldest.
    pub(super) fn maps(&self) -> impl DoubleEndedIterator<Item = Map> {
        iter::once(Map::default()).chain(self.handovers.into_iter().flatten())
    }

    pub(super) fn latest_map(&self) -> Map {
        self.maps().next_back().unwrap_or_default()
    }

    fn put(&mut self, protocol: &Protocol, known: KnownRecord, key: usize, value: u8) -> Option<()> {
        let KnownRecord { shard, record, .. } = known;
        let rule = record.write_rule(protocol.slot_of(key));
        require(rule != WriteRule::Frozen || protocol.has(Mistake::NoFreeze))?;
        self.shards[shard].entries[key] = value;
        self.truth.entries[key] = value;
        if rule != WriteRule::Plain && !protocol.has(Mistake::NoNotes) {
            self.shards[shard].notes |= 1 << key;
            for mover in self.movers.iter_mut().flatten() {
                mover.outdate_note(protocol, shard, key);
            }
        }
        Some(())
    }
}

pub(super) fn require(condition: bool) -> Option<()> {
    condition.then_some(())
}
