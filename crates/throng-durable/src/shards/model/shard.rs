//! What one shard stores.

pub(super) use crate::shards::format::Phase;

pub(super) const HOME: usize = 0;
pub(super) const SHARDS: usize = 3;
pub(super) const SLOTS: usize = 2;
pub(super) const MESSAGES: usize = 2;
/// Each slot has one process, whose key is the slot's number. The keys of the messages follow.
pub(super) const KEYS: usize = SLOTS + MESSAGES;

/// A set of slots, keys or items, as bits.
pub(super) type Set = u16;
/// The value of each key. Zero stands for no entry.
pub(super) type Entries = [u8; KEYS];
pub(super) type Map = [Placement; SLOTS];

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Shard {
    pub(super) record: Record,
    pub(super) entries: Entries,
    pub(super) notes: Set,
    /// The cursor: the move whose scan has been copied to this shard.
    pub(super) scanned_move: u8,
    /// The items for each target.
    pub(super) outbox: [Set; SHARDS],
    /// The last items from each source.
    pub(super) receipts: [Set; SHARDS],
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Record {
    pub(super) map: Map,
    pub(super) last_move: u8,
    pub(super) transfer: Option<(Phase, Set)>,
    pub(super) frozen: Set,
}

/// The later of two placements is the greater.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Placement {
    pub(super) move_id: u8,
    pub(super) shard: usize,
}

impl Record {
    pub(super) fn phase_in(&self, move_id: u8) -> Option<Phase> {
        let (phase, _) = self.transfer?;
        (self.last_move == move_id).then_some(phase)
    }

    pub(super) fn slots_of(&self, shard: usize) -> Set {
        set_of((0..SLOTS).filter(|slot| self.map[*slot].shard == shard))
    }

    pub(super) fn lacks_slots(&self, own: usize, map: Map) -> bool {
        (0..SLOTS).any(|slot| map[slot].shard == own && map[slot] > self.map[slot])
    }
}

pub(super) fn set_of(members: impl Iterator<Item = usize>) -> Set {
    members.fold(0, |set, member| set | 1 << member)
}

pub(super) fn members(set: Set) -> impl Iterator<Item = usize> {
    (0..(Set::BITS - set.leading_zeros()) as usize).filter(move |member| contains(set, *member))
}

pub(super) fn contains(set: Set, member: usize) -> bool {
    set & 1 << member != 0
}
