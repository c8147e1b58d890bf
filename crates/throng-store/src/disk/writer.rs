//! The thread that writes the changes of a table, many in each transaction (Q11).
//!
//! A transaction begins when a write is awaited, and otherwise 50 ms after the first change. Changes that
//! arrive meanwhile form the next one, with only the last value of each key.

use std::{
    io, mem,
    sync::Arc,
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use parking_lot::{Condvar, Mutex};
use throng_runtime::{__private::warn_limited, NodeClock, telemetry::events::TABLE_WRITTEN};
use tokio::{runtime::Handle, sync::SetOnce};

use super::{Changes, TableFile};
use crate::{error::WriteError, options::TableOptions};

const DELAY: Duration = Duration::from_millis(50);
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// The pending changes may have this many bytes more than the table, for the keys that were removed.
const BACKLOG_EXTRA_BYTES: usize = 64 << 20;

pub(crate) struct Writer {
    queue: Arc<Queue>,
    thread: Mutex<Option<JoinHandle<()>>>,
    backlog_bytes_max: usize,
}

/// A handle to the transaction that contains a write.
pub(crate) struct Commit {
    queue: Arc<Queue>,
    outcome: Arc<Outcome>,
}

type Outcome = SetOnce<Result<(), WriteError>>;

struct Queue {
    pending: Mutex<Pending>,
    changed: Condvar,
    clock: NodeClock,
}

/// The next transaction.
#[derive(Default)]
struct Pending {
    changes: Changes,
    bytes: usize,
    outcome: Arc<Outcome>,
    first_change_at: Option<Instant>,
    is_awaited: bool,
    is_closed: bool,
    /// The error of the last transaction.
    failure: Option<String>,
}

impl Writer {
    pub(crate) fn start(
        file: TableFile,
        table: Arc<str>,
        options: &TableOptions,
        clock: NodeClock,
    ) -> io::Result<Self> {
        let queue = Arc::new(Queue { pending: Mutex::default(), changed: Condvar::new(), clock });
        let shared = queue.clone();
        let thread =
            thread::Builder::new().name("throng-table".into()).spawn(move || shared.run(file, &table))?;
        Ok(Self {
            queue,
            thread: Mutex::new(Some(thread)),
            backlog_bytes_max: options.bytes_max.saturating_add(BACKLOG_EXTRA_BYTES),
        })
    }

    /// Adds a change to the next transaction. Removals are accepted also while the disk fails.
    pub(crate) fn record(&self, key: Vec<u8>, value: Option<Vec<u8>>) -> Result<Commit, WriteError> {
        let mut pending = self.queue.pending.lock();
        let commit = self.commit_of(&pending)?;
        match &pending.failure {
            Some(failure) if value.is_some() => return Err(WriteError::Unavailable(failure.clone())),
            None if value.is_some() && pending.bytes > self.backlog_bytes_max => {
                return Err(WriteError::Unavailable("the disk write queue is full".to_owned()));
            }
            _ => {}
        }
        if pending.changes.is_empty() {
            pending.first_change_at = Some(Instant::now());
            self.queue.changed.notify_one();
        }
        pending.insert(key, value);
        Ok(commit)
    }

    /// The transaction after which all earlier changes are on disk.
    pub(crate) fn next_commit(&self) -> Result<Commit, WriteError> {
        self.commit_of(&self.queue.pending.lock())
    }

    /// The number of pending changes, and the error of the last transaction.
    pub(crate) fn status(&self) -> (usize, Option<String>) {
        let pending = self.queue.pending.lock();
        (pending.changes.len(), pending.failure.clone())
    }

    /// Blocks until the last transaction has ended and the file is closed.
    pub(crate) fn close(&self) -> Result<(), WriteError> {
        self.queue.pending.lock().is_closed = true;
        self.queue.changed.notify_one();
        // Locked while it waits, so that a second caller waits as well.
        let mut thread = self.thread.lock();
        if thread.take().is_some_and(|thread| thread.join().is_err()) {
            return Err(WriteError::NotSynced("the disk writer thread panicked".to_owned()));
        }
        self.status().1.map_or(Ok(()), |failure| Err(WriteError::NotSynced(failure)))
    }

    fn commit_of(&self, pending: &Pending) -> Result<Commit, WriteError> {
        if pending.is_closed {
            return Err(WriteError::Closed);
        }
        Ok(Commit { queue: self.queue.clone(), outcome: pending.outcome.clone() })
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        // A failure was logged.
        let _ = self.close();
    }
}

impl Commit {
    /// Starts the transaction if it is still pending, and waits for its end.
    pub(crate) async fn wait(self) -> Result<(), WriteError> {
        {
            let mut pending = self.queue.pending.lock();
            if Arc::ptr_eq(&pending.outcome, &self.outcome) && !mem::replace(&mut pending.is_awaited, true) {
                self.queue.changed.notify_one();
            }
        }
        if self.queue.clock.is_virtual()
            && let Ok(runtime) = Handle::try_current()
        {
            // A paused clock waits for blocking tasks. Otherwise it would jump ahead while the disk works.
            let outcome = self.outcome.clone();
            let _ = runtime.spawn_blocking(move || _ = Handle::current().block_on(outcome.wait())).await;
        }
        self.outcome.wait().await.clone()
    }
}

impl Queue {
    fn run(&self, mut file: TableFile, table: &str) {
        let mut is_closed = false;
        while !is_closed {
            let (changes, outcome);
            (changes, outcome, is_closed) = self.take_when_due();
            let began = Instant::now();
            let result = file.commit(&changes);
            if !changes.is_empty() {
                let measurements = [began.elapsed().as_secs_f64(), changes.len() as f64];
                TABLE_WRITTEN.emit(measurements, [&table, &if result.is_ok() { "synced" } else { "failed" }]);
            }
            if let Err(failure) = &result {
                warn_limited(
                    table,
                    "failed to write a table to disk; retrying until the table is closed",
                    failure,
                );
            }
            self.pending.lock().note_result(changes, &result);
            // Only this thread sets it, once.
            let _ = outcome.set(result.map_err(WriteError::NotSynced));
        }
    }

    /// Returns the next transaction, and whether it is the last.
    fn take_when_due(&self) -> (Changes, Arc<Outcome>, bool) {
        let mut pending = self.pending.lock();
        self.changed.wait_while(&mut pending, |pending| {
            pending.changes.is_empty()
                && pending.failure.is_none()
                && !pending.is_awaited
                && !pending.is_closed
        });
        let has_failed = pending.failure.is_some();
        let may_wait = |pending: &mut Pending| !pending.is_closed && (has_failed || !pending.is_awaited);
        let waited = pending.first_change_at.take().map_or(Duration::ZERO, |time| time.elapsed());
        self.changed.wait_while_for(
            &mut pending,
            may_wait,
            if has_failed { RETRY_DELAY } else { DELAY.saturating_sub(waited) },
        );
        pending.bytes = 0;
        pending.is_awaited = false;
        (mem::take(&mut pending.changes), mem::take(&mut pending.outcome), pending.is_closed)
    }
}

impl Pending {
    fn insert(&mut self, key: Vec<u8>, value: Option<Vec<u8>>) {
        let key_bytes = key.len();
        let bytes = |value: &Option<Vec<u8>>| key_bytes + value.as_ref().map_or(0, Vec::len);
        self.bytes += bytes(&value);
        if let Some(replaced) = self.changes.insert(key, value) {
            self.bytes -= bytes(&replaced);
        }
    }

    /// After a failure, its changes are pending again, unless they have been replaced.
    fn note_result(&mut self, changes: Changes, result: &Result<(), String>) {
        self.failure = result.clone().err();
        for (key, value) in changes.into_iter().filter(|_| result.is_err()) {
            if !self.changes.contains_key(&key) {
                self.insert(key, value);
            }
        }
    }
}
