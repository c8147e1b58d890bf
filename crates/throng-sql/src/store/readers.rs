//! Limits the concurrent reads of a store, and passes sessions on to the reads that wait.
//!
//! A session costs three round trips on top of its statements. Each statement sees the latest commits, so
//! reads can use one session in turn. A session serves only the reads that began before it. So its server was
//! the primary during each of them, and its transaction ends soon.

use std::collections::BTreeSet;

use parking_lot::Mutex;
use throng_durable::{__private::ShardAccess, StoreError};
use tokio::sync::{Semaphore, SemaphorePermit};

use super::session::Session;
use crate::Database;

/// The connections for reads. Commits, checks, the lease, its watcher, hints and the shared tables each use
/// one more.
const READS_MAX: usize = 4;

pub(super) struct Readers {
    permits: Semaphore,
    queue: Mutex<Queue>,
}

/// A read that runs. Dropping it, as after an error, rolls its session back.
pub(super) struct Read<'a> {
    readers: &'a Readers,
    shared: SharedSession,
    _permit: SemaphorePermit<'a>,
}

/// Reads are numbered in the order in which they begin.
#[derive(Default)]
struct Queue {
    last_number: u64,
    waiting: BTreeSet<u64>,
    idle: Vec<SharedSession>,
}

struct SharedSession {
    session: Session,
    /// The last read that began before the session.
    last_number: u64,
}

struct Waiter<'a> {
    queue: &'a Mutex<Queue>,
    number: u64,
}

impl Readers {
    pub(super) fn new() -> Readers {
        Readers { permits: Semaphore::new(READS_MAX), queue: Mutex::default() }
    }

    /// Admits a read that begins its own session.
    pub(super) async fn admit(&self) -> Result<SemaphorePermit<'_>, StoreError> {
        let permit = self.permits.acquire().await.map_err(StoreError::unavailable)?;
        self.free_connection();
        Ok(permit)
    }

    /// Begins a read of one statement.
    pub(super) async fn begin(
        &self,
        database: &Database,
        access: &ShardAccess,
    ) -> Result<Read<'_>, StoreError> {
        let waiter = Waiter::new(&self.queue);
        let permit = self.permits.acquire().await.map_err(StoreError::unavailable)?;
        let shared = match waiter.take_session() {
            Some(shared) => shared,
            None => {
                self.free_connection();
                let last_number = self.queue.lock().last_number;
                SharedSession { session: Session::begin_scans(database, access).await?, last_number }
            }
        };
        Ok(Read { readers: self, shared, _permit: permit })
    }

    /// Rolls back an idle session, so that a new session keeps the connections within their limit.
    fn free_connection(&self) {
        self.queue.lock().idle.pop();
    }
}

impl std::fmt::Debug for Readers {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Readers").finish_non_exhaustive()
    }
}

impl Read<'_> {
    pub(super) fn session(&mut self) -> &mut Session {
        &mut self.shared.session
    }

    /// Passes the session on if a waiting read can use it, and otherwise ends it.
    pub(super) async fn finish(self) -> Result<(), StoreError> {
        {
            let mut queue = self.readers.queue.lock();
            if queue.waiting.range(..=self.shared.last_number).nth(queue.idle.len()).is_some() {
                queue.idle.push(self.shared);
                return Ok(());
            }
        }
        self.shared.session.finish_reads().await
    }
}

impl Waiter<'_> {
    fn new(queue: &Mutex<Queue>) -> Waiter<'_> {
        let mut locked = queue.lock();
        locked.last_number += 1;
        let number = locked.last_number;
        locked.waiting.insert(number);
        Waiter { queue, number }
    }

    fn take_session(self) -> Option<SharedSession> {
        let mut queue = self.queue.lock();
        queue.waiting.remove(&self.number);
        let index = queue.idle.iter().position(|shared| self.number <= shared.last_number)?;
        Some(queue.idle.remove(index))
    }
}

/// Rolls back the sessions that no waiting read can use.
impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        let Queue { waiting, idle, .. } = &mut *self.queue.lock();
        waiting.remove(&self.number);
        idle.retain(|shared| waiting.first().is_some_and(|first| *first <= shared.last_number));
    }
}
