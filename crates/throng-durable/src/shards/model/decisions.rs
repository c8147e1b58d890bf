//! Asks the product for each decision of the mover, and converts between its records and those of the model.
//!
//! A real slot map has 1,024 slots, so each answer is computed only once.

use std::{array, cell::RefCell, collections::BTreeMap};

use tokio::time::Instant;

use super::{
    mover::Move,
    shard::{Map, Phase, Placement, Record, SHARDS, Set, members, set_of},
};
use crate::{
    format::SlotId,
    shards::{
        HOME,
        format::{self, ShardRecord, Transfer},
        mover::step::Step,
        slot_map::{self, SlotMaps, Slots},
        transitions::WriteRule,
        view::KnownRecord,
    },
    store::{Revision, StoreError},
};

const DURABLE: &str = "carts";
const NAMES: [&str; SHARDS] = [HOME, "one", "two"];

/// Evaluates an expression once for each value of its key.
macro_rules! cached {
    ($key:expr, $Key:ty => $Value:ty, $value:expr) => {{
        thread_local!(static CACHE: RefCell<BTreeMap<$Key, $Value>> = RefCell::default());
        CACHE.with_borrow_mut(|cache| *cache.entry($key).or_insert_with(|| $value))
    }};
}

/// A [`Step`] with the numbers of shards.
#[derive(Clone, Copy)]
pub(super) enum Decision {
    Replace(usize, Record),
    Copy(Set),
    Clean(usize, Set),
    End,
}

/// Returns `None` if the mover has to wait.
pub(super) fn next_step(planned: Move, source: Record, target: Option<Record>) -> Option<Decision> {
    cached!((planned, source, target), (Move, Record, Option<Record>) => Option<Decision>, {
        let source = source.known_at(planned.from);
        let target = target.map(|target| target.known_at(planned.to));
        let target = target.as_ref().ok_or(StoreError::Overloaded);
        Step::next(&real_move(planned), planned.is_cancelled, &source, target).ok().map(Decision::of)
    })
}

pub(super) fn clean(shard: usize, record: Record) -> Decision {
    cached!((shard, record), (usize, Record) => Decision, Decision::of(Step::begin_or_continue_cleaning(&record.known_at(shard))))
}

impl Decision {
    fn of(step: Step<'_>) -> Decision {
        match step {
            Step::Replace(known, record) => Decision::Replace(number_of(&known.shard), Record::of(&record)),
            Step::Copy { slots, .. } => Decision::Copy(to_set(&slots)),
            Step::Clean(KnownRecord { shard, record, .. }) => {
                Decision::Clean(number_of(shard), to_set(&record.slots_to_clean(shard)))
            }
            Step::End => Decision::End,
        }
    }
}

impl Record {
    pub(super) fn freezing(self, planned: Move, slots: Set) -> Record {
        cached!((self, planned, slots), (Record, Move, Set) => Record, {
            Record::of(&self.real().freezing(&real_move(planned), to_slots(slots)))
        })
    }

    /// The id of a move stands for the revision of its freezes.
    pub(super) fn handing_over(self, planned: Move) -> Record {
        cached!((self, planned), (Record, Move) => Record, {
            let revision = Revision(planned.id.into());
            Record::of(&self.real().handing_over(&real_move(planned), revision, revision))
        })
    }

    pub(super) fn learning(self, own: usize, map: Map) -> Record {
        cached!((self, own, map), (Record, usize, Map) => Record, {
            Record::of(&self.real().learning(NAMES[own], &real_maps(map)))
        })
    }

    pub(super) fn thawed(self) -> Record {
        cached!(self, Record => Record, Record::of(&self.real().thawed()))
    }

    pub(super) fn finished(self) -> Record {
        cached!(self, Record => Record, Record::of(&self.real().finished()))
    }

    pub(super) fn write_rule(self, slot: usize) -> WriteRule {
        cached!((self, slot), (Record, usize) => WriteRule, self.real().write_rule(slot_id(slot)))
    }

    fn of(real: &ShardRecord) -> Record {
        let placement = |slot| {
            let real = real.maps.get(slot_id(slot));
            Placement { move_id: real.move_id as u8, shard: number_of(&real.shard) }
        };
        Record {
            map: array::from_fn(placement),
            last_move: real.last_move as u8,
            transfer: real.transfer.as_ref().map(|transfer| (transfer.phase, to_set(&transfer.slots))),
            frozen: to_set(&real.frozen),
        }
    }

    fn real(self) -> ShardRecord {
        let transfer = |(phase, slots): (Phase, Set)| Transfer {
            durable: DURABLE.to_owned(),
            slots: to_slots(slots),
            phase,
            before: None,
        };
        ShardRecord {
            maps: real_maps(self.map),
            last_move: self.last_move.into(),
            transfer: self.transfer.map(transfer),
            frozen: to_slots(self.frozen),
            ..ShardRecord::default()
        }
    }

    fn known_at(self, shard: usize) -> KnownRecord {
        KnownRecord { shard: NAMES[shard].into(), record: self.real(), revision: None, seen: Instant::now() }
    }
}

fn real_move(Move { id, from, to, slots, .. }: Move) -> format::Move {
    let [from, to] = [from, to].map(|shard| NAMES[shard].into());
    format::Move { id: id.into(), durable: DURABLE.to_owned(), from, to, slots: to_slots(slots) }
}

fn real_maps(map: Map) -> SlotMaps {
    let mut maps = SlotMaps::default();
    for (slot, Placement { move_id, shard }) in (0..).zip(map) {
        let move_id = move_id.into();
        let placement =
            slot_map::Placement { shard: NAMES[shard].into(), since: move_id, offset: 0, move_id };
        maps.place(DURABLE, &[slot].into(), &placement);
    }
    maps
}

fn slot_id(slot: usize) -> SlotId<'static> {
    SlotId { durable: DURABLE, slot: slot as u16 }
}

fn number_of(shard: &str) -> usize {
    NAMES.iter().position(|name| *name == shard).expect("the model has the shard")
}

fn to_set(slots: &Slots) -> Set {
    set_of(slots.iter().map(|slot| usize::from(*slot)))
}

fn to_slots(set: Set) -> Slots {
    members(set).map(|slot| slot as u16).collect()
}
