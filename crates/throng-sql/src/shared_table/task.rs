//! The task of a shared table: follows the database, and commits batches of writes (Q14).
//!
//! It alone replaces the contents, so readers see only states that the table had in the database.

use std::{
    iter,
    sync::Arc,
    time::{Duration, Instant},
};

use arc_swap::ArcSwap;
use throng_runtime::{
    __private::{contain, warn_limited},
    telemetry::events::SQL_SHARED_TABLE_WRITTEN,
};
use tokio::{
    sync::{mpsc, oneshot},
    time::sleep,
};

use super::{
    POLL_INTERVAL, RETRY_INTERVAL, SharedKey, SharedValue,
    batch::{Batch, Outcome, PendingWrite},
    contents::{Contents, SizeLimits},
    error::SharedTableError,
    listener::Subscription,
    status::TableInfo,
    storage::{Storage, WriteBase},
};
use crate::database::Database;

/// Requests in one round, at most.
const ROUND_REQUESTS_MAX: usize = 500;

pub(super) struct TableTask<K: SharedKey, V> {
    pub(super) database: Database,
    pub(super) state: Arc<TableInfo>,
    pub(super) contents: Arc<ArcSwap<Contents<K, V>>>,
    pub(super) limits: SizeLimits,
    pub(super) removals_kept: u64,
}

pub(super) enum Request<K, V> {
    Write(PendingWrite<K, V>),
    /// Is answered when the contents have all commits from before the request.
    CatchUp(oneshot::Sender<Result<(), SharedTableError>>),
}

/// The requests that were taken from the queue and have no answer yet.
struct Round<K, V> {
    writes: Vec<PendingWrite<K, V>>,
    readers: Vec<oneshot::Sender<Result<(), SharedTableError>>>,
}

impl<K: SharedKey, V: SharedValue> TableTask<K, V> {
    /// Runs until the table is dropped and its last writes are done.
    pub(super) async fn run(self, mut queue: mpsc::Receiver<Request<K, V>>, mut subscription: Subscription) {
        let (mut requests, mut round) = (Vec::new(), Round { writes: Vec::new(), readers: Vec::new() });
        while !(queue.is_closed() && queue.is_empty() && round.writes.is_empty()) {
            if round.writes.is_empty() && self.state.status.lock().failure.is_none() {
                let position = self.contents.load().cursor.position;
                tokio::select! {
                    _ = queue.recv_many(&mut requests, ROUND_REQUESTS_MAX) => round.extend(requests.drain(..)),
                    () = subscription.wait(position, Instant::now()) => {}
                }
            }
            let began = Instant::now();
            if let Err(error) = self.run_round(&mut round).await {
                let pause = self.note_failure(&error, began.elapsed());
                round.extend(iter::from_fn(|| queue.try_recv().ok()));
                round.answer_readers(&Err(error.clone()));
                round.fail_writes(&error);
                sleep(pause).await;
            }
        }
    }

    /// Reads new changes, then commits a batch and answers its writes. An error means that reading failed.
    async fn run_round(&self, round: &mut Round<K, V>) -> Result<(), SharedTableError> {
        let mut storage = Storage::begin(&self.database, &self.state.name).await?;
        self.catch_up(&mut storage).await?;
        round.answer_readers(&Ok(()));
        if round.writes.is_empty() {
            return storage.finish().await;
        }
        match self.commit(storage, &mut round.writes).await {
            Ok(outcomes) => round.answer_writes(outcomes),
            Err(error) => round.fail_writes(&error),
        }
        Ok(())
    }

    /// Reads all changes since the contents' position. If some may be missing or lost, it reads the whole table.
    pub(super) async fn catch_up(&self, storage: &mut Storage<'_>) -> Result<(), SharedTableError> {
        let mut contents = Contents::clone(&self.contents.load());
        loop {
            let began = Instant::now();
            let page = storage.read_page(contents.cursor.position).await?;
            if contents.cursor.position == 0 {
                contents = Contents::new(page.epoch.clone());
            }
            let Some(cursor) = contents.cursor.advance(&page).filter(|_| page.epoch == contents.epoch) else {
                contents = Contents::new(page.epoch);
                if let Some(failure @ SharedTableError::Unavailable(_)) =
                    &mut self.state.status.lock().failure
                {
                    *failure =
                        SharedTableError::Unavailable("it is being loaded again after an outage".to_owned());
                }
                continue;
            };
            page.changes.iter().try_for_each(|(position, change)| contents.apply(*position, change))?;
            contents.cursor = cursor;
            if cursor.position == page.head {
                self.publish(contents);
                let mut status = self.state.status.lock();
                (status.current_at, status.failure) = (began, None);
                return Ok(());
            }
        }
    }

    /// Commits a batch of the first writes, and returns their outcomes.
    async fn commit(
        &self,
        mut storage: Storage<'_>,
        writes: &mut [PendingWrite<K, V>],
    ) -> Result<Vec<Outcome>, SharedTableError> {
        let began = Instant::now();
        let report = |entries: usize, result: &str| {
            SQL_SHARED_TABLE_WRITTEN
                .emit([began.elapsed().as_secs_f64(), entries as f64], [&self.state.name, &result]);
        };
        let mut batch = self.attempt(&mut storage, writes).await.inspect_err(|_| report(0, "failed"))?;
        if batch.is_none() {
            report(0, "conflict");
            batch =
                self.attempt_with_lock(&mut storage, writes).await.inspect_err(|_| report(0, "failed"))?;
        }
        let batch = batch
            .ok_or_else(|| SharedTableError::Unavailable("its row changed while it was locked".to_owned()))?;
        if batch.changes.is_empty() {
            storage.finish().await?;
        } else {
            storage.commit().await.inspect_err(|_| report(0, "failed"))?;
            report(batch.changes.len(), "committed");
            self.publish(batch.contents);
        }
        Ok(batch.outcomes)
    }

    /// Without the lock, a busy node would win every further attempt.
    async fn attempt_with_lock(
        &self,
        storage: &mut Storage<'_>,
        writes: &mut [PendingWrite<K, V>],
    ) -> Result<Option<Batch<K, V>>, SharedTableError> {
        self.state.status.lock().conflicts += 1;
        storage.lock().await?;
        self.catch_up(storage).await?;
        self.attempt(storage, writes).await
    }

    /// Runs the closures and stores their changes. Returns `None` if another node has written since the last read.
    async fn attempt(
        &self,
        storage: &mut Storage<'_>,
        writes: &mut [PendingWrite<K, V>],
    ) -> Result<Option<Batch<K, V>>, SharedTableError> {
        let before = self.contents.load_full();
        let mut batch = Batch::new(Contents::clone(&before), writes, self.limits);
        let superseded = batch.contents.take_superseded();
        let base = WriteBase {
            position: before.cursor.position,
            epoch: &before.epoch,
            removals_kept: self.removals_kept,
            superseded: &superseded,
        };
        Ok((batch.changes.is_empty() || storage.write(base, &batch.changes).await?).then_some(batch))
    }

    fn publish(&self, contents: Contents<K, V>) {
        let (entries, bytes) = (contents.len(), contents.bytes);
        contain("a value of a shared table that was dropped", || self.contents.store(Arc::new(contents)));
        let mut status = self.state.status.lock();
        (status.entries, status.bytes) = (entries, bytes);
    }

    /// Records why the copy does not follow, and returns the pause before the next round.
    fn note_failure(&self, error: &SharedTableError, round_took: Duration) -> Duration {
        if self.state.status.lock().failure.replace(error.clone()).is_none() {
            let cause = match error {
                // Its detail may quote stored data.
                SharedTableError::Incompatible { position, .. } => {
                    format!("the entry at position {position} does not fit its types")
                }
                _ => error.to_string(),
            };
            warn_limited(&self.state.name, "a shared table does not follow its database", &cause);
        }
        // After other errors, each round may load the whole table in vain.
        if matches!(error, SharedTableError::Unavailable(_)) {
            RETRY_INTERVAL
        } else {
            POLL_INTERVAL.max(5 * round_took)
        }
    }
}

impl<K, V> Round<K, V> {
    fn extend(&mut self, requests: impl Iterator<Item = Request<K, V>>) {
        for request in requests {
            match request {
                Request::Write(write) => self.writes.push(write),
                Request::CatchUp(reader) => self.readers.push(reader),
            }
        }
    }

    fn answer_readers(&mut self, result: &Result<(), SharedTableError>) {
        self.readers.drain(..).for_each(|reader| drop(reader.send(result.clone())));
    }

    /// Answers as many writes as there are outcomes.
    fn answer_writes(&mut self, outcomes: Vec<Outcome>) {
        for (write, outcome) in self.writes.drain(..outcomes.len()).zip(outcomes) {
            contain("a write to a shared table that was dropped", move || write.answer(outcome));
        }
    }

    fn fail_writes(&mut self, error: &SharedTableError) {
        self.answer_writes(self.writes.iter().map(|_| Ok(Err(error.clone()))).collect());
    }
}
