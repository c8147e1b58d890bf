//! The daily sweep: finds the files that no stored value has, and removes them in time (U95).
//!
//! It searches a snapshot of the whole store for the keys of files. So no handler has to say that it has
//! attached or dropped one, and an undo, a migration or a job needs no code for files.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use throng_durable::{
    __private::{BackupStatus, FILE_ERASURES, FILE_OWNERS, FileKey, Rank, Timestamp, decode, encode, paced},
    StoreError, Transaction,
};
use throng_runtime::__private::warn_limited;
use tokio::time::sleep;

use crate::{
    FileError,
    record::{CHUNKS, FILES, GRACE_TIME, Orphan, SWEEPS, Stage},
    storage::{Saved, Storage},
};

const POLL_INTERVAL: Duration = Duration::from_secs(60);
/// After this time, another node repeats a sweep that has not ended.
const RETRY_TIME: Duration = Duration::from_hours(2);
const DUE_KEY: &[u8] = b"due";

pub(crate) async fn run(storage: Arc<Storage>) {
    loop {
        sleep(POLL_INTERVAL).await;
        let erased = storage.finish_erasures().await;
        let swept = Rank::Background.scope(storage.sweep_if_due()).await;
        if let Err(error) = erased.and(swept) {
            warn_limited(storage.store.location(), "failed to remove files; retrying later", &error);
        }
    }
}

impl Storage {
    async fn finish_erasures(&self) -> Result<(), FileError> {
        let mut outcome = Ok(());
        let mut tasks = self.scan(&FILE_ERASURES, &[]);
        while let Some(page) = tasks.next_page().await? {
            for task in page {
                outcome = outcome.and(self.finish_erasure(&task.key).await);
            }
        }
        outcome
    }

    async fn sweep_if_due(&self) -> Result<(), FileError> {
        let now = self.now();
        let entry = self.store.get(&SWEEPS, DUE_KEY).await?;
        let due = entry.as_ref().map(|entry| decode::<Timestamp>(&entry.value)).transpose()?;
        // A time far ahead comes from a wrong clock.
        if due.is_some_and(|due| now < due && due < now.plus(2 * GRACE_TIME)) {
            return Ok(());
        }
        let due_in = |time| Transaction::new().put(&SWEEPS, DUE_KEY, encode(&now.plus(time)));
        let claim = due_in(RETRY_TIME).require(&SWEEPS, DUE_KEY, entry.map(|entry| entry.revision));
        match self.store.commit_from_reserve(claim).await {
            Err(StoreError::Conflict) => return Ok(()),
            claimed => claimed?,
        };
        if self.scan(&FILES, &[]).next_page().await?.is_some() {
            self.sweep(now).await?;
        }
        self.remove_stray_links().await?;
        self.store.commit_from_reserve(due_in(GRACE_TIME)).await?;
        Ok(())
    }

    async fn sweep(&self, now: Timestamp) -> Result<(), FileError> {
        let attached = self.find_attached().await?;
        let mut records = self.scan(&FILES, &[]);
        while let Some(page) = records.next_page().await? {
            for entry in page {
                let saved = Saved { record: decode(&entry.value)?, revision: entry.revision };
                match self.advance(saved, &attached, now).await {
                    // Its upload or an erasure has changed it.
                    Ok(()) | Err(FileError::Store(StoreError::Conflict)) => {}
                    Err(FileError::Bucket(cause)) => {
                        warn_limited(self.store.location(), "a file stays until the next sweep", &cause)
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        tracing::debug!(attached = attached.len(), "the files are swept");
        Ok(())
    }

    async fn find_attached(&self) -> Result<BTreeSet<FileKey>, StoreError> {
        let mut snapshot = paced(&self.store, self.store.export().await?);
        let mut attached = BTreeSet::new();
        while let Some(page) = snapshot.next_page().await? {
            if ![&FILES, &CHUNKS].contains(&&page.space) {
                let parts =
                    page.changes.iter().filter_map(|change| Some([&change.key, change.value.as_ref()?]));
                attached.extend(parts.flatten().flat_map(|bytes| FileKey::all_in(bytes)));
            }
        }
        Ok(attached)
    }

    async fn advance(
        &self,
        mut saved: Saved,
        attached: &BTreeSet<FileKey>,
        now: Timestamp,
    ) -> Result<(), FileError> {
        let record = &mut saved.record;
        let stage = if record.is_complete() && attached.contains(&record.key()) {
            Stage::Attached
        } else {
            let of_backups = BackupStatus::of(&self.store).unwrap_or_default().retention;
            let last_attached = self.last_attached(record.key()).await?;
            record.stage_as(Orphan { now, last_attached, retention: self.options.retention.max(of_backups) })
        };
        if stage == Stage::Removing {
            return self.remove(saved).await;
        }
        if stage != record.stage {
            record.stage = stage;
            saved.save(&self.store).await?;
        }
        Ok(())
    }

    async fn last_attached(&self, file: FileKey) -> Result<Option<Timestamp>, StoreError> {
        let mut links = self.scan(&FILE_OWNERS, &file.0);
        let mut last = None;
        while let Some(page) = links.next_page().await? {
            for link in page {
                last = last.max(Some(decode(&link.value)?));
            }
        }
        Ok(last)
    }

    /// They remain from a crash, or from a handler that has attached a file that was gone.
    async fn remove_stray_links(&self) -> Result<(), StoreError> {
        let mut links = self.scan(&FILE_OWNERS, &[]);
        while let Some(page) = links.next_page().await? {
            for file in BTreeSet::from_iter(
                page.iter().filter_map(|link| link.key.first_chunk().copied().map(FileKey)),
            ) {
                if self.store.get(&FILES, &file.0).await?.is_none() {
                    self.remove_links(file).await?;
                }
            }
        }
        Ok(())
    }
}
