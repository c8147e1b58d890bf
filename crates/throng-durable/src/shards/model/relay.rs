//! The relay of one lane (`relay.rs`).

use super::{
    protocol::{Mistake, Protocol},
    shard::{MESSAGES, Map, Set, members},
    world::{World, require},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Relay {
    source: usize,
    target: usize,
    next: RelayStep,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum RelayStep {
    /// Removes the items of the receipt from the outbox.
    Clear(Set),
    Scan,
    /// Commits these items and their receipt.
    Commit(Set),
}

impl Relay {
    /// Reads the receipt of a lane that has items.
    pub(super) fn start(protocol: &Protocol, world: &World, source: usize, target: usize) -> Option<Relay> {
        require(world.shards[source].outbox[target] != 0)?;
        let next = match world.shards[target].receipts[source] {
            items if items != 0 && !protocol.has(Mistake::NoReceipt) => RelayStep::Clear(items),
            _ => RelayStep::Scan,
        };
        Some(Relay { source, target, next })
    }

    /// Its node has also read the map `seen`.
    pub(super) fn step(self, protocol: &Protocol, world: &mut World, seen: Map) -> Option<Relay> {
        let Relay { source, target, next } = self;
        require(world.retired != Some(source) && world.retired != Some(target))?;
        let outbox = &mut world.shards[source].outbox[target];
        let next = match next {
            RelayStep::Clear(items) => {
                *outbox &= !items;
                RelayStep::Scan
            }
            RelayStep::Scan if *outbox == 0 => return None,
            RelayStep::Scan => RelayStep::Commit(*outbox),
            RelayStep::Commit(items) => {
                for item in members(items) {
                    // Nodes that do not know of a handover pass a message back until the target has adopted
                    // the slot. Each learns of it by that. The model lets only the first relay be so
                    // outdated.
                    require(item < MESSAGES || seen == world.latest_map())?;
                    world.route(protocol, target, seen, item + MESSAGES)?;
                }
                self.replace_receipt(protocol, world, items);
                RelayStep::Clear(items)
            }
        };
        Some(Relay { next, ..self })
    }

    pub(super) fn is_about_to_commit(&self) -> bool {
        matches!(self.next, RelayStep::Commit(_))
    }

    /// The rivals in this lane will conflict. What they have yet to clear, this relay has cleared.
    fn replace_receipt(self, protocol: &Protocol, world: &mut World, items: Set) {
        world.shards[self.target].receipts[self.source] = items;
        if !protocol.has(Mistake::NoReceiptCondition) {
            for rival in &mut world.relays {
                rival.take_if(|rival| rival.source == self.source && rival.target == self.target);
            }
        }
    }
}
