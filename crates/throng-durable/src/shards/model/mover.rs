//! One round of the mover: it reads both records, and carries out the step that follows from them (`mover/`).

use std::array;

use super::{
    protocol::{Mistake, Protocol},
    shard::{Entries, HOME, KEYS, Map, Phase, Placement, Record, SHARDS, Set, contains, members, set_of},
    world::{KnownRecord, World, require},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Move {
    id: u8,
    from: usize,
    to: usize,
    slots: Set,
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
        Some(clean(known))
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
                world.replace(shard, Record { transfer: None, ..world.shards[shard].record });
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
    /// As `Step::next`.
    fn next_step(
        self,
        protocol: &Protocol,
        world: &World,
        source: KnownRecord,
        target: Option<KnownRecord>,
    ) -> Option<Mover> {
        let end = Mover::AdvancePlan(self, source.record.map);
        if source.record.last_move > self.id && !protocol.has(Mistake::FollowsOvertakenPlan) {
            return Some(end);
        }
        if source.record.last_move < self.id {
            return Some(match self.is_cancelled {
                true => self.begin(source, None),
                false if target?.record.last_move < self.id => self.begin(target?, Some(Phase::Receiving)),
                false => self.begin(source, Some(Phase::Sending)),
            });
        }
        let left = self.left(source);
        let phase = |known: KnownRecord| known.record.phase_in(self.id);
        if phase(source) == Some(Phase::Sending) {
            if self.is_cancelled || left == 0 {
                return Some(Mover::Replace(source, source.record.cleaning()));
            }
            if source.record.frozen != 0 {
                return Some(Mover::Replace(source, source.record.thawed()));
            }
            require(
                phase(target?) == Some(Phase::Receiving) && left & target?.record.slots_of(self.to) == 0,
            )?;
            return Some(Mover::Copy(Copier::new(world, self, source)));
        }
        let has_no_copies = left == 0 || protocol.has(Mistake::KeepsCancelledCopies);
        match target {
            Some(target) if phase(target).is_some() && has_no_copies => {
                Some(Mover::Replace(target, Record { transfer: None, ..target.record }))
            }
            Some(target) if phase(target).is_some() => Some(clean(target)),
            None if left != self.slots => None,
            _ if phase(source).is_some() => Some(clean(source)),
            _ => Some(end),
        }
    }

    fn begin(self, known: KnownRecord, phase: Option<Phase>) -> Mover {
        if known.record.transfer.is_some() {
            return clean(known);
        }
        let transfer = phase.map(|phase| (phase, self.slots));
        Mover::Replace(known, Record { last_move: self.id, transfer, ..known.record })
    }

    fn left(self, source: KnownRecord) -> Set {
        self.slots & source.record.slots_of(self.from)
    }
}

impl Copier {
    /// Reads the cursor, in one step with the target's record. The scan has one page.
    fn new(world: &World, planned: Move, source: KnownRecord) -> Copier {
        let has_scanned = world.shards[planned.to].scanned_move == planned.id;
        let next = if has_scanned { CopyStep::ReadNotes } else { CopyStep::Scan };
        Copier { planned, source, is_target_current: true, is_cursor_current: true, unchanged_notes: 0, next }
    }

    /// Returns `None` after its last step. A handover takes one slot.
    fn step(mut self, protocol: &Protocol, world: &mut World) -> Option<Copier> {
        let Move { id, from, to, .. } = self.planned;
        let left = self.planned.left(self.source);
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
                self.source.record.frozen = 1 << slot;
                world.replace(from, self.source.record);
                CopyStep::ReadNotes
            }
            CopyStep::HandOver => {
                self.source.record.map[slot] = Placement { move_id: id, shard: to };
                world.replace(from, self.source.record.thawed());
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

fn clean(known: KnownRecord) -> Mover {
    let KnownRecord { shard, record, .. } = known;
    match record.transfer {
        Some((Phase::Cleaning, slots)) => {
            Mover::Clean { shard, move_id: record.last_move, slots: slots & !record.slots_of(shard) }
        }
        _ => Mover::Replace(known, record.cleaning()),
    }
}
