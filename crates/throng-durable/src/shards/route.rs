//! Decides on which shard a transaction commits, and rewrites it for that shard (Z3, Z5).

use std::{collections::BTreeMap, sync::Arc};

use super::{
    format::{Lane, OUTBOX, OutboxItem, note},
    slot_map::Placement,
    transitions::WriteRule,
    view::{KnownRecord, Obstacle, View},
};
use crate::{
    format::{
        self, MESSAGES, SlotId,
        files::{FILE_OWNERS, OWNED_FILES},
    },
    store::{Condition, Revision, Space, StoreError, Transaction, Write},
};

/// Further posted messages of a commit go into another item.
const ITEM_BYTES: usize = 256 << 10;

/// A transaction as its shard gets it.
pub(super) struct Route<'a> {
    pub(super) known: &'a KnownRecord,
    pub(super) transaction: Transaction,
    /// The conditions, by index, whose revisions are from before a move. The commit has to look them up.
    pub(super) moved: Vec<(usize, &'a Placement)>,
    /// The lanes that get items.
    pub(super) lanes: Vec<Lane>,
    /// The messages that are stored on their own shard.
    pub(super) messages: Vec<&'a Write>,
    /// The shard's highest revision among the conditions.
    follows: Revision,
    /// For each original write, the number of the write that stands for it, and the offset of its revision.
    results: Vec<(usize, u64)>,
}

/// What a route needs of the committing node.
pub(super) struct Sender<'a> {
    /// The shard on which the transaction has to commit. Its keys without a slot belong to that shard.
    pub(super) shard: Option<&'a str>,
    pub(super) lane: u8,
    /// Makes the id of an item whose commit follows this revision of the lane's source.
    pub(super) new_id: &'a (dyn Fn(&Lane, Revision) -> Vec<u8> + Sync),
}

impl<'a> Route<'a> {
    pub(super) fn new(
        view: &'a View,
        of: &'a Transaction,
        sender: &Sender<'_>,
    ) -> Result<Route<'a>, Obstacle> {
        let anchor = anchor(of);
        let known = view.record(sender.shard.unwrap_or(&view.maps.of(anchor).shard))?;
        if known.record.is_paused && !of.is_check() {
            return Err(known.obstacle());
        }
        let is_own = |slot: Option<SlotId<'_>>| {
            view.maps.of(slot).shard == known.shard || (slot.is_none() && sender.shard.is_some())
        };
        let mut route = Route {
            known,
            transaction: Transaction {
                conditions: Vec::with_capacity(of.conditions.len() + 1),
                writes: Vec::with_capacity(of.writes.len()),
                purges: Vec::new(),
            },
            moved: Vec::new(),
            lanes: Vec::new(),
            messages: Vec::new(),
            follows: Revision(0),
            results: vec![(0, 0); of.writes.len()],
        };
        for condition in &of.conditions {
            let slot = slot_of_condition(condition);
            if !is_own(slot) {
                return Err(route.spanning(view.maps.of(slot)));
            }
            route.add_condition(condition, view.maps.of(slot));
        }
        let mut foreign = BTreeMap::<Lane, Vec<(usize, &Write)>>::new();
        for (index, write) in of.writes.iter().enumerate() {
            let slot = SlotId::of(&write.space, &write.key);
            let placement = view.maps.of(slot);
            if is_own(slot) {
                route.add_write(index, write, slot, placement)?;
                continue;
            }
            let number = lane_number(write, anchor, sender).ok_or_else(|| route.spanning(placement))?;
            let lane = Lane { source: known.shard.clone(), target: Arc::clone(&placement.shard), number };
            foreign.entry(lane).or_default().push((index, write));
        }
        for (lane, writes) in foreign {
            route.add_items(lane, &writes, sender);
        }
        for (space, through) in &of.purges {
            let slot = SlotId::of_feed(space);
            if !is_own(slot) {
                return Err(route.spanning(view.maps.of(slot)));
            }
            route.transaction.purges.push((stored_space(space, view.maps.of(slot)), *through));
        }
        route.transaction = known.fence(route.transaction);
        Ok(route)
    }

    /// Converts the shard's revisions to those of the original writes.
    pub(super) fn revisions(&self, stored: &[Revision]) -> Vec<Revision> {
        self.results.iter().map(|(index, offset)| Revision(stored[*index].0 + offset)).collect()
    }

    fn add_condition(&mut self, condition: &Condition, placement: &'a Placement) {
        let mut condition = condition.clone();
        match &mut condition {
            Condition::Key { space, revision: Some(revision), .. } if !space.has_feed() => {
                match placement.stored_revision(*revision) {
                    Some(stored) => {
                        *revision = stored;
                        self.follows = self.follows.max(stored);
                    }
                    None => self.moved.push((self.transaction.conditions.len(), placement)),
                }
            }
            Condition::Key { space, .. } | Condition::Position { space, .. } => {
                *space = stored_space(space, placement);
            }
        }
        self.transaction.conditions.push(condition);
    }

    fn add_write(
        &mut self,
        index: usize,
        write: &'a Write,
        slot: Option<SlotId<'_>>,
        placement: &Placement,
    ) -> Result<(), Obstacle> {
        let writes = &mut self.transaction.writes;
        self.results[index] = (writes.len(), if write.space.has_feed() { 0 } else { placement.offset });
        writes.push(Write { space: stored_space(&write.space, placement), ..write.clone() });
        if let Some(id) = slot {
            match self.known.record.write_rule(id) {
                WriteRule::Plain => {}
                WriteRule::Noted => writes.extend(note(id.slot, write)),
                WriteRule::Frozen => return Err(self.known.obstacle()),
            }
        }
        if is_message(write) {
            self.messages.push(write);
        }
        Ok(())
    }

    /// Packs writes into outbox items. An ordered lane gets a single item, so its writes take effect
    /// together.
    fn add_items(&mut self, lane: Lane, writes: &[(usize, &Write)], sender: &Sender<'_>) {
        assert_ne!(lane.source, lane.target, "an outbox has only writes for other shards");
        let mut rest = writes.iter().peekable();
        while rest.peek().is_some() {
            let mut item = OutboxItem::default();
            let mut bytes = 0;
            while let Some((index, write)) = rest.next_if(|_| bytes < ITEM_BYTES || lane.is_ordered()) {
                self.results[*index] = (self.transaction.writes.len(), 0);
                bytes += write.bytes();
                item.push(write);
            }
            let key = lane.item_key(&(sender.new_id)(&lane, self.follows));
            self.transaction.writes.push(Write {
                space: OUTBOX.clone(),
                key,
                value: Some(format::encode(&item)),
            });
        }
        self.lanes.push(lane);
    }

    /// Returns the error for a transaction that also needs the shard of `other`.
    fn spanning(&self, other: &Placement) -> Obstacle {
        Obstacle::Error(StoreError::invalid(format_args!(
            "a transaction cannot span the shards {:?} and {:?}; post a message to a process on the other \
             shard instead",
            self.known.shard, other.shard
        )))
    }
}

/// The space under which a slot's shard keeps the entries of a space.
pub(super) fn stored_space(space: &Space, placement: &Placement) -> Space {
    SlotId::of_feed(space).map_or_else(|| space.clone(), |slot| slot.stored_feed(placement.move_id))
}

/// The slot that decides the shard: that of the first condition, or of the first write that is no message.
fn anchor(transaction: &Transaction) -> Option<SlotId<'_>> {
    let Transaction { conditions, writes, purges } = transaction;
    if let Some(condition) = conditions.first() {
        return slot_of_condition(condition);
    }
    match writes.iter().find(|write| !is_message(write)).or(writes.first()) {
        Some(write) => SlotId::of(&write.space, &write.key),
        None => SlotId::of_feed(&purges.first()?.0),
    }
}

fn slot_of_condition(condition: &Condition) -> Option<SlotId<'_>> {
    match condition {
        Condition::Key { space, key, .. } => SlotId::of(space, key),
        Condition::Position { space, .. } => SlotId::of_feed(space),
    }
}

/// Chooses the outbox lane of a write for another shard, or returns `None` if the write cannot be relayed.
/// Only posted messages, links of files and the writes of a `CommitPart` can take effect after their commit.
fn lane_number(write: &Write, anchor: Option<SlotId<'_>>, sender: &Sender<'_>) -> Option<u8> {
    if is_message(write) {
        return Some(sender.lane);
    }
    let is_part = !write.space.has_feed() && !write.space.name().starts_with("throng.");
    let is_link = [&FILE_OWNERS, &OWNED_FILES].contains(&&write.space);
    (is_part || is_link).then_some(Lane::ordered_number(anchor?.slot))
}

fn is_message(write: &Write) -> bool {
    write.space == MESSAGES && write.value.is_some()
}
