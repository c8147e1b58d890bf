//! The writer of a store's shared tables on one node: keeps their copies current, and commits batches of jobs
//! (U25).
//!
//! The jobs of one node run one after the other, so they never conflict with each other. A batch is one
//! commit, so a hot key costs one sync for each batch, and not one for each write.

use std::{
    iter, mem,
    sync::{Arc, Weak},
    time::Duration,
};

use parking_lot::Mutex;
use throng_runtime::{__private::contain, telemetry::events::SQL_SHARED_TABLE_WRITTEN};
use tokio::{
    sync::{Notify, mpsc, oneshot},
    time::{Instant, sleep_until},
};

use super::{
    SharedTableError,
    batch::{Batch, Share},
    copy::AnyTable,
    followers::Followers,
    job::{Job, Verdict},
    status::TableInfo,
    storage::{Committed, TableSession, TableStorage},
};
use crate::store::{Outcome, Transaction};

/// Requests in one round, at most.
const ROUND_REQUESTS_MAX: usize = 500;
/// A batch that still conflicts after this time fails.
const CONFLICT_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) type NewTables = Arc<Mutex<Vec<Weak<dyn AnyTable>>>>;

pub(super) enum Request {
    Job(Job),
    CatchUp(Reader),
}

/// Is answered when the copy has all commits from before the request.
pub(super) struct Reader(pub(super) Arc<TableInfo>, pub(super) oneshot::Sender<Result<(), SharedTableError>>);

pub(super) struct Writer {
    storage: Arc<dyn TableStorage>,
    queue: mpsc::Receiver<Request>,
    new_tables: NewTables,
    wake: Arc<Notify>,
    followers: Followers,
    /// The requests that have left the queue, and wait until the writer follows the new tables.
    arrived: Vec<Request>,
    /// The requests that have no answer yet.
    jobs: Vec<Job>,
    readers: Vec<Reader>,
}

impl Writer {
    pub(super) fn new(
        storage: Arc<dyn TableStorage>,
        queue: mpsc::Receiver<Request>,
        new_tables: NewTables,
        wake: Arc<Notify>,
    ) -> Writer {
        let followers = Followers::new(storage.poll_interval());
        Writer {
            storage,
            queue,
            new_tables,
            wake,
            followers,
            arrived: Vec::new(),
            jobs: Vec::new(),
            readers: Vec::new(),
        }
    }

    pub(super) async fn run(mut self) {
        let storage = self.storage.clone();
        while self.wait_for_work().await {
            let began = Instant::now();
            if let Err(error) = self.run_round(&*storage).await {
                self.followers.fail_all(&error, began, storage.is_closed());
            }
            self.refuse_requests_of_failed_tables();
        }
    }

    /// Returns false when no handle and no job is left.
    async fn wait_for_work(&mut self) -> bool {
        loop {
            while !self.take_requests() {
                self.followers.add(self.new_tables.lock().drain(..));
            }
            let next_read = self.followers.next_read();
            if !self.jobs.is_empty() || !self.readers.is_empty() || next_read <= Instant::now() {
                return true;
            }
            tokio::select! {
                biased;
                request = self.queue.recv() => match request {
                    Some(request) => self.arrived.push(request),
                    None => return false,
                },
                () = self.wake.notified() => {}
                () = sleep_until(next_read) => {}
            }
        }
    }

    /// Reads new changes if there may be any, and commits one batch. An error means that reading has failed.
    async fn run_round(&mut self, storage: &dyn TableStorage) -> Result<(), SharedTableError> {
        self.followers.create(storage).await;
        let mut session = storage.begin().await?;
        // Whether the copies were read after all jobs had arrived.
        let mut is_fresh =
            storage.reads_first() || !self.readers.is_empty() || self.followers.next_read() <= Instant::now();
        if is_fresh {
            self.catch_up(&mut *session).await?;
        }
        let began = Instant::now();
        loop {
            self.refuse_requests_of_failed_tables();
            let batch = Batch::run(&mut self.jobs);
            if !batch.has_writes() {
                if !mem::replace(&mut is_fresh, true) {
                    self.catch_up(&mut *session).await?;
                    if !self.followers.are_unchanged_since(&batch) {
                        continue;
                    }
                }
                // A write that changes nothing may be the repeat of one that was not confirmed.
                if !batch.shares.is_empty()
                    && let Err(error) = session.confirm_reads().await
                {
                    self.fail(&batch, &error);
                    return Ok(());
                }
                self.answer(batch.into_verdicts(&[]));
                return session.finish().await;
            }
            let result = match session.commit(&batch.commit).await {
                Ok(Some(committed)) => {
                    drop(session);
                    report(&batch, began, "committed");
                    return self.finish_batch(batch, committed).await;
                }
                Ok(None) => self.after_conflict(&mut *session, &batch, began, is_fresh).await,
                Err(error) => Err(error),
            };
            if let Err(error) = result {
                report(&batch, began, "failed");
                self.fail(&batch, &error);
                return Ok(());
            }
            self.catch_up(&mut *session).await?;
            is_fresh = true;
        }
    }

    /// Prepares the next attempt. With an error, the jobs of the batch still wait.
    async fn after_conflict(
        &mut self,
        session: &mut dyn TableSession,
        batch: &Batch,
        began: Instant,
        was_fresh: bool,
    ) -> Result<(), SharedTableError> {
        report(batch, began, "conflict");
        for table in batch.tables.iter() {
            table.status.lock().conflicts += 1;
        }
        if began.elapsed() > CONFLICT_TIMEOUT {
            let cause = format!(
                "the write timed out after {CONFLICT_TIMEOUT:?} of conflicts with writes from other nodes"
            );
            return Err(SharedTableError::Unavailable(cause));
        }
        if self.drop_outdated_processes(session, batch).await? || !was_fresh {
            return Ok(());
        }
        // Without the lock, a busy node would win every further attempt.
        session.lock(&Vec::from_iter(batch.tables.iter().map(|table| table.name.clone()))).await
    }

    /// Ends the jobs whose process's own conditions do not hold. Returns whether there were any.
    async fn drop_outdated_processes(
        &mut self,
        session: &mut dyn TableSession,
        batch: &Batch,
    ) -> Result<bool, SharedTableError> {
        let check = |(index, (share, job)): (usize, (&Share, &Job))| {
            let process = job.process.as_ref().filter(|_| matches!(share, Share::Process(_)))?;
            Some((
                index,
                Transaction { conditions: process.transaction.conditions.clone(), ..Transaction::new() },
            ))
        };
        let (indexes, checks): (Vec<_>, Vec<_>) =
            iter::zip(&batch.shares, &self.jobs).enumerate().filter_map(check).unzip();
        let outcomes = if checks.is_empty() { Vec::new() } else { session.check(checks).await? };
        for (index, _) in
            iter::zip(indexes, &outcomes).rev().filter(|(_, outcome)| **outcome == Outcome::Conflict)
        {
            answer(self.jobs.remove(index), Verdict::Done(None));
        }
        Ok(outcomes.contains(&Outcome::Conflict))
    }

    /// Answers a committed batch, once this node's copies have its writes.
    async fn finish_batch(&mut self, batch: Batch, committed: Committed) -> Result<(), SharedTableError> {
        let jobs = Vec::from_iter(self.jobs.drain(..batch.shares.len()));
        let mut result = Ok(());
        if committed.is_consecutive {
            self.followers.apply_own(&batch, &committed);
        } else {
            let storage = self.storage.clone();
            result = async {
                let mut session = storage.begin().await?;
                self.catch_up(&mut *session).await?;
                session.finish().await
            }
            .await;
        }
        for (job, verdict) in iter::zip(jobs, batch.into_verdicts(&committed.revisions)) {
            answer(job, verdict);
        }
        result
    }

    /// Reads the changes of all tables, after it has taken the requests that can use this read.
    async fn catch_up(&mut self, session: &mut dyn TableSession) -> Result<(), SharedTableError> {
        self.take_requests();
        self.followers.catch_up(session).await?;
        for reader in self.readers.drain(..) {
            reader.answer();
        }
        Ok(())
    }

    /// Takes none and returns false if there are new tables. Creating them within a session would need a
    /// second connection.
    fn take_requests(&mut self) -> bool {
        while self.arrived.len() + self.jobs.len() + self.readers.len() < ROUND_REQUESTS_MAX
            && let Ok(request) = self.queue.try_recv()
        {
            self.arrived.push(request);
        }
        // After the requests, because a table is added before its first request.
        if !self.new_tables.lock().is_empty() {
            return false;
        }
        for request in self.arrived.drain(..) {
            match request {
                Request::Job(job) => self.jobs.push(job),
                Request::CatchUp(reader) => self.readers.push(reader),
            }
        }
        true
    }

    fn refuse_requests_of_failed_tables(&mut self) {
        for reader in self.readers.extract_if(.., |reader| reader.0.failure().is_some()) {
            reader.answer();
        }
        for job in mem::take(&mut self.jobs) {
            match job.obstacle() {
                Some(error) => answer(job, Verdict::Failed(error)),
                None => self.jobs.push(job),
            }
        }
    }

    fn fail(&mut self, batch: &Batch, error: &SharedTableError) {
        self.answer(batch.shares.iter().map(|_| Verdict::Failed(error.clone())).collect());
    }

    /// Answers the first jobs.
    fn answer(&mut self, verdicts: Vec<Verdict>) {
        for (job, verdict) in self.jobs.drain(..verdicts.len()).zip(verdicts) {
            answer(job, verdict);
        }
    }
}

impl Reader {
    fn answer(self) {
        // An error means that the caller has stopped waiting.
        let _ = self.1.send(self.0.failure().map_or(Ok(()), Err));
    }
}

fn answer(job: Job, verdict: Verdict) {
    contain("dropping a write to a shared table", move || job.work.answer(verdict));
}

fn report(batch: &Batch, began: Instant, result: &str) {
    for part in batch.commit.tables.iter().filter(|part| !part.changes.is_empty()) {
        let entries = if result == "committed" { part.changes.len() } else { 0 };
        SQL_SHARED_TABLE_WRITTEN.emit([began.elapsed().as_secs_f64(), entries as f64], [&part.name, &result]);
    }
}
