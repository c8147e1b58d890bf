//! The task of a shared table: follows the database, and commits batches of writes (Q14).
//!
//! It alone replaces the contents, so readers see only states that the table had in the database.

use std::{sync::Arc, time::Instant};

use arc_swap::ArcSwap;
use throng_runtime::{
    __private::{contain, warn_limited},
    telemetry::events::SQL_TABLE_WRITTEN,
};
use tokio::{sync::mpsc, time::sleep};

use super::{
    SharedKey, SharedValue,
    batch::{Batch, Outcome, PendingWrite},
    contents::{Contents, SizeLimits},
    error::TableError,
    listener::{POLL_INTERVAL, RETRY_INTERVAL, Subscription},
    status::TableState,
    storage::{Storage, WriteBase},
};
use crate::database::Database;

/// Writes in one transaction, at most.
const BATCH_WRITES_MAX: usize = 500;

pub(super) struct Worker<K: SharedKey, V> {
    pub(super) database: Database,
    pub(super) state: Arc<TableState>,
    pub(super) contents: Arc<ArcSwap<Contents<K, V>>>,
    pub(super) limits: SizeLimits,
    pub(super) removals_kept: u64,
}

impl<K: SharedKey, V: SharedValue> Worker<K, V> {
    /// Runs until the table is dropped and its last writes are done.
    pub(super) async fn run(
        self,
        mut queue: mpsc::Receiver<PendingWrite<K, V>>,
        mut subscription: Subscription,
    ) {
        let mut writes = Vec::new();
        while !(queue.is_closed() && queue.is_empty() && writes.is_empty()) {
            if writes.is_empty() && self.state.status.lock().failure.is_none() {
                let position = self.contents.load().cursor.position;
                tokio::select! {
                    _ = queue.recv_many(&mut writes, BATCH_WRITES_MAX) => {}
                    () = subscription.wait(position) => {}
                }
            }
            if let Err(error) = self.round(&mut writes).await {
                if self.state.status.lock().failure.replace(error.clone()).is_none() {
                    warn_limited(&self.state.name, "a shared table does not follow its database", &error);
                }
                let waiting = writes.drain(..).chain(std::iter::from_fn(|| queue.try_recv().ok()));
                waiting.for_each(|write| reply(write, Ok(Err(error.clone()))));
                sleep(if matches!(error, TableError::Unavailable(_)) {
                    RETRY_INTERVAL
                } else {
                    POLL_INTERVAL
                })
                .await;
            }
        }
    }

    /// Reads new changes, then commits a batch and answers its writes. An error means that reading failed.
    async fn round(&self, writes: &mut Vec<PendingWrite<K, V>>) -> Result<(), TableError> {
        let mut storage = Storage::connect(&self.database, &self.state.name).await?;
        self.catch_up(&mut storage).await?;
        if !writes.is_empty() {
            let outcomes = self.commit(&mut storage, writes).await;
            let outcomes =
                outcomes.unwrap_or_else(|error| writes.iter().map(|_| Ok(Err(error.clone()))).collect());
            writes.drain(..outcomes.len()).zip(outcomes).for_each(|(write, outcome)| reply(write, outcome));
        }
        Ok(())
    }

    /// Reads all changes since the contents' position. If some may be missing or lost, it reads the whole table.
    pub(super) async fn catch_up(&self, storage: &mut Storage<'_>) -> Result<(), TableError> {
        let mut contents = Contents::clone(&self.contents.load());
        loop {
            let began = Instant::now();
            let page = storage.read_page(contents.cursor.position).await?;
            if contents.cursor.position == 0 {
                contents = Contents::new(page.epoch.clone());
            }
            let Some(cursor) = contents.cursor.advance(&page).filter(|_| page.epoch == contents.epoch) else {
                contents = Contents::new(page.epoch);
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

    /// Commits the first writes, and returns their outcomes. After a conflict it takes the table's lock, because a busy
    /// node would win every further attempt.
    async fn commit(
        &self,
        storage: &mut Storage<'_>,
        writes: &mut [PendingWrite<K, V>],
    ) -> Result<Vec<Outcome>, TableError> {
        let batch = match self.attempt(storage, writes).await? {
            Some(batch) => batch,
            None => self.attempt_with_lock(storage, writes).await?,
        };
        self.publish(batch.contents);
        Ok(batch.outcomes)
    }

    async fn attempt_with_lock(
        &self,
        storage: &mut Storage<'_>,
        writes: &mut [PendingWrite<K, V>],
    ) -> Result<Batch<K, V>, TableError> {
        self.state.status.lock().conflicts += 1;
        storage.lock().await?;
        self.catch_up(storage).await?;
        let batch = self.attempt(storage, writes).await.map_err(|error| match error {
            // Nothing is committed yet.
            TableError::Unconfirmed(cause) => TableError::Unavailable(cause),
            other => other,
        })?;
        storage.commit().await?;
        batch.ok_or_else(|| TableError::Unavailable("its row changed while it was locked".to_owned()))
    }

    /// Runs the closures and stores their changes. Returns `None` if another node has written since the last read.
    async fn attempt(
        &self,
        storage: &mut Storage<'_>,
        writes: &mut [PendingWrite<K, V>],
    ) -> Result<Option<Batch<K, V>>, TableError> {
        let before = self.contents.load_full();
        let batch = Batch::new(Contents::clone(&before), writes, self.limits);
        if batch.changes.is_empty() {
            return Ok(Some(batch));
        }
        let base = WriteBase {
            position: before.cursor.position,
            epoch: &before.epoch,
            removals_kept: self.removals_kept,
        };
        let began = Instant::now();
        let written = storage.write(base, &batch.changes).await;
        let result = written
            .as_ref()
            .map_or("failed", |is_written| if *is_written { "committed" } else { "conflict" });
        SQL_TABLE_WRITTEN
            .emit([began.elapsed().as_secs_f64(), batch.changes.len() as f64], [&self.state.name, &result]);
        Ok(written?.then_some(batch))
    }

    fn publish(&self, contents: Contents<K, V>) {
        let (entries, bytes) = (contents.len(), contents.bytes);
        contain("a value of a shared table that was dropped", || self.contents.store(Arc::new(contents)));
        let mut status = self.state.status.lock();
        (status.entries, status.bytes) = (entries, bytes);
    }
}

fn reply<K, V>(write: PendingWrite<K, V>, outcome: Outcome) {
    contain("the closure of a shared table's write that was dropped", move || {
        let PendingWrite { key: _key, update: _update, reply } = write;
        let _ = reply.send(outcome);
    });
}
