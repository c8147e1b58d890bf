//! Removes finished jobs, the data of replaced jobs, unused signals and rate windows, in pages (H8).

use std::time::Duration;

use futures_util::future::try_join_all;
use throng_durable::{KeyRange, StoreError};

use super::{Dispatcher, round::RETENTION_BYTES_MAX};
use crate::{
    JobState,
    format::{
        AT_ONCE, DATA, Expiry, Footprint, JobRef, Key, Listed, NEVER, RECEIPTS, RECORDS, Received, Record,
        Section, Timestamp, backlog_of, decode, signal_of,
    },
    reading::{CONCURRENT_READS, first_page},
    signal::SIGNAL_NOT_RECEIVED,
};

/// An idle dispatcher wakes this much later, so that one commit removes many jobs.
const BATCH_TIME: Duration = Duration::from_secs(1);

/// The first keys of a job's data, and whether it may have more.
type DataKeys = (Vec<Vec<u8>>, bool);

impl Dispatcher {
    pub(super) async fn remove_expired(&mut self) -> Result<(), StoreError> {
        let expiries = Key::expiries(&self.queue).0;
        for (key, expiry) in self.index.until(&expiries, &expiries, self.round.now).await? {
            if self.has_room(RETENTION_BYTES_MAX) && self.expire(expiry).await? {
                self.index.remove(key);
            }
        }
        // Replaced jobs' data goes first: once a record is removed, its id starts at generation 0 again.
        if self.index.first_time(&expiries).await? == Some(AT_ONCE) {
            return Ok(());
        }
        for state in JobState::FINISHED {
            let prefix = Key::state(&self.queue, state).0;
            let until =
                Timestamp(self.round.now.0.saturating_sub(Timestamp(0).plus(self.retention(state)).0));
            for entries in self.index.until(&prefix, &prefix, until).await?.chunks(CONCURRENT_READS) {
                if self.has_room(RETENTION_BYTES_MAX) {
                    self.remove_jobs(entries).await?;
                }
            }
        }
        Ok(())
    }

    pub(super) async fn note_next_expiry(&mut self) -> Result<(), StoreError> {
        let finished =
            JobState::FINISHED.map(|state| (Key::state(&self.queue, state), self.retention(state)));
        for (prefix, retention) in finished.into_iter().chain([(Key::expiries(&self.queue), Duration::ZERO)])
        {
            if let Some(time) = self.index.first_time(&prefix.0).await?.filter(|time| *time != NEVER) {
                self.round.wake_by(time.plus(retention).plus(BATCH_TIME));
            }
        }
        Ok(())
    }

    fn retention(&self, state: JobState) -> Duration {
        let limits = self.record.limits;
        if state == JobState::Succeeded { limits.keep_succeeded } else { limits.keep_failed }
    }

    /// Removes what has expired. Returns `false` if a later round has to continue.
    async fn expire(&mut self, expiry: Expiry) -> Result<bool, StoreError> {
        match expiry {
            // The scan would miss what this round has stored for the job.
            Expiry::Data { job, generation }
                if self.round.has_written_under(&DATA, &job.data(generation).0) =>
            {
                return Ok(false);
            }
            Expiry::Data { job, generation } => {
                let keys = self.data_keys(job.data(generation)).await?;
                return Ok(self.remove_data(keys));
            }
            Expiry::Signal { job, generation, name, at } => {
                self.expire_signal(&job, generation, &name, at).await?
            }
            Expiry::Window(key) => self.expire_window(key).await?,
        }
        Ok(true)
    }

    async fn expire_signal(
        &mut self,
        job: &JobRef,
        generation: u64,
        name: &str,
        at: Timestamp,
    ) -> Result<(), StoreError> {
        if generation != RECEIPTS
            && self.read_record(job).await?.is_some_and(|record| uses(&record, generation))
        {
            return Ok(());
        }
        let key = job.entry(generation, Section::Signals, name);
        if let Some(entry) = self.store.get(&DATA, &key).await?
            && decode::<Received>(&entry.value)?.at == at
        {
            self.round.remove(&DATA, key);
            if generation != RECEIPTS {
                let detail = format!("{:?} has waited a day for this job to be enqueued", signal_of(name));
                self.round.warn(job, SIGNAL_NOT_RECEIVED, detail);
            }
        }
        Ok(())
    }

    async fn remove_jobs(&mut self, entries: &[(Vec<u8>, Listed)]) -> Result<(), StoreError> {
        let jobs = Vec::from_iter(entries.iter().map(|(_, listed)| listed.job(&self.queue)));
        let stored = try_join_all(jobs.iter().map(|job| self.read_expired(job))).await?;
        for (((key, _), job), stored) in entries.iter().zip(&jobs).zip(stored) {
            let Some((record, keys)) = stored else { continue };
            if !self.has_room(RETENTION_BYTES_MAX) || self.round.has_written_under(&DATA, &job.record().0) {
                continue;
            }
            let Some(record) = self.verify(key, record) else { continue };
            if self.remove_data(keys) {
                self.change(job, &mut Some(record), |_, record| *record = None).await?;
            } else {
                self.update(job, record, |_, record| record.is_expired = true).await?;
            }
        }
        Ok(())
    }

    /// Reads a job's record and first data keys. Returns `None` if a request, such as a retry, waits for it.
    async fn read_expired(&self, job: &JobRef) -> Result<Option<(Option<Record>, DataKeys)>, StoreError> {
        let requests = KeyRange::prefix(job.record()).after(job.record());
        if self.round.has_backlog && self.store.count(&RECORDS, requests, 1).await? > 0 {
            return Ok(None);
        }
        let record = self.read_record(job).await?;
        let keys = match &record {
            Some(record) if record.footprint > Footprint::Nothing => self.data_keys(job.record()).await?,
            _ => DataKeys::default(),
        };
        Ok(Some((record, keys)))
    }

    async fn data_keys(&self, prefix: Key) -> Result<DataKeys, StoreError> {
        let (entries, has_more) = first_page(&self.store, &DATA, KeyRange::prefix(prefix)).await?;
        Ok((entries.into_iter().map(|entry| entry.key).collect(), has_more))
    }

    /// Returns whether these were the last keys.
    fn remove_data(&mut self, (keys, has_more): DataKeys) -> bool {
        for key in keys {
            self.round.remove(&DATA, key);
        }
        !has_more
    }
}

/// Whether a generation belongs to this job, or to the job that waits for its id.
fn uses(record: &Record, generation: u64) -> bool {
    let next = record.generation + 1;
    [record.generation, record.backlog_generation()].contains(&generation)
        || (record.is_being_replaced() && [next, backlog_of(next)].contains(&generation))
}
