//! The dispatcher of a queue: the one writer of its jobs' records.
//!
//! It works in rounds. A round consumes a page of the inbox, handles what is due, grants attempts, and
//! commits all of that at once. What it has in memory is a cache of its own commits, so after any error it
//! starts again from the store.
//!
//! It needs no claim. The live workers determine who dispatches, and the revision of the queue's record
//! fences a dispatcher whose view of them is outdated. A broken invariant ends its process, and its worker
//! starts another from the store.

mod callers;
mod closing;
mod due;
mod effects;
mod grants;
mod handover;
mod inbox;
mod index;
mod index_cache;
mod limited_lanes;
#[cfg(test)]
mod model;
mod rate;
mod records;
mod recovery;
mod retention;
mod round;
mod slots;
mod status;
mod windows;

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::Arc,
};

use throng_durable::{KeyRange, Revision, Store, StoreError, Transaction};
use throng_runtime::__private::{planted, warn_limited};
use tokio::{task::yield_now, time::sleep};

use self::{index::Index, limited_lanes::LimitedLanes, round::Round, slots::Slots, status::QueueRow};
use crate::{
    JobState,
    format::{ASSIGNMENTS, Assignment, JobRef, Key, QUEUES, QueueRecord, Record, WorkerId, decode, encode},
    limits::PRIORITY_MAX,
    members::Members,
    reading::{now, scan},
    session::{Session, Stage},
    wakeups::{Hint, Retries, Wakeups},
};

struct Dispatcher {
    session: Arc<Session>,
    store: Store,
    queue: String,
    record: QueueRecord,
    revision: Revision,
    members: Arc<Members>,
    /// The workers that have left, but may still be among the members.
    left: BTreeSet<WorkerId>,
    running: BTreeMap<JobRef, Record>,
    slots: Slots,
    index: Index,
    limited: LimitedLanes,
    /// The rounds in a row that have found more due jobs than they could make ready.
    rounds_behind: u32,
    /// For each priority, the position after the lane that had the last turn.
    turns: [Vec<u8>; PRIORITY_MAX as usize + 1],
    /// The blocked jobs from this position on have not been compared with the members.
    unblock_from: Option<Vec<u8>>,
    /// The average size of the jobs that were last read for the inbox.
    visit_bytes: usize,
    /// The jobs that it has started, until one has had a key.
    keyless_starts: Option<u32>,
    round: Round,
}

/// Dispatches a queue until another worker is to do so, or until this worker leaves.
pub(crate) async fn run(session: Arc<Session>, queue: String) {
    let mut wakeups = Wakeups::new(&session.store, &Hint::Inbox(queue.clone()));
    let row = QueueRow::register();
    let mut retries = Retries::default();
    loop {
        let result = match Dispatcher::take_over(&session, &queue).await {
            Ok(Some(dispatcher)) => dispatcher.serve(&mut wakeups, &row).await,
            other => other.map(drop),
        };
        match result {
            Ok(()) => {
                return tracing::debug!(queue, worker = session.id, "this worker leaves the queue to others");
            }
            Err(StoreError::Conflict) => tracing::debug!(queue, "another worker has dispatched the queue"),
            Err(error) => warn_limited(&queue, "dispatching the jobs of this queue failed; retrying", &error),
        }
        retries.pause(&session.store).await;
    }
}

impl Dispatcher {
    /// Fences the previous dispatcher, and loads the queue. Returns `None` if this worker is not to dispatch.
    async fn take_over(session: &Arc<Session>, queue: &str) -> Result<Option<Dispatcher>, StoreError> {
        let store = &session.store;
        let stored = store.get(&QUEUES, queue.as_bytes()).await?;
        // The members are read after the record, so they include each live worker that has an assignment.
        let members = session.membership.refresh(store).await?;
        if members.dispatcher(queue) != Some(session.id) {
            return Ok(None);
        }
        let mut record: QueueRecord =
            stored.as_ref().map_or(Ok(Default::default()), |entry| decode(&entry.value))?;
        record.dispatcher = session.id;
        members.update_limits(queue, &mut record);
        let unchanged = Transaction::new().require(&QUEUES, queue, stored.map(|entry| entry.revision));
        let revision = store.commit_from_reserve(unchanged.put(&QUEUES, queue, encode(&record))).await?[0];
        tracing::debug!(queue, worker = session.id, "this worker dispatches the queue");
        let mut dispatcher = Dispatcher {
            session: session.clone(),
            store: store.clone(),
            queue: queue.to_owned(),
            record,
            revision,
            members: Arc::default(),
            left: BTreeSet::new(),
            running: BTreeMap::new(),
            slots: Slots::default(),
            index: Index::new(store, queue),
            limited: LimitedLanes::default(),
            rounds_behind: 0,
            turns: Default::default(),
            unblock_from: None,
            visit_bytes: 0,
            keyless_starts: Some(0),
            round: Round::default(),
        };
        dispatcher.load_running().await?;
        Ok(Some(dispatcher))
    }

    async fn load_running(&mut self) -> Result<(), StoreError> {
        let mut jobs = Vec::new();
        let mut pages = scan(&self.store, &ASSIGNMENTS, KeyRange::prefix(Key::queue(&self.queue)));
        while let Some(page) = pages.next_page().await? {
            for entry in page {
                if let Assignment::Run { job, .. } = decode(&entry.value)? {
                    jobs.push(job);
                }
            }
        }
        let records = self.read_records(&jobs).await?;
        for (job, record) in jobs.into_iter().zip(records) {
            let Some(record) = record else { continue };
            let Some(grant) = record.grant() else { continue };
            if !planted!(self.session.fault, CountsStartAtZero) {
                self.slots.take(&job, &record.spec.key, grant.worker);
            }
            self.running.insert(job, record);
        }
        Ok(())
    }

    async fn serve(mut self, wakeups: &mut Wakeups, row: &QueueRow) -> Result<(), StoreError> {
        let mut members = self.session.membership.latest.subscribe();
        let mut stage = self.session.stage.subscribe();
        loop {
            let is_leaving = *stage.borrow_and_update() == Stage::Leaving;
            let latest = members.borrow_and_update().clone();
            if latest.dispatcher(&self.queue) != Some(self.session.id) {
                return Ok(());
            }
            let round = self.run_round(latest).await?;
            row.update(&mut self, &round).await?;
            if is_leaving && round.has_all_reports {
                return Ok(());
            }
            if round.has_more {
                yield_now().await;
                continue;
            }
            let pause = round.wake_at.map(|due| due.since(now(&self.store)));
            tokio::select! {
                biased;
                () = wakeups.next() => {}
                _ = members.changed() => {}
                _ = stage.changed() => {}
                () = sleep(pause.unwrap_or_default()), if pause.is_some() => {}
            }
        }
    }

    /// Decides one round, and commits it.
    ///
    /// The members were read before the inbox, so the inbox has the last reports of a dead worker.
    async fn run_round(&mut self, members: Arc<Members>) -> Result<Round, StoreError> {
        let limits = (self.record.limits, self.record.limits_until);
        self.adopt(members);
        self.consume_inbox().await?;
        if self.round.has_all_reports {
            self.recover_lost().await?;
            self.wake_due().await?;
            self.unblock().await?;
            self.remove_expired().await?;
            self.grant().await?;
        }
        self.note_next_due().await?;
        let mut round = mem::take(&mut self.round);
        let mut writes = round.take_writes();
        writes.extend(self.index.take_writes());
        if !writes.is_empty() || limits != (self.record.limits, self.record.limits_until) {
            let conditions = mem::take(&mut round.conditions);
            self.commit(Transaction { conditions, writes, ..Transaction::new() }).await?;
            round.announce(&self.store);
            // Only a commit proves that no other dispatcher has changed the jobs.
            if !planted!(self.session.fault, CountsStartAtZero) {
                assert_eq!(self.slots.len(), self.running.len(), "each running job has one slot");
            }
        }
        Ok(round)
    }

    fn adopt(&mut self, members: Arc<Members>) {
        if Arc::ptr_eq(&members, &self.members) {
            return;
        }
        self.left.retain(|worker| members.workers.contains_key(worker));
        members.update_limits(&self.queue, &mut self.record);
        self.limited = LimitedLanes::default();
        self.unblock_from = Some(Key::state(&self.queue, JobState::Blocked).0);
        tracing::debug!(queue = self.queue, workers = members.workers.len(), "the workers have changed");
        self.members = members;
    }

    async fn commit(&mut self, transaction: Transaction) -> Result<(), StoreError> {
        let transaction = transaction.require(&QUEUES, &*self.queue, Some(self.revision));
        let transaction = transaction.put(&QUEUES, &*self.queue, encode(&self.record));
        let revisions = self.store.commit_from_reserve(transaction).await?;
        self.revision = *revisions.last().expect("the last write is that of the queue's record");
        Ok(())
    }

    /// The size of this round's commit so far.
    fn bytes(&self) -> usize {
        self.round.bytes + self.index.bytes()
    }

    /// Whether a part of the round may make another change. Otherwise the next round follows at once.
    fn has_room(&mut self, bytes_max: usize) -> bool {
        let has_room = self.bytes() < bytes_max;
        self.round.has_more |= !has_room;
        has_room
    }
}
