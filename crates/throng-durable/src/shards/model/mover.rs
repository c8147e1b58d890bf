//! One round of the mover: it reads both records, and carries out the step that follows from them (`mover/`).

use std::array;

use super::{
    decisions::{self, Decision},
    protocol::{Mistake, Protocol},
    shard::{Entries, HOME, KEYS, Map, Phase, Record, SHARDS, Set, contains, members, set_of},
    world::{KnownRecord, World, require},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Move {
    pub(super) id: u8,
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) slots: Set,
    pub(super) is_cancelled: bool,
}

/// A mover, by its next step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Mover {
    /// It has read the source's record.
    ReadTarget(Move, KnownRecord),
    Replace(KnownRecord, Record),
    Copy(Copier),
    /// Removes the entries of these slots, or if there are none, the notes and the transfer.
    Clean {
        shard: usize,
        move_id: u8,
        slots: Set,
    },
    AdvancePlan(Move, Map),
    Done,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Copier {
    planned: Move,
    source: KnownRecord,
    /// The slots that the source has not handed over.
    left: Set,
    is_target_current: bool,
    is_cursor_current: bool,
    /// The notes that it has read, and that have not been written since.
    unchanged_notes: Set,
    next: CopyStep,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum CopyStep {
    Scan,
    CommitScan(Set, Entries),
    ReadNotes,
    ReadNoted(Set),
    CommitNoted(Set, Entries),
    RemoveNotes,
    Freeze,
    HandOver,
}

impl Mover {
    pub(super) fn start(world: &World, planned: Move) -> Mover {
        Mover::ReadTarget(planned, world.current(planned.from))
    }

    /// Cleans a shard that has a transfer although the plan of that move has ended.
    pub(super) fn for_abandoned(world: &World, shard: usize) -> Option<Mover> {
        let known = world.current(shard);
        require(known.record.transfer.is_some() && usize::from(known.record.last_move) <= world.moves_ended)?;
        Some(on_shard(known, decisions::clean(shard, known.record)))
    }

    pub(super) fn step(self, protocol: &Protocol, world: &mut World) -> Option<Mover> {
        match self {
            Mover::ReadTarget(planned, source) => {
                let target = world.current(planned.to);
                let has_adopted = !target.record.lacks_slots(planned.to, source.record.map);
                require(has_adopted || protocol.has(Mistake::EndsBeforeAdoption))?;
                return planned.next_step(protocol, world, source, Some(target));
            }
            Mover::Replace(known, record) => world.replace(known.shard, record),
            Mover::Copy(copier) => {
                return Some(copier.step(protocol, world).map_or(Mover::Done, Mover::Copy));
            }
            Mover::Clean { shard, slots: 0, .. } => {
                world.shards[shard].notes = 0;
                world.replace(shard, world.shards[shard].record.finished());
            }
            Mover::Clean { shard, move_id, slots } => {
                for key in members(protocol.keys_of(slots)) {
                    world.shards[shard].entries[key] = 0;
                }
                return Some(Mover::Clean { shard, move_id, slots: 0 });
            }
            Mover::AdvancePlan(_, map) => {
                world.replace(HOME, world.shards[HOME].record.learning(HOME, map));
                world.moves_ended += 1;
                plan_next_move(protocol, world);
            }
            Mover::Done => {}
        }
        Some(Mover::Done)
    }

    /// The step of a mover that cannot reach the target.
    pub(super) fn step_without_target(self, protocol: &Protocol, world: &World) -> Option<Mover> {
        let Mover::ReadTarget(planned, source) = self else { return None };
        planned.next_step(protocol, world, source, None)
    }

    pub(super) fn outdate_record(&mut self, shard: usize) {
        match self {
            Mover::ReadTarget(_, known) | Mover::Replace(known, _) => {
                known.is_current &= known.shard != shard
            }
            Mover::Copy(copier) => {
                copier.source.is_current &= copier.planned.from != shard;
                copier.is_target_current &= copier.planned.to != shard;
            }
            _ => {}
        }
    }

    pub(super) fn outdate_note(&mut self, protocol: &Protocol, shard: usize, key: usize) {
        if let Mover::Copy(copier) = self
            && copier.planned.from == shard
            && !protocol.has(Mistake::RemovesRewrittenNote)
        {
            copier.unchanged_notes &= !(1 << key);
        }
    }

    /// Whether the conditions of its next commit hold.
    pub(super) fn can_commit(&self, protocol: &Protocol, world: &World) -> bool {
        match *self {
            Mover::ReadTarget(..) => true,
            Mover::Replace(known, _) => known.is_current,
            Mover::Copy(copier) => copier.can_commit(protocol),
            Mover::Clean { shard, move_id, .. } => world.shards[shard].record.phase_in(move_id).is_some(),
            Mover::AdvancePlan(planned, _) => world.moves.get(world.moves_ended) == Some(&Some(planned)),
            Mover::Done => false,
        }
    }
}

impl Move {
    /// The product decides. A mistake changes what it is asked, or what it answers.
    fn next_step(
        self,
        protocol: &Protocol,
        world: &World,
        source: KnownRecord,
        target: Option<KnownRecord>,
    ) -> Option<Mover> {
        let mut seen = source.record;
        if seen.last_move > self.id && protocol.has(Mistake::FollowsOvertakenPlan) {
            seen = Record { last_move: self.id, transfer: None, frozen: 0, ..seen };
        }
        let decision = decisions::next_step(self, seen, target.map(|target| target.record))?;
        Some(match decision {
            Decision::Replace(shard, _) | Decision::Clean(shard, _) if shard == self.from => {
                on_shard(source, decision)
            }
            Decision::Replace(_, record)
                if protocol.has(Mistake::KeepsCancelledCopies)
                    && record.phase_in(self.id) == Some(Phase::Cleaning) =>
            {
                Mover::Replace(target?, record.finished())
            }
            Decision::Replace(..) | Decision::Clean(..) => on_shard(target?, decision),
            Decision::Copy(left) => Mover::Copy(Copier::new(world, self, source, left)),
            Decision::End => Mover::AdvancePlan(self, source.record.map),
        })
    }
}

impl Copier {
    /// Reads the cursor, in one step with the target's record. The scan has one page.
    fn new(world: &World, planned: Move, source: KnownRecord, left: Set) -> Copier {
        let has_scanned = world.shards[planned.to].scanned_move == planned.id;
        let next = if has_scanned { CopyStep::ReadNotes } else { CopyStep::Scan };
        Copier {
            planned,
            source,
            left,
            is_target_current: true,
            is_cursor_current: true,
            unchanged_notes: 0,
            next,
        }
    }

    /// Returns `None` after its last step. A handover takes one slot.
    fn step(mut self, protocol: &Protocol, world: &mut World) -> Option<Copier> {
        let Copier { planned: Move { from, .. }, left, .. } = self;
        let slot = left.trailing_zeros() as usize;
        let is_frozen = self.source.record.frozen != 0;
        let entries = world.shards[from].entries;
        let values_of = |keys| array::from_fn(|key| if contains(keys, key) { entries[key] } else { 0 });
        self.next = match self.next {
            CopyStep::Scan => {
                let keys = protocol.keys_of(left) & set_of((0..KEYS).filter(|key| entries[*key] != 0));
                CopyStep::CommitScan(keys, values_of(keys))
            }
            CopyStep::CommitScan(keys, values) => {
                self.commit(world, keys, values);
                return None;
            }
            CopyStep::ReadNotes => match world.shards[from].notes & protocol.keys_of(1 << slot) {
                0 if is_frozen => CopyStep::HandOver,
                0 => CopyStep::Freeze,
                keys => {
                    self.unchanged_notes = if is_frozen { 0 } else { keys };
                    CopyStep::ReadNoted(keys)
                }
            },
            CopyStep::ReadNoted(keys) => CopyStep::CommitNoted(keys, values_of(keys)),
            CopyStep::CommitNoted(keys, values) => {
                self.commit(world, keys, values);
                if is_frozen { CopyStep::HandOver } else { CopyStep::RemoveNotes }
            }
            CopyStep::RemoveNotes => {
                world.shards[from].notes &= !self.unchanged_notes;
                self.unchanged_notes = 0;
                CopyStep::Freeze
            }
            CopyStep::Freeze => {
                self.source.record = self.source.record.freezing(self.planned, 1 << slot);
                world.replace(from, self.source.record);
                CopyStep::ReadNotes
            }
            CopyStep::HandOver => {
                world.replace(from, self.source.record.handing_over(self.planned));
                return None;
            }
        };
        Some(self)
    }

    fn commit(&self, world: &mut World, keys: Set, values: Entries) {
        let target = &mut world.shards[self.planned.to];
        target.scanned_move = self.planned.id;
        for key in members(keys) {
            target.entries[key] = values[key];
        }
        for rival in &mut world.movers {
            if let Some(Mover::Copy(rival)) = rival {
                rival.is_cursor_current &= rival.planned.to != self.planned.to;
            }
        }
    }

    fn can_commit(&self, protocol: &Protocol) -> bool {
        let can_copy = (self.is_target_current || protocol.has(Mistake::CopiesWithoutFence))
            && (self.is_cursor_current || protocol.has(Mistake::NoCursorCondition));
        match self.next {
            CopyStep::ReadNotes => can_copy || self.source.is_current,
            CopyStep::RemoveNotes | CopyStep::Freeze => self.source.is_current,
            CopyStep::HandOver => self.source.is_current || protocol.has(Mistake::HandsOverAfterThaw),
            _ => can_copy,
        }
    }
}

/// Plans by the home's map: the next target gets the slots of one other shard, if there are any.
pub(super) fn plan_next_move(protocol: &Protocol, world: &mut World) {
    let home = world.shards[HOME].record;
    while let Some(&to) = protocol.targets.get(world.moves_ended) {
        if let Some(from) = (0..protocol.slots).map(|slot| home.map[slot].shard).find(|from| *from != to) {
            let id = world.moves_ended as u8 + 1;
            let slots = home.slots_of(from) & set_of(0..protocol.slots);
            world.moves[world.moves_ended] = Some(Move { id, from, to, slots, is_cancelled: false });
            return;
        }
        world.moves_ended += 1;
    }
}

/// The next step of a retirement. It waits for the relays.
pub(super) fn drain(protocol: &Protocol, world: &mut World) -> Option<()> {
    let retiring = protocol.retiring?;
    require(world.moves_ended == protocol.targets.len() && world.retired.is_none())?;
    let Some(shard) = world.shards.get(world.drained) else {
        require(world.shards[retiring].outbox == [0; SHARDS])?;
        world.retired = Some(retiring);
        return Some(());
    };
    let informed = shard.record.learning(world.drained, world.map_of(HOME));
    if informed != shard.record && !protocol.has(Mistake::DrainsWithOldMaps) {
        world.replace(world.drained, informed);
    } else {
        require(shard.outbox[retiring] == 0)?;
        world.drained += 1;
    }
    Some(())
}

fn on_shard(known: KnownRecord, decision: Decision) -> Mover {
    match decision {
        Decision::Replace(_, record) => Mover::Replace(known, record),
        Decision::Clean(shard, slots) => Mover::Clean { shard, move_id: known.record.last_move, slots },
        Decision::Copy(_) | Decision::End => unreachable!("the step concerns one shard"),
    }
}
