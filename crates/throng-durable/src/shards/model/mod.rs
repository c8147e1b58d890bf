//! A stateright model of the relay and the mover together (Z3, Z5, Z7).
//!
//! The product makes the [`decisions`]: each step of a move, and each change of a record. The model has its
//! own reads and commits, so it does not check the order and the conditions of those in the product.
//!
//! Each step is one read or one commit of a shard. Movers and relays have rivals, and crash at any step and
//! any number of times. A commit that arrives after its sender's crash is the step of a slow rival. A mover
//! may follow any earlier plan, a freeze may expire at once, and any node adopts handed-over slots.
//!
//! The model has no revisions. Instead, a commit outdates what others have read, and an actor whose next
//! commit has to conflict begins again at once. Feeds, the offsets of revisions, the order within a lane and
//! backups are left to the chaos test.

mod decisions;
mod mover;
mod properties;
mod protocol;
mod relay;
mod shard;
mod world;

use stateright::{Checker, HasDiscoveries, Model};

use self::{
    properties::{CAN_FINISH, EXACTLY_ONCE, OWNER_HAS_DATA, READS_ARE_CURRENT},
    protocol::{Mistake, Protocol},
};

/// One slot with a key that is changed and then removed, and one move.
const BASE: Protocol = Protocol {
    slots: 1,
    writes: 2,
    senders: &[],
    targets: &[1],
    retiring: None,
    movers: 1,
    relays: 0,
    has_stale_node: false,
    cancellable_moves: 0,
    mistake: None,
};
const RIVAL_MOVERS: Protocol = Protocol { movers: 2, cancellable_moves: 1, ..BASE };
const TWO_HANDOVERS: Protocol = Protocol { slots: 2, writes: 1, cancellable_moves: 1, ..BASE };
const STALE_NODE: Protocol = Protocol { targets: &[1, 0], has_stale_node: true, ..BASE };
const CANCELLED_MOVES: Protocol = Protocol { writes: 1, targets: &[1, 2, 1], cancellable_moves: 2, ..BASE };
const RIVAL_RELAYS: Protocol = Protocol { writes: 0, senders: &[2, 2], targets: &[], relays: 2, ..BASE };
const ALL_RIVALS: Protocol = Protocol { writes: 0, senders: &[2], movers: 2, relays: 2, ..BASE };
const RETIREMENT: Protocol =
    Protocol { writes: 0, senders: &[2], targets: &[1, 0], retiring: Some(1), relays: 1, ..BASE };

/// The large models need minutes, and an optimised build.
fn by_size(small: Protocol, large: Protocol) -> Protocol {
    if std::env::var_os("THRONG_LARGE_MODELS").is_some() { large } else { small }
}

fn check(protocol: Protocol) {
    let checker = protocol.checker().finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join();
    println!("{} states of {protocol:?}", checker.unique_state_count());
    checker.assert_properties();
}

#[test]
fn z7_rival_movers_keep_all_writes_and_any_node_can_finish_their_move() {
    check(RIVAL_MOVERS);
    check(by_size(TWO_HANDOVERS, Protocol { movers: 2, ..TWO_HANDOVERS }));
}

#[test]
fn z7_a_cancelled_move_leaves_nothing_that_a_later_move_brings_back() {
    check(by_size(CANCELLED_MOVES, Protocol { movers: 2, ..CANCELLED_MOVES }));
}

#[test]
fn z3_a_node_with_an_outdated_record_reads_and_writes_nothing() {
    check(STALE_NODE);
}

#[test]
fn z5_a_message_arrives_once_through_crashes_rivals_and_a_move() {
    check(RIVAL_RELAYS);
    check(by_size(ALL_RIVALS, Protocol { writes: 1, cancellable_moves: 1, ..ALL_RIVALS }));
}

#[test]
fn z5_no_message_stays_behind_on_a_retired_shard() {
    check(by_size(RETIREMENT, Protocol { movers: 2, relays: 2, ..RETIREMENT }));
}

#[test]
fn z5_z7_the_model_fails_with_each_planted_fault() {
    let controls = [
        (Mistake::NoFence, STALE_NODE, OWNER_HAS_DATA),
        (Mistake::NoReadCheck, STALE_NODE, READS_ARE_CURRENT),
        (Mistake::NoNotes, BASE, OWNER_HAS_DATA),
        (Mistake::RemovesRewrittenNote, BASE, OWNER_HAS_DATA),
        (Mistake::NoFreeze, BASE, OWNER_HAS_DATA),
        (Mistake::HandsOverAfterThaw, BASE, OWNER_HAS_DATA),
        (Mistake::NoCursorCondition, RIVAL_MOVERS, OWNER_HAS_DATA),
        (Mistake::CopiesWithoutFence, RIVAL_MOVERS, OWNER_HAS_DATA),
        (Mistake::EndsBeforeAdoption, BASE, CAN_FINISH),
        (Mistake::KeepsCancelledCopies, CANCELLED_MOVES, OWNER_HAS_DATA),
        (Mistake::FollowsOvertakenPlan, CANCELLED_MOVES, OWNER_HAS_DATA),
        (Mistake::NoReceipt, RIVAL_RELAYS, EXACTLY_ONCE),
        (Mistake::NoReceiptCondition, RIVAL_RELAYS, EXACTLY_ONCE),
        (Mistake::NoForwarding, RETIREMENT, OWNER_HAS_DATA),
        (Mistake::DrainsWithOldMaps, RETIREMENT, CAN_FINISH),
    ];
    for (mistake, protocol, property) in controls {
        let checker = Protocol { mistake: Some(mistake), ..protocol }.checker();
        let checker = checker.finish_when(HasDiscoveries::AnyOf([property].into())).spawn_bfs().join();
        let path = checker.discovery(property).unwrap_or_else(|| panic!("the model has missed {mistake:?}"));
        println!("{mistake:?} breaks {property:?} in {} steps", path.into_actions().len());
    }
}
