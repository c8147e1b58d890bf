//! What one shard stores.

use std::array;

pub(crate) const HOME: usize = 0;
pub(crate) const SHARDS: usize = 3;
pub(crate) const SLOTS: usize = 2;
pub(crate) const MESSAGES: usize = 2;
/// Each slot has one process, whose key is the slot's number. The keys of the messages follow.
pub(crate) const KEYS: usize = SLOTS + MESSAGES;

/// A set of slots, keys or items, as bits.
pub(crate) type Set = u16;
/// The value of each key. Zero stands for no entry.
pub(crate) type Entries = [u8; KEYS];
pub(crate) type Map = [Placement; SLOTS];

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Shard {
    pub(crate) record: Record,
    pub(crate) entries: Entries,
    pub(crate) notes: Set,
    /// The cursor: the move whose scan has been copied to this shard.
    pub(crate) scanned_move: u8,
    /// The items for each target.
    pub(crate) outbox: [Set; SHARDS],
    /// The last items from each source.
    pub(crate) receipts: [Set; SHARDS],
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Record {
    pub(crate) map: Map,
    pub(crate) last_move: u8,
    pub(crate) transfer: Option<(Phase, Set)>,
    pub(crate) frozen: Set,
}

/// The later of two placements is the greater.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Placement {
    pub(crate) move_id: u8,
    pub(crate) shard: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Phase {
    Sending,
    Receiving,
    Cleaning,
}

impl Record {
    /// Takes the later placements of a map. It accepts slots only from the move whose entries it has.
    pub(crate) fn learning(self, own: usize, map: Map) -> Record {
        let learn = |slot: usize| {
            let other = map[slot];
            let is_accepted = other.shard != own || self.phase_in(other.move_id) == Some(Phase::Receiving);
            if is_accepted { other.max(self.map[slot]) } else { self.map[slot] }
        };
        Record { map: array::from_fn(learn), ..self }
    }

    pub(crate) fn thawed(self) -> Record {
        Record { frozen: 0, ..self }
    }

    pub(crate) fn cleaning(self) -> Record {
        Record { transfer: self.transfer.map(|(_, slots)| (Phase::Cleaning, slots)), ..self.thawed() }
    }

    pub(crate) fn phase_in(&self, move_id: u8) -> Option<Phase> {
        self.transfer.filter(|_| self.last_move == move_id).map(|(phase, _)| phase)
    }

    pub(crate) fn slots_of(&self, shard: usize) -> Set {
        set_of((0..SLOTS).filter(|slot| self.map[*slot].shard == shard))
    }

    pub(crate) fn lacks_slots(&self, own: usize, map: Map) -> bool {
        (0..SLOTS).any(|slot| map[slot].shard == own && map[slot] > self.map[slot])
    }
}

pub(crate) fn set_of(members: impl Iterator<Item = usize>) -> Set {
    members.fold(0, |set, member| set | 1 << member)
}

pub(crate) fn members(set: Set) -> impl Iterator<Item = usize> {
    (0..(Set::BITS - set.leading_zeros()) as usize).filter(move |member| contains(set, *member))
}

pub(crate) fn contains(set: Set, member: usize) -> bool {
    set & 1 << member != 0
}
