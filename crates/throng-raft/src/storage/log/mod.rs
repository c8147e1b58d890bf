//! The log of a voter.
//!
//! Appended entries can be read at once, from memory. One writer syncs all waiting changes together,
//! in their order. Memory keeps the entries that the log's file lacks, and a few of the last.

mod raft_storage;

use std::{
    collections::{BTreeMap, VecDeque},
    io, mem,
    ops::{Range, RangeBounds},
    sync::Arc,
    time::Duration,
};

use openraft::{EntryPayload, storage::IOFlushed};
use parking_lot::Mutex;
use throng_store::__private::Connection;
use tokio::{
    sync::{Notify, oneshot},
    time::Instant,
};

use super::{
    Replica,
    database::Database,
    log_file::{self, Change, Contents, Identity},
    log_sizes::LogSizes,
    log_tail::{Place, Tail},
};
use crate::types::{Entry, LogId, Types, Vote, VoterId};

/// A read ends with the entry that brings it to this size. It is also the size of a message with entries.
const READ_BYTES: usize = 1 << 20;
const CACHED_BYTES_MAX: usize = 4 << 20;
/// About what an entry takes besides its batch.
const ENTRY_BYTES: usize = 100;

/// A disk counts as slow when this many syncs in a row are.
const SYNCS_TIMED: usize = 3;

#[derive(Clone)]
pub(crate) struct Log(Arc<Shared>);

struct Shared {
    database: Arc<Database>,
    /// It is locked during each sync.
    tail: Mutex<Tail>,
    state: Mutex<State>,
    has_work: Notify,
    /// Changes of the identity take turns, so that none undoes another.
    identity_turn: tokio::sync::Mutex<()>,
}

struct State {
    identity: Identity,
    vote: Option<Vote>,
    purged: Option<LogId>,
    sizes: LogSizes,
    /// The last entries. The file has all that come before them.
    cached: BTreeMap<u64, Entry>,
    cached_bytes: usize,
    /// The first index that the file may lack.
    missing_from: u64,
    waiting: Vec<(Change, Waiter)>,
    last: Option<LogId>,
    /// The index of the last entry that began a term, changed the membership, or was there at the start.
    last_barrier: u64,
    /// When the last syncs ended, and how long they took.
    syncs: VecDeque<(Instant, Duration)>,
    /// It says how far the log must not be truncated.
    replica: Option<Replica>,
    /// The number of applied entries that a leader wanted to replace.
    lost_entries: u64,
}

enum Waiter {
    Nobody,
    Raft(IOFlushed<Types>),
    Caller(oneshot::Sender<io::Result<()>>),
}

impl Log {
    pub(super) fn new(
        database: Arc<Database>,
        tail: Tail,
        Contents { identity, vote, purged, sizes }: Contents,
    ) -> Log {
        let state = State {
            identity,
            vote,
            purged,
            last_barrier: sizes.excess(0).unwrap_or(0),
            sizes,
            cached: BTreeMap::new(),
            cached_bytes: 0,
            missing_from: 0,
            waiting: Vec::new(),
            last: None,
            syncs: VecDeque::new(),
            replica: None,
            lost_entries: 0,
        };
        Log(Arc::new(Shared {
            database,
            tail: Mutex::new(tail),
            state: Mutex::new(state),
            has_work: Notify::new(),
            identity_turn: tokio::sync::Mutex::default(),
        }))
    }

    /// Writes the changes of all handles, until the file fails.
    pub(crate) async fn write_changes(&self) -> io::Error {
        let mut last_appended = None;
        loop {
            let waiting = mem::take(&mut self.0.state.lock().waiting);
            if waiting.is_empty() {
                self.0.has_work.notified().await;
                continue;
            }
            let (changes, waiters): (Vec<_>, Vec<_>) = waiting.into_iter().unzip();
            let appended = changes.iter().rev().find_map(|change| match change {
                Change::Append(entries) => entries.last().map(|entry| entry.log_id),
                _ => None,
            });
            last_appended = appended.or(last_appended);
            let began = Instant::now();
            let may_have_tail = self.is_upgraded();
            let write = self.on_tail(move |tail, connection| tail.write(connection, changes, may_have_tail));
            let written = self.0.database.sync(write).await;
            self.0.state.lock().note_sync(began);
            if let (Ok(Place::File), Some(last)) = (&written, last_appended) {
                self.0.state.lock().mark_in_file(last);
            }
            let written = written.map(drop);
            for waiter in waiters {
                waiter.answer(&written);
            }
            if let Err(error) = written {
                return error;
            }
        }
    }

    /// Makes an operation on the log's file of one that also needs its tail.
    fn on_tail<T, F: FnOnce(&mut Tail, &Connection) -> Result<T, redb::Error>>(
        &self,
        operation: F,
    ) -> impl FnOnce(&Connection) -> Result<T, redb::Error> + use<T, F> {
        let shared = self.0.clone();
        move |connection| operation(&mut shared.tail.lock(), connection)
    }

    /// Whether the log may have a tail (U123).
    pub(crate) fn is_upgraded(&self) -> bool {
        self.0.state.lock().identity.is_upgraded
    }

    pub(crate) fn identity(&self) -> Identity {
        self.0.state.lock().identity.clone()
    }

    /// The identity changes when it is synced.
    pub(crate) async fn change_identity(&self, change: impl FnOnce(&mut Identity)) -> io::Result<()> {
        let _turn = self.0.identity_turn.lock().await;
        let mut identity = self.identity();
        change(&mut identity);
        self.write(Change::Identity(identity.clone())).await?;
        self.0.state.lock().identity = identity;
        Ok(())
    }

    /// Allows a tail from now on.
    pub(crate) async fn upgrade(&self) -> io::Result<()> {
        if self.is_upgraded() {
            return Ok(());
        }
        self.change_identity(|identity| identity.is_upgraded = true).await
    }

    pub(super) async fn scrub_tail(&self) -> io::Result<()> {
        self.0.database.run(self.on_tail(Tail::scrub)).await
    }

    /// Removes the tail, which may still have the data of purged entries.
    pub(super) async fn end_tail(&self) -> io::Result<()> {
        self.0.database.sync(self.on_tail(Tail::end)).await
    }

    /// Completes the log's file, so that earlier releases can open it. It blocks.
    pub(super) fn close_tail(&self) -> io::Result<()> {
        if self.0.tail.lock().is_released() {
            return Ok(());
        }
        let close = self.on_tail(|tail, connection| {
            let ended = tail.end(connection);
            tail.release();
            ended
        });
        // A file that was overwritten must not be written to.
        let closed = self.0.database.block_on(|_| Ok(())).and_then(|()| self.0.database.block_on(close));
        self.release_tail();
        closed
    }

    /// It waits for a running sync.
    pub(super) fn release_tail(&self) {
        self.0.tail.lock().release();
    }

    /// As [`release_tail`](Self::release_tail), unless a sync runs. Returns whether it has released the tail.
    pub(super) fn try_release_tail(&self) -> bool {
        self.0.tail.try_lock().map(|mut tail| tail.release()).is_some()
    }

    /// Syncs the first entry of a blank log, before openraft starts.
    pub(crate) async fn initialize(&self, entry: Entry) -> io::Result<()> {
        assert!(self.is_blank(), "a log is initialized once");
        self.0.state.lock().sizes.push(entry.log_id.index, size(&entry));
        self.write(Change::Append(vec![entry])).await
    }

    /// Whether it has no vote, and has never had an entry.
    pub(crate) fn is_blank(&self) -> bool {
        let state = self.0.state.lock();
        state.vote.is_none() && state.purged.is_none() && state.sizes.excess(0).is_none()
    }

    /// The index after its last entry.
    pub(super) fn end(&self) -> u64 {
        let state = self.0.state.lock();
        state.sizes.excess(0).max(state.purged.map(|purged| purged.index)).map_or(0, |last| last + 1)
    }

    /// The last index that has to be purged, so that at most this many bytes remain.
    pub(crate) fn excess(&self, bytes_max: u64) -> Option<u64> {
        self.0.state.lock().sizes.excess(bytes_max)
    }

    /// The id of the last entry, once openraft has started.
    pub(crate) fn last_entry(&self) -> Option<LogId> {
        let state = self.0.state.lock();
        state.last.max(state.purged)
    }

    /// Waits until all earlier changes are synced. It syncs even if there are none.
    pub(crate) async fn flush(&self) -> io::Result<()> {
        self.write(Change::Append(Vec::new())).await
    }

    /// When the last sync ended, and how long it took.
    pub(crate) fn last_sync(&self) -> Option<(Instant, Duration)> {
        self.0.state.lock().syncs.back().copied()
    }

    /// Whether each of the last syncs took longer than this.
    pub(crate) fn syncs_take_longer_than(&self, limit: Duration) -> bool {
        let syncs = &self.0.state.lock().syncs;
        syncs.len() == SYNCS_TIMED && syncs.iter().all(|(_, took)| *took > limit)
    }

    /// The number of applied entries that a leader wanted to replace, so the other voters have lost them
    /// (U60).
    pub(crate) fn lost_entries(&self) -> u64 {
        self.0.state.lock().lost_entries
    }

    /// Fails if a leader has this entry where the replica has applied another. openraft takes the entries
    /// that it has applied for equal, without a look.
    pub(crate) fn check_leaders_entry(&self, leader: Vote, id: LogId) -> io::Result<()> {
        let mut state = self.0.state.lock();
        let applied = state.replica.as_ref().and_then(Replica::last_applied);
        // The replica applies entries meanwhile, so this one reading has to decide.
        let differs = |applied: LogId| {
            (id.index == applied.index && id != applied) || (id.index < applied.index && id > applied)
        };
        // A deposed leader may have entries that were never committed.
        let applied = applied.filter(|applied| leader.leader_id >= applied.leader_id);
        if applied.is_some_and(differs) { state.check_truncation(id.index) } else { Ok(()) }
    }

    /// Whether this voter is the only voter, and its replica has each acknowledged commit (U3).
    ///
    /// Another voter can commit only under a later membership, which this log would have first. And an
    /// entry of this voter's own term and run is acknowledged only after it was applied.
    pub(crate) fn is_led_alone_by(&self, id: VoterId) -> bool {
        let state = self.0.state.lock();
        let applied = state.replica.as_ref().and_then(|replica| replica.last_applied_alone(id));
        let (Some(applied), Some(vote)) = (applied, state.vote) else { return false };
        applied.index >= state.last_barrier
            && applied.leader_id == vote.leader_id
            && vote.leader_id.node_id == id
    }

    /// Refuses from now on to truncate entries that this replica has applied.
    pub(super) fn protect(&self, replica: &Replica) {
        self.0.state.lock().replica = Some(replica.clone());
    }

    pub(crate) fn purged(&self) -> Option<LogId> {
        self.0.state.lock().purged
    }

    pub(super) fn database(&self) -> &Arc<Database> {
        &self.0.database
    }

    /// Reads the first entries of a range, or none if it has no more.
    pub(crate) async fn read_part(&self, range: Range<u64>) -> io::Result<Vec<Entry>> {
        let in_file = {
            let state = self.0.state.lock();
            let start = range.start.max(state.purged.map_or(0, |purged| purged.index + 1));
            let first_cached = state.cached.keys().next().copied().unwrap_or(u64::MAX);
            if start >= first_cached || start >= range.end {
                return Ok(state.read_cached(start..range.end.max(start)));
            }
            start..range.end.min(first_cached)
        };
        let rest = in_file.end..range.end;
        let read =
            self.0.database.run(|connection| log_file::read_entries(connection, in_file, READ_BYTES)).await?;
        Ok(if read.is_empty() { self.0.state.lock().read_cached(rest) } else { read })
    }

    fn submit(&self, change: Change, waiter: Waiter) {
        self.0.state.lock().waiting.push((change, waiter));
        self.0.has_work.notify_one();
    }

    async fn write(&self, change: Change) -> io::Result<()> {
        let (caller, written) = oneshot::channel();
        self.submit(change, Waiter::Caller(caller));
        written.await.unwrap_or_else(|_| Err(io::Error::other("the Raft log was closed")))
    }
}

impl State {
    fn note_sync(&mut self, began: Instant) {
        if self.syncs.len() == SYNCS_TIMED {
            self.syncs.pop_front();
        }
        self.syncs.push_back((Instant::now(), began.elapsed()));
    }

    /// Raft replaces no committed entry, unless voters have lost what they had acknowledged.
    fn check_truncation(&mut self, first: u64) -> io::Result<()> {
        let applied = self.replica.as_ref().map_or(0, |replica| replica.progress().count());
        if applied <= first {
            return Ok(());
        }
        self.lost_entries = applied - first;
        Err(io::Error::other("the leader lacks entries that this voter has applied"))
    }

    fn read_cached(&self, range: Range<u64>) -> Vec<Entry> {
        let mut bytes = 0;
        let has_room = |entry: &&Entry| {
            let had_room = bytes < READ_BYTES;
            bytes += size(entry);
            had_room
        };
        self.cached.range(range).map(|(_, entry)| entry).take_while(has_room).cloned().collect()
    }

    fn mark_in_file(&mut self, last: LogId) {
        // The entry may have been replaced during the sync.
        if self.cached.get(&last.index).is_some_and(|entry| entry.log_id == last) {
            self.missing_from = last.index + 1;
        }
        while self.cached_bytes > CACHED_BYTES_MAX
            && let Some(first) = self.cached.first_entry().filter(|first| *first.key() < self.missing_from)
        {
            self.cached_bytes -= size(&first.remove());
        }
    }

    fn forget(&mut self, range: impl RangeBounds<u64>) {
        self.cached_bytes -=
            self.cached.extract_if(range, |_, _| true).map(|(_, entry)| size(&entry)).sum::<usize>();
    }
}

impl Waiter {
    fn answer(self, written: &io::Result<()>) {
        let result = written.as_ref().map(drop).map_err(|error| io::Error::other(error.to_string()));
        match self {
            Waiter::Nobody => {}
            Waiter::Raft(callback) => callback.io_completed(result),
            Waiter::Caller(caller) => drop(caller.send(result)),
        }
    }
}

pub(super) fn are_consecutive(entries: &[Entry]) -> bool {
    entries.windows(2).all(|pair| pair[1].log_id.index == pair[0].log_id.index + 1)
}

pub(super) fn size(entry: &Entry) -> usize {
    match &entry.payload {
        EntryPayload::Normal(proposal) => ENTRY_BYTES + proposal.bytes(),
        _ => ENTRY_BYTES,
    }
}
