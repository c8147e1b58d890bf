//! The index entries and the items of a session (U35, U39, U44).
//!
//! A handler that adds a unique value may fail in its commit, so it gets a batch of its own. The batch of the
//! earlier handlers is *sealed* with the record as they have left it, and is committed first.

use std::{collections::BTreeMap, mem, ops::RangeBounds, sync::Arc};

use throng_runtime::Exit;

use super::{Batch, FailedTurn, Output, Session, turn::Work};
use crate::{
    format::{EntryId, Generation, ITEMS, Record, StoredState},
    indexes::{commit::ListCommit, list::WantedList},
    process::{DurableError, PlantedFault, request::DeliveryResult},
    server::Entries,
    store::{KeyRange, StoreError},
};

pub(super) struct Sealed {
    pub(super) batch: Batch,
    pub(super) record: Record,
}

/// The handler that has added unique values.
pub(super) struct Claimant {
    claims: Vec<EntryId>,
    call: Option<u64>,
    is_init: bool,
}

/// What a handler leaves behind whose commit was refused.
pub(crate) struct Rejected {
    pub(crate) turn: FailedTurn,
    pub(crate) is_init: bool,
}

impl Session {
    pub(crate) fn start_list(&mut self, wanted: WantedList, must_write: bool) {
        self.wanted = Some(Arc::new(wanted));
        self.next.is_changed |= must_write;
    }

    /// Takes the entries of the turn's state, if that has changed. Call it directly before `end_turn`.
    pub(crate) fn end_turn_of_list(
        &mut self,
        entries: Option<Entries>,
        state: &mut Option<StoredState>,
        version: u32,
    ) -> Result<(), DurableError> {
        let generation = self.generation();
        let (Some(before), Some(turn)) = (self.wanted.clone(), &mut self.turn) else { return Ok(()) };
        turn.count_bytes(entries.as_ref().map_or(0, Entries::bytes))?;
        // Without a record, two processes of the key would never conflict.
        let skips_default = PlantedFault::ItemsWithoutRecord.is_in(self.owner.fault);
        if generation.is_some() && state.is_none() && self.record.state.is_none() && !skips_default {
            *state = self.encoded_state.clone().map(|bytes| StoredState { version, bytes });
        }
        if entries.is_none() && generation == before.generation && !turn.is_deleted {
            return Ok(());
        }
        let has_state = !turn.is_deleted;
        let is_new = |id: &&EntryId| before.entries.as_ref().is_none_or(|known| !known.0.contains_key(id));
        let unique = entries.iter().flat_map(|entries| entries.0.keys()).filter(|id| id.is_unique());
        let claims = Vec::from_iter(unique.filter(is_new).cloned());
        if !claims.is_empty() {
            let call = if let Work::Call(number) = turn.work { Some(number) } else { None };
            let claimant = Claimant { claims, call, is_init: !turn.is_message };
            self.seal();
            self.next.is_closed = true;
            self.next.claimant = Some(Box::new(claimant));
        }
        let entries = entries.or_else(|| before.entries.clone());
        self.wanted = Some(Arc::new(WantedList { entries, generation, has_state }));
        Ok(())
    }

    /// Fails the handler of the batch in flight. The process has to end, because it has that handler's state.
    pub(crate) fn reject_in_flight(&mut self, error: &DurableError) -> Rejected {
        let claimant = self.in_flight.claimant.take().expect("only a batch with a unique value is rejected");
        self.fail(StoreError::invalid(error));
        let call = claimant.call.and_then(|number| self.open_calls.remove(&number)).map(|open| open.call);
        // The other calls are those of deferred replies, and are retried.
        let is_own = |output: &mut Output| !matches!(output, Output::Reply(call, _) if Some(call.number) != claimant.call);
        let mut outputs = Vec::from_iter(self.in_flight.outputs.extract_if(.., is_own));
        outputs.extend(self.next.outputs.extract_if(.., is_own));
        for output in &mut outputs {
            if let Output::Delivered(_, result) = output {
                *result = DeliveryResult::Failed(Exit::from(error.clone()));
            }
        }
        Rejected { turn: FailedTurn { call, outputs }, is_init: claimant.is_init }
    }

    /// The generation for a new item. The first item of a process begins one.
    pub(crate) fn generation_or(&mut self, new: impl FnOnce() -> Generation) -> Generation {
        let generation = self.generation().unwrap_or_else(new);
        if let Some(turn) = &mut self.turn {
            turn.generation = Some(Box::new(generation));
        }
        generation
    }

    pub(crate) fn generation(&self) -> Option<Generation> {
        let of_turn = self.turn.as_ref().and_then(|turn| turn.generation.as_deref().copied());
        of_turn.or(self.wanted.as_ref()?.generation)
    }

    /// The writes of items in a range that are not committed yet. `None` is a removal.
    pub(crate) fn pending_items(&self, range: &KeyRange) -> BTreeMap<Vec<u8>, Option<Vec<u8>>> {
        let mut items = BTreeMap::new();
        if range.is_empty() {
            return items;
        }
        let [start, end] =
            [&range.start, &range.end].map(|bound| bound.clone().map(|key| (ITEMS.clone(), key)));
        for batch in self.batches() {
            let writes = batch.writes.range((start.as_ref(), end.as_ref()));
            items.extend(writes.map(|((_, key), last)| (key.clone(), last.value.clone())));
        }
        for write in self.turn.iter().flat_map(|turn| &turn.writes).map(|pending| &pending.write) {
            if RangeBounds::<[u8]>::contains(&range.bounds(), write.key.as_slice()) && write.space == ITEMS {
                items.insert(write.key.clone(), write.value.clone());
            }
        }
        items
    }

    /// What the batch in flight needs of the list, if it writes.
    pub(crate) fn list_in_flight(&self) -> Option<ListCommit> {
        let wanted = self.in_flight.wanted.clone().filter(|_| self.in_flight.is_changed)?;
        let claims = self.in_flight.claimant.as_ref().map(|claimant| claimant.claims.clone());
        Some(ListCommit { wanted, claims: claims.unwrap_or_default() })
    }

    fn seal(&mut self) {
        // After a failure, turns no longer wait for room, and nothing is committed.
        if self.next.is_empty()
            || self.failure.is_some()
            || PlantedFault::UniqueSharesBatch.is_in(self.owner.fault)
        {
            return;
        }
        assert!(self.sealed.is_none(), "no turn begins while a closed batch waits");
        let batch = Batch { wanted: self.wanted.clone(), ..mem::take(&mut self.next) };
        self.sealed = Some(Box::new(Sealed { batch, record: self.record.clone() }));
    }
}
