//! The changes of a shard's record during a move, and their invariants (Z3, Z7). Pure.

use super::{
    format::{Move, Phase, ShardRecord, Transfer},
    slot_map::{Placement, SlotMaps, Slots},
};
use crate::{format::SlotId, store::Revision};

/// The smallest offset that a handover sets. Offsets depend on the wall clock, but from this value on they
/// are all encoded with the same length, so the sizes of frames repeat in a simulation.
const OFFSET_MIN: u64 = 1 << 32;

/// What a commit has to do for a write to a slot that its shard owns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WriteRule {
    Plain,
    /// The slot is being copied, so the commit also notes the written key.
    Noted,
    /// The slot is being handed over, so the commit waits for the next record.
    Frozen,
}

impl ShardRecord {
    /// Begins this shard's part of a move. Without a phase, it rules the move out.
    pub(super) fn beginning(&self, planned: &Move, phase: Option<Phase>) -> ShardRecord {
        assert!(self.transfer.is_none(), "a shard takes part in one move at a time");
        assert!(planned.id > self.last_move, "a shard begins its moves in their order");
        let transfer = phase.map(|phase| Transfer {
            durable: planned.durable.clone(),
            slots: planned.slots.clone(),
            phase,
            before: (phase == Phase::Sending).then(|| self.maps.only(&planned.durable)),
        });
        ShardRecord { last_move: planned.id, transfer, ..self.clone() }
    }

    /// Stops the writes to some of the slots that the source still has to send.
    pub(super) fn freezing(&self, planned: &Move, slots: Slots) -> ShardRecord {
        assert_eq!(
            self.phase_in(planned.id),
            Some(Phase::Sending),
            "only the source of a move freezes slots"
        );
        assert!(self.frozen.is_empty(), "a freeze ends before the next freeze begins");
        assert!(
            slots.is_subset(&self.slots_to_send(planned)),
            "a source freezes only the slots that it sends"
        );
        ShardRecord { frozen: slots, ..self.clone() }
    }

    /// Gives the frozen slots to the target. The revisions are those of this record and of the target's.
    pub(super) fn handing_over(
        &self,
        planned: &Move,
        frozen_at: Revision,
        target_at: Revision,
    ) -> ShardRecord {
        assert_eq!(
            self.phase_in(planned.id),
            Some(Phase::Sending),
            "only the source of a move hands slots over"
        );
        let durable = &planned.durable;
        let earlier = Vec::from_iter(self.frozen.iter().map(|&slot| self.maps.get(SlotId { durable, slot })));
        let source_offset = earlier.iter().map(|placement| placement.offset).max();
        // No write follows the freeze, so no user has seen a higher revision of these slots.
        let since = frozen_at.0 + source_offset.expect("only frozen slots are handed over");
        // The target's next writes have to appear above that. Its own revisions may be higher already.
        let target_offset = since.saturating_sub(target_at.0).max(OFFSET_MIN);
        assert!(
            earlier.iter().all(|placement| placement.since < since),
            "the revisions of a slot grow across a move"
        );
        let placement =
            Placement { shard: planned.to.clone(), since, offset: target_offset, move_id: planned.id };
        let mut record = self.thawed();
        record.maps.place(durable, &self.frozen, &placement);
        record
    }

    /// Takes the later placements of `maps`. It accepts slots only from the move whose entries it has.
    ///
    /// Release 0.1.3 could end a move without adopting a handover whose placement equalled the previous
    /// placement. The entries had arrived, so those slots are accepted later too.
    pub(super) fn learning(&self, own_name: &str, maps: &SlotMaps) -> ShardRecord {
        let mut record = self.clone();
        record.maps.merge(maps, |later| {
            let has_entries =
                self.phase_in(later.move_id) == Some(Phase::Receiving) || self.maps.contains(later);
            *later.shard != *own_name || has_entries
        });
        record
    }

    /// Ends a freeze, and the pause of a backup.
    pub(super) fn thawed(&self) -> ShardRecord {
        ShardRecord { frozen: Slots::new(), is_paused: false, ..self.clone() }
    }

    /// Stops sending or receiving, so that the entries of foreign slots can be removed.
    pub(super) fn cleaning(&self) -> ShardRecord {
        let transfer = self.transfer.clone().map(|transfer| Transfer { phase: Phase::Cleaning, ..transfer });
        ShardRecord { transfer, ..self.thawed() }
    }

    /// Ends this shard's part of its move.
    pub(super) fn finished(&self) -> ShardRecord {
        assert_ne!(self.phase(), Some(Phase::Sending), "a source cleans before its move ends");
        ShardRecord { transfer: None, ..self.clone() }
    }

    pub(super) fn phase(&self) -> Option<Phase> {
        self.transfer.as_ref().map(|transfer| transfer.phase)
    }

    /// Its phase, if it has an unfinished part in this move.
    pub(super) fn phase_in(&self, move_id: u64) -> Option<Phase> {
        if self.last_move == move_id { self.phase() } else { None }
    }

    /// The slots of a move that its source has not handed over yet.
    pub(super) fn slots_to_send(&self, planned: &Move) -> Slots {
        &planned.slots & &self.maps.slots_of(&planned.durable, &planned.from)
    }

    /// The slots of its move that other shards own.
    pub(super) fn slots_to_clean(&self, own_name: &str) -> Slots {
        let Some(Transfer { durable, slots, phase, .. }) = &self.transfer else { return Slots::new() };
        assert_eq!(*phase, Phase::Cleaning, "entries are removed only after the last copy");
        slots - &self.maps.slots_of(durable, own_name)
    }

    pub(super) fn write_rule(&self, SlotId { durable, slot }: SlotId<'_>) -> WriteRule {
        let is_sent = self.transfer.as_ref().is_some_and(|transfer| {
            transfer.phase == Phase::Sending && transfer.durable == durable && transfer.slots.contains(&slot)
        });
        if !is_sent {
            WriteRule::Plain
        } else if self.frozen.contains(&slot) {
            WriteRule::Frozen
        } else {
            WriteRule::Noted
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first slots of `carts`, on the shard "two".
    fn handed_over(slots: u16, since: u64) -> SlotMaps {
        let placement = Placement { shard: "two".into(), since, offset: 1, move_id: 5 };
        let mut maps = SlotMaps::default();
        maps.place("carts", &Slots::from_iter(0..slots), &placement);
        maps
    }

    /// Slots with different offsets got equal placements in two handovers. The target never adopted the
    /// second, and a later move made it look as if it had lost data.
    #[test]
    fn z7_a_target_lacks_a_handover_whose_placement_equals_the_previous_placement() {
        assert!(handed_over(32, 100).lacks_slots("two", &handed_over(96, 100)));
        assert!(!handed_over(96, 100).lacks_slots("two", &handed_over(32, 100)));
        assert!(!handed_over(32, 100).lacks_slots("three", &handed_over(96, 100)));
    }

    #[test]
    fn z3_after_its_move_a_target_adopts_such_a_handover_and_no_other() {
        let record = ShardRecord { maps: handed_over(32, 100), last_move: 5, ..ShardRecord::default() };
        assert_eq!(record.learning("two", &handed_over(96, 100)).maps, handed_over(96, 100));
        assert_eq!(record.learning("two", &handed_over(96, 101)), record);
    }

    fn sending() -> (Move, ShardRecord) {
        let planned = Move {
            id: 6,
            durable: "carts".into(),
            from: "two".into(),
            to: "three".into(),
            slots: [0, 1].into(),
        };
        let idle = ShardRecord { maps: handed_over(32, 100), ..ShardRecord::default() };
        let source = idle.beginning(&planned, Some(Phase::Sending));
        (planned, source)
    }

    #[test]
    fn z7_the_next_write_on_a_target_is_above_all_revisions_of_the_source() {
        let (planned, source) = sending();
        let frozen = source.freezing(&planned, [0].into());
        for (frozen_at, target_at) in [(1 << 50, 7), (200, 1 << 50), (200, 200)] {
            let after = frozen.handing_over(&planned, Revision(frozen_at), Revision(target_at));
            let placement = after.maps.get(SlotId { durable: "carts", slot: 0 });
            assert_eq!(placement.since, frozen_at + 1);
            assert!(target_at + 1 + placement.offset > placement.since);
            assert_eq!(after.slots_to_send(&planned), [1].into());
        }
    }

    #[test]
    #[should_panic = "only frozen slots are handed over"]
    fn z7_a_handover_without_a_freeze_breaks_an_invariant() {
        let (planned, source) = sending();
        source.handing_over(&planned, Revision(200), Revision(200));
    }
}
