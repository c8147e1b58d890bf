//! The session of one process: decides what is committed, and which replies may leave (U10 to U16).
//!
//! ```text
//!   turn ──succeeds──► next batch ──begin_commit──► batch in flight ──finish_commit──► outputs leave
//!     └──fails──► dropped                                  └──fail──► calls are retried, casts are lost
//! ```
//!
//! It is pure: it has no clock and no store, and runs no user code. The [gate](super::gate) carries its
//! decisions out.

mod batch;
mod calls;
mod copies;
mod derived;
mod effect_ids;
mod err_reply;
mod fallbacks;
#[cfg(test)]
mod tests;
mod timers;
mod turn;

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    ops::RangeBounds,
    sync::Arc,
    time::Duration,
};

use throng_runtime::{__private::planted, Exit};

use self::{
    batch::{Batch, computed_writes},
    calls::OpenCall,
    derived::Sealed,
    turn::Work,
};
pub(crate) use self::{
    batch::{FailedTurn, Output},
    calls::expiry,
    copies::COMMIT_DELAY_MAX,
    derived::Rejected,
    turn::{ChangedState, Turn},
};
use super::{
    changes::{ComputedWrites, DerivedWrites, PendingWrite},
    request::{Call, Delivery, DeliveryResult, Payload, Request},
};
use crate::{
    format::{
        self, Blob, CallId, EXPIRY, Expiry, ExpiryKey, MessageId, PROCESSES, Record, StoredState, process_key,
    },
    planted_fault::PlantedFault,
    store::{Condition, KeyRange, Revision, Space, StoreError, Transaction, Write},
    time::Timestamp,
};

/// The process waits while this many replies and effects are held (U10).
const HELD_MAX: usize = 1_024;
/// The process waits while its batches have this many bytes, so that one more handler fits into a
/// transaction.
const HELD_BYTES_MAX: usize = 256 << 10;
/// Expiries of records are rounded up to this step, so that the commits of one key share their entry.
const EXPIRY_STEP_MICROS: u64 = 60_000_000;

/// Whose session it is.
pub(crate) struct Owner {
    pub(crate) name: Arc<str>,
    pub(crate) key: Arc<str>,
    pub(crate) incarnation: u64,
    /// Whether all calls are attempts of routes, which say themselves what they await.
    pub(crate) is_distributed: bool,
    pub(super) keep_replies_for: Duration,
    /// The condition that its exclusive process still has the claim.
    pub(crate) claim: Option<Box<Condition>>,
    pub(crate) fault: Option<PlantedFault>,
}

pub(crate) struct Session {
    owner: Owner,
    /// The revision of the stored record.
    revision: Option<Revision>,
    /// The record after all finished turns.
    record: Record,
    /// The encoded state after all finished turns, from its load. It differs from the record for a default
    /// state, and lacks the fields that the type does not know.
    pub(crate) encoded_state: Option<Blob>,
    pub(crate) turn: Option<Turn>,
    /// The derived writes after all finished turns.
    derived: Option<Arc<dyn DerivedWrites>>,
    next: Batch,
    /// It comes before the next batch.
    sealed: Option<Box<Sealed>>,
    in_flight: Batch,
    /// Boxed, because each node of a map has room for eleven values.
    open_calls: BTreeMap<u64, Box<OpenCall>>,
    /// The idempotency keys of the open calls whose replies are deferred.
    deferred_keys: BTreeSet<Arc<str>>,
    /// The numbers of the open calls of routes whose replies are deferred.
    deferred_calls: BTreeMap<CallId, u64>,
    /// The attempt that another has just replaced. Dropping it runs telemetry handlers, so no lock may be
    /// held.
    pub(crate) replaced_attempt: Option<Box<Call>>,
    /// Why the process ends, once a turn has failed or the process has ended.
    end: Option<Exit>,
    /// The error of the store. No output leaves after it.
    failure: Option<StoreError>,
}

/// What a session that has ended did not finish.
pub(crate) struct Unfinished {
    /// The calls to retry, in their order.
    pub(crate) calls: Vec<Call>,
    /// The stored messages and the cast that are handled again, after a conflict.
    pub(super) repeats: Vec<Request>,
    pub(super) outputs: Vec<Output>,
    /// The number of handlers whose changes are lost, without an error for their senders.
    pub(crate) lost: usize,
}

impl Session {
    pub(crate) fn new(owner: Owner, stored: Option<(Record, Revision)>) -> Session {
        let (record, revision) = stored.unzip();
        Session {
            owner,
            revision,
            record: record.unwrap_or_default(),
            encoded_state: None,
            turn: None,
            derived: None,
            next: Batch::default(),
            sealed: None,
            in_flight: Batch::default(),
            open_calls: BTreeMap::new(),
            deferred_keys: BTreeSet::new(),
            deferred_calls: BTreeMap::new(),
            replaced_attempt: None,
            end: None,
            failure: None,
        }
    }

    /// Notes that no handler runs in this turn.
    pub(crate) fn skip_turn(&mut self) {
        if let Some(turn) = &mut self.turn {
            turn.is_read_only = true;
        }
    }

    /// Notes that the turn's ticket has found no request, so that it does not delay the passivation.
    pub(crate) fn skip_ticket(&mut self) {
        if let Some(turn) = &mut self.turn {
            turn.is_message = false;
        }
    }

    /// Lets this turn save the state if the store has an older version of it (U49).
    pub(crate) fn save_if_older(&mut self, version: u32) {
        let Some(turn) = &mut self.turn else { return };
        turn.is_migration = true;
        if self.record.state.as_ref().is_some_and(|state| state.version < version) {
            // No state is empty, so it counts as changed.
            self.encoded_state = Some(Blob::default());
        }
    }

    pub(crate) fn begin_cast(&mut self, cast: Payload) {
        if let Some(turn) = &mut self.turn {
            turn.work = Work::Cast(cast);
        }
    }

    pub(crate) fn begin_delivery(&mut self, delivery: Delivery) {
        if let Some(turn) = &mut self.turn {
            turn.work = Work::Delivery(delivery);
            turn.is_read_only = true;
        }
    }

    /// Removes the turn's stored message in the turn's commit. Returns false if its timer was replaced or
    /// cancelled.
    pub(crate) fn receive(
        &mut self,
        space: &'static Space,
        key: Vec<u8>,
        at: Revision,
        timer: Option<&str>,
    ) -> bool {
        let is_current = |name| self.timer(name).is_some_and(|timer| Some(timer.id) == self.message_id());
        let is_wanted = timer.is_none_or(is_current);
        if let (true, Some(name)) = (is_wanted, timer) {
            self.cancel_timer(name);
        }
        let Some(turn) = &mut self.turn else { return false };
        if is_wanted && !planted!(self.owner.fault, PendingCommitsIgnored) {
            turn.conditions.push(Condition::Key {
                space: space.clone(),
                key: key.clone(),
                revision: Some(at),
            });
        }
        turn.writes.push(PendingWrite::new(space, key, None));
        turn.is_read_only = !is_wanted;
        is_wanted
    }

    /// Undoes [`receive`](Self::receive), and reports the message as failed. Returns false if the turn has no
    /// stored message.
    pub(crate) fn refuse_delivery(&mut self, reason: &Exit) -> bool {
        let turn = self.turn.take_if(|turn| matches!(turn.work, Work::Delivery(_)));
        let Some(Turn { work: Work::Delivery(delivery), replies, mut outputs, .. }) = turn else {
            return false;
        };
        outputs.push(Output::Delivered(delivery, DeliveryResult::Failed(reason.clone())));
        let turn = self.turn.insert(Turn::new(false));
        turn.is_read_only = true;
        // A task may have sent deferred replies meanwhile.
        turn.replies = replies;
        turn.outputs = outputs;
        true
    }

    /// Removes the state and all timers at the end of the turn.
    pub(crate) fn delete(&mut self) {
        if let Some(turn) = &mut self.turn {
            turn.is_deleted = true;
        }
    }

    /// Holds an output until the commit of the running turn, or of the turns before.
    pub(super) fn hold(&mut self, output: Output) {
        self.turn.as_mut().map_or(&mut self.next.outputs, |turn| &mut turn.outputs).push(output);
    }

    /// Adds a turn that has succeeded to the next batch. `state` is its state, if that has changed.
    pub(crate) fn end_turn(&mut self, state: Option<ChangedState>, now: Timestamp) {
        self.cancel_timers_if_deleted();
        let Some(mut turn) = self.turn.take() else { return };
        self.take_derived(&mut turn);
        let has_computed_writes = computed_writes(&turn.outputs).next().is_some();
        let has_fallback = turn.outputs.iter().any(|output| matches!(output, Output::Fallback(_)));
        let has_writes = !turn.writes.is_empty() || has_computed_writes || has_fallback;
        let is_changed = state.is_some() || turn.is_deleted || has_writes;
        let can_conflict = computed_writes(&turn.outputs).any(|writes| writes.can_conflict());
        self.next.is_closed |= can_conflict;
        self.next.bytes += turn.computed_bytes;
        if turn.is_deleted {
            self.record.state = None;
        } else if let Some(ChangedState { stored, known }) = state {
            self.encoded_state = Some(known);
            self.record.state = Some(stored);
        }
        if let Some(timers) = turn.timers {
            self.record.timers = timers;
        }
        self.next.is_changed |= is_changed;
        self.next.conditions.extend(turn.conditions);
        for write in turn.writes {
            self.next.write(write);
        }
        self.next.outputs.extend(turn.outputs);
        match turn.work {
            Work::Cast(cast) if can_conflict => self.next.repeatable_cast = Some(Box::new(cast)),
            Work::Unacknowledged | Work::Cast(_) => {
                self.next.unacknowledged += usize::from(is_changed && turn.is_message);
            }
            Work::Call(number) => {
                let has_reply =
                    turn.replies.iter().any(|(replied, outcome)| *replied == number && outcome.is_ok());
                self.end_call(number, is_changed, !has_reply, now);
            }
            Work::Delivery(delivery) => {
                let result =
                    if turn.is_read_only { DeliveryResult::Obsolete } else { DeliveryResult::Handled };
                self.next.outputs.push(Output::Delivered(delivery, result));
            }
        }
        for (number, outcome) in turn.replies {
            self.settle(number, outcome, now);
        }
    }

    /// Drops the running turn, and takes no further outputs. Returns what has to be abandoned.
    pub(crate) fn end(&mut self, reason: &Exit) -> FailedTurn {
        self.end.get_or_insert_with(|| reason.clone());
        let Some(Turn { work, mut outputs, .. }) = self.turn.take() else { return FailedTurn::default() };
        let mut call = None;
        let is_conflict = self.failure == Some(StoreError::Conflict);
        let can_conflict = computed_writes(&outputs).any(|writes| writes.can_conflict());
        match work {
            // The handler has found the result of its earlier computed writes outdated.
            Work::Cast(cast) if is_conflict && can_conflict => {
                self.next.repeatable_cast = Some(Box::new(cast));
            }
            Work::Cast(_) => self.next.unacknowledged += usize::from(self.failure.is_some()),
            Work::Unacknowledged => {}
            // After an error of the store, the turn is not to blame: its call stays open, and is retried.
            Work::Call(_) if self.failure.is_some() => {}
            Work::Call(number) => call = self.open_calls.remove(&number).map(|open| open.call),
            // It is repeated with the deliveries of the batch, which is never committed.
            Work::Delivery(delivery) if is_conflict => {
                self.next.outputs.push(Output::Delivered(delivery, DeliveryResult::Handled));
            }
            Work::Delivery(delivery) => {
                let result = match self.failure {
                    Some(_) => DeliveryResult::StoreFailed,
                    None => DeliveryResult::Failed(reason.clone()),
                };
                outputs.push(Output::Delivered(delivery, result));
            }
        }
        FailedTurn { call, outputs }
    }

    /// Returns the transaction for the next batch, if there is one.
    pub(super) fn begin_commit(&mut self, now: Timestamp) -> Option<Transaction> {
        if self.next.is_empty() || self.failure.is_some() {
            return None;
        }
        assert!(self.in_flight.is_empty(), "a process commits one batch at a time");
        let (batch, sealed_record) = match self.sealed.take() {
            Some(sealed) => (sealed.batch, Some(sealed.record)),
            None => (Batch { derived: self.derived.clone(), ..mem::take(&mut self.next) }, None),
        };
        self.in_flight = batch;
        let key = process_key(&self.owner.name, &self.owner.key);
        let mut transaction = Transaction::new().require(&PROCESSES, key.clone(), self.revision);
        transaction.conditions.append(&mut self.in_flight.conditions);
        transaction.conditions.extend(self.owner.claim.as_deref().cloned());
        if !self.in_flight.is_changed {
            return Some(transaction);
        }
        if sealed_record.is_none() {
            self.prune_calls(now);
        }
        let record = sealed_record.as_ref().unwrap_or(&self.record);
        let value = (*record != Record::default()).then(|| format::encode(record));
        self.in_flight.has_record = value.is_some();
        transaction.writes.push(Write { space: PROCESSES.clone(), key, value });
        if let Some(expires) = record.calls.expires()
            && record.has_only_calls()
        {
            let time = Timestamp(expires.max(now).0.next_multiple_of(EXPIRY_STEP_MICROS));
            let expiry = ExpiryKey { time, key: &self.owner.key, of: Expiry::Record };
            transaction = transaction.put(&EXPIRY, expiry.encode(&self.owner.name), []);
        }
        for ((space, key), last) in &self.in_flight.writes {
            transaction.writes.push(Write {
                space: space.clone(),
                key: key.clone(),
                value: last.value.clone(),
            });
        }
        Some(transaction)
    }

    /// Takes the revisions of the batch in flight, and returns its outputs.
    pub(super) fn finish_commit(&mut self, revisions: &[Revision]) -> Vec<Output> {
        // Before the batch is taken, so that its callers learn that the outcome is unknown.
        let has_grown = revisions.first().copied() > self.revision;
        assert!(
            has_grown || !self.in_flight.has_record,
            "the revisions of a record grow: {revisions:?} after {:?}",
            self.revision
        );
        let batch = mem::take(&mut self.in_flight);
        if batch.is_changed {
            self.revision = revisions.first().copied().filter(|_| batch.has_record);
        }
        if !self.owner.is_distributed {
            // The caller is on this node, so no late copy of an answered call can arrive.
            for number in batch.call_numbers() {
                self.record.calls.forget(self.local_id(number));
            }
        }
        if self.open_calls.is_empty() && self.next.is_empty() {
            // The process may stay idle now, and a map keeps its last node until it is cleared.
            self.open_calls.clear();
        }
        batch.outputs
    }

    /// What has to be committed with the transaction of the batch in flight.
    pub(super) fn computed_in_flight(&self) -> Vec<Arc<dyn ComputedWrites>> {
        computed_writes(&self.in_flight.outputs).cloned().collect()
    }

    /// The computed writes of the running handler, if a handler runs.
    pub(crate) fn computed_in_turn(&self) -> Option<Vec<Arc<dyn ComputedWrites>>> {
        Some(computed_writes(&self.turn.as_ref()?.outputs).cloned().collect())
    }

    /// Whether no finished turn waits for the store.
    pub(super) fn is_committed(&self) -> bool {
        self.failure.is_some() || (self.next.is_empty() && self.in_flight.is_empty())
    }

    /// The outputs of the batch in flight, for the planted fault that sends them early.
    pub(super) fn take_outputs_early(&mut self) -> Vec<Output> {
        match planted!(self.owner.fault, NoGate) {
            true => mem::take(&mut self.in_flight.outputs),
            false => Vec::new(),
        }
    }

    pub(crate) fn fail(&mut self, error: StoreError) {
        match &self.failure {
            Some(_) if !matches!(error, StoreError::Unconfirmed(_)) => {}
            _ => self.failure = Some(error),
        }
    }

    /// Takes what is left after the [end](Self::end) and the last commit.
    pub(super) fn take_unfinished(&mut self, may_repeat: bool) -> Unfinished {
        assert!(self.end.is_some(), "calls are retried only after their process has ended");
        let repeats_work = may_repeat && self.failure == Some(StoreError::Conflict);
        let mut in_flight = mem::take(&mut self.in_flight);
        if let Some(sealed) = self.sealed.take() {
            in_flight.unacknowledged += sealed.batch.unacknowledged;
            in_flight.outputs.extend(sealed.batch.outputs);
        }
        let next = mem::take(&mut self.next);
        let mut calls =
            Vec::from_iter(mem::take(&mut self.open_calls).into_values().map(|open| open.into_call()));
        let mut repeats = Vec::new();
        let mut lost = in_flight.unacknowledged + next.unacknowledged;
        for cast in in_flight.repeatable_cast.into_iter().chain(next.repeatable_cast) {
            match repeats_work {
                true => repeats.push(Request::Cast(*cast, None)),
                false => lost += 1,
            }
        }
        let mut outputs = Vec::new();
        for output in in_flight.outputs.into_iter().chain(next.outputs) {
            match output {
                Output::Reply(call, _) => calls.push(call),
                Output::Delivered(delivery, DeliveryResult::Handled | DeliveryResult::Obsolete)
                    if repeats_work =>
                {
                    repeats.push(Request::Delivery(Box::new(delivery)));
                }
                other => outputs.push(other),
            }
        }
        calls.sort_by_key(|call| call.number);
        for call in &mut calls {
            call.is_retry = true;
            if let Some(error @ StoreError::Unconfirmed(_)) = &self.failure {
                call.unconfirmed = Some(error.clone());
            }
        }
        Unfinished { calls, repeats, outputs, lost }
    }

    /// The write of a key that is not committed yet. The inner `None` is a removal.
    pub(crate) fn pending_write(&self, space: &Space, key: &[u8]) -> Option<Option<Vec<u8>>> {
        if planted!(self.owner.fault, PendingCommitsIgnored) {
            return None;
        }
        let key = (space.clone(), key.to_vec());
        self.batches().rev().find_map(|batch| batch.writes.get(&key)).map(|last| last.value.clone())
    }

    /// The writes in a range that are not committed yet. `None` is a removal.
    pub(crate) fn pending_writes(
        &self,
        space: &Space,
        range: &KeyRange,
    ) -> BTreeMap<Vec<u8>, Option<Vec<u8>>> {
        let mut pending = BTreeMap::new();
        if range.is_empty() {
            return pending;
        }
        let [start, end] =
            [&range.start, &range.end].map(|bound| bound.clone().map(|key| (space.clone(), key)));
        for batch in self.batches() {
            let writes = batch.writes.range((start.as_ref(), end.as_ref()));
            pending.extend(writes.map(|((_, key), last)| (key.clone(), last.value.clone())));
        }
        for write in self.turn.iter().flat_map(|turn| &turn.writes).map(|one| &one.write) {
            if RangeBounds::<[u8]>::contains(&range.bounds(), write.key.as_slice()) && write.space == *space {
                pending.insert(write.key.clone(), write.value.clone());
            }
        }
        pending
    }

    pub(crate) fn stored_state(&self) -> Option<StoredState> {
        self.record.state.clone()
    }

    /// The id of the stored message that the running turn handles.
    pub(crate) fn message_id(&self) -> Option<MessageId> {
        match &self.turn.as_ref()?.work {
            Work::Delivery(delivery) => Some(delivery.message.id),
            _ => None,
        }
    }

    /// Why the process ends. No further output may be held.
    pub(super) fn exit_reason(&self) -> Option<&Exit> {
        self.end.as_ref()
    }

    pub(crate) fn failure(&self) -> Option<&StoreError> {
        self.failure.as_ref()
    }

    pub(super) fn has_batch(&self) -> bool {
        !self.next.is_empty()
    }

    /// Whether the next turn may begin. After a failure it may, so that the process finds its request to
    /// stop.
    pub(crate) fn has_room(&self) -> bool {
        let held = self.next.outputs.len() + self.in_flight.outputs.len();
        let is_full = held >= HELD_MAX || self.next.bytes + self.in_flight.bytes >= HELD_BYTES_MAX;
        self.failure.is_some() || !(is_full || self.next.is_closed || self.in_flight.is_closed)
    }

    /// Whether no handler runs, and no caller waits for a deferred reply.
    pub(crate) fn is_idle(&self) -> bool {
        self.turn.is_none() && !self.open_calls.values().any(|open| open.call.caller.is_waiting())
    }

    /// The batches that are not committed, the oldest first.
    fn batches(&self) -> impl DoubleEndedIterator<Item = &Batch> {
        let sealed = self.sealed.as_ref().map(|sealed| &sealed.batch);
        [Some(&self.in_flight), sealed, Some(&self.next)].into_iter().flatten()
    }

    /// Drops the replies that no caller can ask for again. Queued calls have higher numbers than all that
    /// were taken.
    fn prune_calls(&mut self, now: Timestamp) {
        let awaited = self.in_flight.call_numbers().chain(self.open_calls.keys().next().copied());
        if let Some(lowest) = awaited.min()
            && !self.owner.is_distributed
        {
            self.record.calls.confirm_below(self.local_id(lowest));
        }
        let record = &mut self.record;
        let has_dropped = record.calls.expire(now, self.owner.incarnation);
        // A time from a clock that was ahead would otherwise count as a suspend at each start.
        record.pruned_at = if has_dropped { Some(now) } else { record.pruned_at.map(|at| at.min(now)) };
        if record.has_only_calls() && record.calls.is_empty() {
            // An empty record is removed.
            record.pruned_at = None;
        }
    }
}
