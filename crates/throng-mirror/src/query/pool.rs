//! Runs queries on a few threads, each with a connection.
//!
//! The threads take the queries from a queue. With a semaphore, a future that is not polled would hold a
//! connection.
//!
//! The hand-off to a thread and back costs more than a lookup by an index. So a query whose recent runs were
//! quick runs *inline*, on its caller's thread. If it then takes longer, it starts again on a thread.

use std::{
    collections::VecDeque,
    sync::{Arc, Weak},
    time::Duration,
};

use parking_lot::Mutex;
use rusqlite::OpenFlags;
use throng_runtime::{__private::catch, NodeClock};
use tokio::{
    sync::oneshot,
    task::coop::consume_budget,
    time::{Instant, timeout},
};

use super::{
    limits::{Clock, Limits},
    reader::{RawRows, ReadError, Reader},
    request::Job,
    times::QueryTimes,
};
use crate::{
    file::{FoundGap, Place},
    schema::Schema,
};

const WAITING_MAX: usize = 10_000;
const INLINE_TIMEOUT: Duration = Duration::from_millis(1);
/// A query may write this multiple of its `bytes_max` to temporary files, or twice the mirror's size.
const TEMPORARY_PER_RESULT_BYTE: u64 = 16;

type Outcome = Result<(RawRows, Option<FoundGap>), ReadError>;

pub(super) struct Pool {
    schema: Arc<Schema>,
    times: Arc<QueryTimes>,
    threads_max: usize,
    clock: NodeClock,
    queue: Mutex<Queue>,
    /// One query at a time runs inline, so that a stalled disk blocks only one thread of the callers.
    inline: Mutex<()>,
}

#[derive(Default)]
struct Queue {
    waiting: VecDeque<Task>,
    threads: usize,
    idle: Vec<IdleReader>,
}

struct IdleReader {
    reader: Reader,
    place: Arc<Place>,
    statistics_version: u64,
}

struct Task {
    job: Job,
    place: Arc<Place>,
    /// The query is interrupted when the caller drops this.
    caller: Weak<()>,
    queued_at: Instant,
    result: oneshot::Sender<Outcome>,
}

impl Pool {
    pub(super) fn new(
        schema: &Arc<Schema>,
        times: &Arc<QueryTimes>,
        threads_max: usize,
        clock: NodeClock,
    ) -> Arc<Pool> {
        Arc::new(Pool {
            schema: schema.clone(),
            times: times.clone(),
            threads_max,
            clock,
            queue: Mutex::default(),
            inline: Mutex::default(),
        })
    }

    pub(super) async fn run(self: &Arc<Self>, job: Job, place: Arc<Place>) -> Outcome {
        let limit = job.request.timeout();
        let caller = Arc::new(());
        let (result, answer) = oneshot::channel();
        let task = Task { job, place, caller: Arc::downgrade(&caller), queued_at: Instant::now(), result };
        if let Some(outcome) = self.read_inline(&task) {
            // A loop of stale queries has no other point at which it yields.
            consume_budget().await;
            return outcome;
        }
        self.submit(task)?;
        match timeout(limit, answer).await {
            Ok(Ok(result)) => result,
            _ => Err(ReadError::TimedOut),
        }
    }

    pub(super) fn close_idle(&self) {
        self.queue.lock().idle.clear();
    }

    /// Returns `None` if the query needs a thread.
    fn read_inline(&self, task: &Task) -> Option<Outcome> {
        let Job { request, interest, .. } = &task.job;
        // The time of a search depends on its words, and one step of it can be long.
        let is_search = interest.tables.iter().any(|table| self.schema.tables[*table].has_words());
        if is_search || task.place.is_memory() || !self.times.is_quick(&request.sql) {
            return None;
        }
        let _only_inline_query = self.inline.try_lock()?;
        let idle = self.take_idle(task)?;
        match catch(|| self.read_with(idle, task, INLINE_TIMEOUT.min(request.timeout()))) {
            Ok(Err(ReadError::TimedOut)) | Err(_) => None,
            Ok(outcome) => Some(outcome),
        }
    }

    fn submit(self: &Arc<Self>, task: Task) -> Result<(), ReadError> {
        let place = task.place.clone();
        let mut queue = self.queue.lock();
        if queue.waiting.len() >= WAITING_MAX {
            return Err(ReadError::Failed(format!("it is overloaded: {WAITING_MAX} queries are waiting")));
        }
        queue.waiting.push_back(task);
        if queue.threads < self.threads_max {
            queue.threads += 1;
            drop(queue);
            let pool = self.clone();
            drop(place.run(move || pool.work()));
        }
        Ok(())
    }

    fn work(&self) {
        while let Some(task) = self.next_task() {
            if task.caller.strong_count() > 0 {
                let result = catch(|| self.read(&task));
                // The caller may have given up.
                let _ = task
                    .result
                    .send(result.unwrap_or_else(|panic| Err(ReadError::Failed(panic.to_string()))));
            }
        }
    }

    /// In an overload, the newest query is the one that can still end in time.
    fn next_task(&self) -> Option<Task> {
        let mut queue = self.queue.lock();
        while queue.waiting.pop_front_if(|task| task.caller.strong_count() == 0).is_some() {}
        let is_overloaded = queue
            .waiting
            .front()
            .is_some_and(|task| task.queued_at.elapsed() > task.job.request.timeout() / 2);
        let task = if is_overloaded { queue.waiting.pop_back() } else { queue.waiting.pop_front() };
        if task.is_none() {
            queue.threads -= 1;
        }
        task
    }

    fn read(&self, task: &Task) -> Outcome {
        let Task { job, place, .. } = task;
        let idle = match self.take_idle(task) {
            Some(idle) => idle,
            None if place.is_missing() => return Err(ReadError::Damaged),
            None => IdleReader {
                reader: self.open_reader(task)?,
                place: place.clone(),
                statistics_version: job.summary.statistics_version,
            },
        };
        self.read_with(idle, task, job.request.timeout())
    }

    fn read_with(&self, mut idle: IdleReader, task: &Task, timeout: Duration) -> Outcome {
        let job = &task.job;
        let began = Instant::now();
        let result = idle.reader.read(job, task.limits(timeout));
        if job.request.is_timed {
            self.times.record(&job.request.sql, began.elapsed(), idle.reader.scanned);
        }
        if idle.reader.is_reusable() {
            self.queue.lock().idle.push(idle);
        }
        result
    }

    fn open_reader(&self, task: &Task) -> Result<Reader, ReadError> {
        let connection = task.place.connect(OpenFlags::SQLITE_OPEN_READ_ONLY, &self.schema)?;
        Reader::new(&self.schema, connection, &task.job.access, &self.clock)
    }

    fn take_idle(&self, Task { job, place, .. }: &Task) -> Option<IdleReader> {
        let mut queue = self.queue.lock();
        queue.idle.retain(|idle| {
            Arc::ptr_eq(&idle.place, place) && idle.statistics_version >= job.summary.statistics_version
        });
        let index = queue.idle.iter().rposition(|idle| idle.reader.serves(&job.access))?;
        Some(queue.idle.remove(index))
    }
}

impl Task {
    fn limits(&self, timeout: Duration) -> Limits {
        let Job { request, summary, .. } = &self.job;
        let clock = if self.place.is_memory() {
            Clock::Simulated(Duration::ZERO)
        } else {
            Clock::Since(self.queued_at)
        };
        let temporary_bytes_max = (request.bytes_max as u64).saturating_mul(TEMPORARY_PER_RESULT_BYTE);
        Limits::new(self.caller.clone(), timeout, clock, temporary_bytes_max.max(2 * summary.bytes))
    }
}
