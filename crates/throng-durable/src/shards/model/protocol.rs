//! The size of a model, and the actions in each of its states.

use stateright::{Model, Property};

use super::{
    mover::{self, Move, Mover},
    properties,
    relay::Relay,
    shard::{HOME, KEYS, Map, SHARDS, SLOTS, Set, contains, set_of},
    world::{World, require},
};

#[derive(Clone, Copy, Debug)]
pub(super) struct Protocol {
    pub(super) slots: usize,
    /// The writes to the process of each slot.
    pub(super) writes: u8,
    /// The shard on which each message is posted.
    pub(super) senders: &'static [usize],
    /// The target of each move.
    pub(super) targets: &'static [usize],
    /// The shard that leaves after the moves.
    pub(super) retiring: Option<usize>,
    pub(super) movers: usize,
    pub(super) relays: usize,
    /// Whether a node reads and writes with a record that it has read at any earlier time.
    pub(super) has_stale_node: bool,
    /// This number of the first moves may be cancelled.
    pub(super) cancellable_moves: usize,
    pub(super) mistake: Option<Mistake>,
}

/// A planted fault. Each leaves one precaution out.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Mistake {
    NoFence,
    NoReadCheck,
    NoNotes,
    RemovesRewrittenNote,
    NoFreeze,
    HandsOverAfterThaw,
    NoCursorCondition,
    CopiesWithoutFence,
    EndsBeforeAdoption,
    KeepsCancelledCopies,
    /// A mover goes on although its source has begun a later move.
    FollowsOvertakenPlan,
    NoReceipt,
    NoReceiptCondition,
    NoForwarding,
    DrainsWithOldMaps,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Action {
    Write { shard: usize, key: usize },
    Post { message: usize, seen: Map },
    Cache { shard: usize },
    StaleWrite { key: usize },
    StaleRead { key: usize },
    Adopt { shard: usize, seen: Map },
    Thaw { shard: usize },
    Cancel,
    Drain,
    StartMover(Move),
    CleanAbandoned { shard: usize },
    StepMover(usize),
    MissTarget(usize),
    CrashMover(usize),
    StartRelay { source: usize, target: usize },
    StepRelay(usize, Map),
    CrashRelay(usize),
}

impl Protocol {
    pub(super) fn has(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    pub(super) fn slot_of(&self, key: usize) -> usize {
        key % SLOTS % self.slots
    }

    pub(super) fn keys_of(&self, slots: Set) -> Set {
        set_of((0..KEYS).filter(|key| contains(slots, self.slot_of(*key))))
    }

    fn add_actions_of_nodes(&self, world: &World, actions: &mut Vec<Action>) {
        for (shard, stored) in world.shards.iter().enumerate() {
            let keys = (0..KEYS).filter(|key| stored.entries[*key] > 0);
            actions.extend(keys.map(|key| Action::Write { shard, key }));
            let later = world.maps().filter(|seen| stored.record.lacks_slots(shard, *seen));
            actions.extend(later.map(|seen| Action::Adopt { shard, seen }));
            actions.extend((stored.record.frozen != 0).then_some(Action::Thaw { shard }));
            actions.extend(self.has_stale_node.then_some(Action::Cache { shard }));
        }
        for message in (0..self.senders.len()).filter(|message| !contains(world.truth.posted, *message)) {
            actions.extend(world.maps().map(|seen| Action::Post { message, seen }));
        }
        for key in (0..self.slots).filter(|_| self.has_stale_node) {
            actions.extend([Action::StaleWrite { key }, Action::StaleRead { key }]);
        }
    }

    fn add_actions_of_movers(&self, world: &World, actions: &mut Vec<Action>) {
        actions.extend((world.moves_ended < self.cancellable_moves).then_some(Action::Cancel));
        actions.extend(self.retiring.map(|_| Action::Drain));
        let running = world.movers.iter().flatten().count();
        for index in 0..running {
            actions.extend([Action::StepMover(index), Action::MissTarget(index), Action::CrashMover(index)]);
        }
        if running == self.movers {
            return;
        }
        actions.extend((0..SHARDS).map(|shard| Action::CleanAbandoned { shard }));
        for mut planned in world.moves.into_iter().flatten() {
            actions.push(Action::StartMover(planned));
            if planned.is_cancelled {
                planned.is_cancelled = false;
                actions.push(Action::StartMover(planned));
            }
        }
    }

    fn add_actions_of_relays(&self, world: &World, actions: &mut Vec<Action>) {
        for (index, relay) in world.relays.iter().flatten().enumerate() {
            let choices = if relay.is_about_to_commit() { usize::MAX } else { 1 };
            actions.extend(world.maps().take(choices).map(|seen| Action::StepRelay(index, seen)));
            actions.push(Action::CrashRelay(index));
        }
        if world.relays.iter().flatten().count() < self.relays {
            for (source, stored) in world.shards.iter().enumerate() {
                let targets = (0..SHARDS).filter(|target| stored.outbox[*target] != 0);
                actions.extend(targets.map(|target| Action::StartRelay { source, target }));
            }
        }
    }

    /// A new actor takes the last place, which is free.
    fn apply(&self, world: &mut World, action: Action) -> Option<()> {
        match action {
            Action::Write { shard, key } => world.write(self, world.current(shard), key)?,
            Action::Post { message, seen } => {
                world.truth.posted |= 1 << message;
                world.route(self, self.senders[message], seen, message)?;
            }
            Action::Cache { shard } => world.cached = Some(world.current(shard)),
            Action::StaleWrite { key } => world.write(self, world.cached?, key)?,
            Action::StaleRead { key } => world.read(self, world.cached?, key)?,
            Action::Adopt { shard, seen } => {
                let adopted = world.shards[shard].record.learning(shard, seen);
                require(!adopted.lacks_slots(shard, seen))?;
                world.replace(shard, adopted);
            }
            Action::Thaw { shard } => world.replace(shard, world.shards[shard].record.thawed()),
            Action::Cancel => world.moves[world.moves_ended].as_mut()?.is_cancelled = true,
            Action::Drain => mover::drain(self, world)?,
            Action::StartMover(planned) => world.movers[1] = Some(Mover::start(world, planned)),
            Action::CleanAbandoned { shard } => world.movers[1] = Some(Mover::for_abandoned(world, shard)?),
            Action::StepMover(index) => world.movers[index] = Some(world.movers[index]?.step(self, world)?),
            Action::MissTarget(index) => {
                world.movers[index] = Some(world.movers[index]?.step_without_target(self, world)?);
            }
            Action::CrashMover(index) => world.movers[index] = None,
            Action::StartRelay { source, target } => {
                world.relays[1] = Some(Relay::start(self, world, source, target)?);
            }
            Action::StepRelay(index, seen) => {
                world.relays[index] = Some(world.relays[index]?.step(self, world, seen)?);
            }
            Action::CrashRelay(index) => world.relays[index] = None,
        }
        Some(())
    }
}

impl Model for Protocol {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        let mut world = World::default();
        world.truth.entries[..self.slots].fill(self.writes);
        world.shards[HOME].entries = world.truth.entries;
        mover::plan_next_move(self, &mut world);
        vec![world]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        self.add_actions_of_nodes(world, actions);
        self.add_actions_of_movers(world, actions);
        self.add_actions_of_relays(world, actions);
    }

    fn next_state(&self, before: &World, action: Action) -> Option<World> {
        let mut world = *before;
        self.apply(&mut world, action)?;
        world.movers = world.movers.map(|mover| mover.filter(|mover| mover.can_commit(self, &world)));
        // Rivals are interchangeable. Sorting them makes the states fewer, and puts the free places last.
        world.movers.sort_by(|a, b| b.cmp(a));
        world.relays.sort_by(|a, b| b.cmp(a));
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        properties::of(self)
    }
}
