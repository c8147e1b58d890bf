//! What has to hold in each state.

use stateright::{Model, Property};

use super::{
    protocol::{Action, Protocol},
    shard::{KEYS, MESSAGES, SHARDS, contains, members, set_of},
    world::World,
};

pub(super) const OWNER_HAS_DATA: &str = "each slot has one owner, which has its latest entries";
pub(super) const READS_ARE_CURRENT: &str = "reads return the latest entries";
pub(super) const EXACTLY_ONCE: &str = "each message has arrived once, or is in an outbox";
pub(super) const CAN_FINISH: &str = "one node can finish all work, and leaves nothing behind";

const STEPS_MAX: usize = 500;

pub(super) fn of(protocol: &Protocol) -> Vec<Property<Protocol>> {
    let mut properties = vec![
        Property::always(OWNER_HAS_DATA, owner_has_data),
        Property::always(READS_ARE_CURRENT, |_, world: &World| !world.truth.has_misread),
        Property::always(EXACTLY_ONCE, is_exactly_once),
        Property::always(CAN_FINISH, can_finish),
    ];
    if !protocol.senders.is_empty() && !protocol.targets.is_empty() {
        let is_forwarding = |_: &Protocol, world: &World| items(world).any(|item| item >= MESSAGES);
        properties.push(Property::sometimes("a message is forwarded", is_forwarding));
    }
    properties
}

fn owner_has_data(protocol: &Protocol, world: &World) -> bool {
    let latest = world.latest_map();
    (0..KEYS).all(|key| {
        let slot = protocol.slot_of(key);
        let owner = latest[slot].shard;
        world.shards[owner].entries[key] == world.truth.entries[key]
            && (0..SHARDS).all(|shard| shard == owner || world.map_of(shard)[slot].shard != shard)
    })
}

fn is_exactly_once(_: &Protocol, world: &World) -> bool {
    let under_way = set_of(items(world).map(|item| item % MESSAGES));
    !world.truth.has_doubled && world.truth.posted == world.truth.arrived | under_way
}

/// All actors can crash in any state, so it is enough to check the states without actors.
fn can_finish(protocol: &Protocol, world: &World) -> bool {
    if world.movers[0].is_some() || world.relays[0].is_some() || world.cached.is_some() {
        return true;
    }
    let mut world = *world;
    for _ in 0..STEPS_MAX {
        match work(protocol, &world) {
            Some(next) => world = next,
            None => return is_finished(protocol, &world),
        }
    }
    false
}

/// The next step of a node without rivals. It relays when the moves have ended.
fn work(protocol: &Protocol, world: &World) -> Option<World> {
    let attempt = |action| protocol.next_state(world, action);
    let seen = world.latest_map();
    if let Some(shard) = (0..SHARDS).find(|shard| world.shards[*shard].record.lacks_slots(*shard, seen)) {
        return attempt(Action::Adopt { shard, seen });
    }
    if world.movers[0].is_some() {
        return attempt(Action::StepMover(0));
    }
    if let Some(Some(planned)) = world.moves.get(world.moves_ended) {
        return attempt(Action::StartMover(*planned));
    }
    if world.relays[0].is_some() {
        return attempt(Action::StepRelay(0, seen)).or_else(|| attempt(Action::CrashRelay(0)));
    }
    let lanes =
        (0..SHARDS).flat_map(|source| (0..SHARDS).map(move |target| Action::StartRelay { source, target }));
    let cleanings = (0..SHARDS).map(|shard| Action::CleanAbandoned { shard });
    lanes.chain([Action::Drain]).chain(cleanings).find_map(attempt)
}

fn is_finished(protocol: &Protocol, world: &World) -> bool {
    let is_clean = |shard: usize| {
        let stored = &world.shards[shard];
        let keys = protocol.keys_of(stored.record.slots_of(shard));
        (0..KEYS).all(|key| stored.entries[key] == 0 || contains(keys, key))
            && stored.record.transfer.is_none()
            && !stored.record.lacks_slots(shard, world.latest_map())
            && stored.notes == 0
            && stored.record.frozen == 0
    };
    let last_move = world.moves.iter().flatten().last().filter(|planned| !planned.is_cancelled);
    let has_moved = last_move.is_none_or(|planned| {
        members(planned.slots).all(|slot| world.latest_map()[slot].shard == planned.to)
    });
    world.moves_ended == protocol.targets.len()
        && has_moved
        && world.retired == protocol.retiring
        && world.truth.posted == world.truth.arrived
        && items(world).next().is_none()
        && (0..SHARDS).all(is_clean)
}

/// The items in all outboxes.
fn items(world: &World) -> impl Iterator<Item = usize> {
    members(world.shards.iter().flat_map(|shard| shard.outbox).fold(0, |all, lane| all | lane))
}
