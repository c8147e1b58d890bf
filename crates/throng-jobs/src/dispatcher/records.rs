//! Reads and changes records. Index entries, assignments and counts follow from each change.

use futures_util::future::try_join_all;
use serde::de::DeserializeOwned;
use throng_durable::{Entry, StoreError};
use throng_runtime::__private::warn_limited;

use super::{Dispatcher, round::Event};
use crate::{
    format::{
        ASSIGNMENTS, Assignment, Errors, Expiry, Grant, InboxEntry, JobRef, Key, RECORDS, Rank, Record,
        Request, Status, Timestamp, Uid, decode, encode,
    },
    lifecycle::Transition,
    reading::CONCURRENT_READS,
    wakeups::Hint,
};

impl Dispatcher {
    /// The records as this round has left them so far.
    pub(super) async fn read_records(&self, jobs: &[JobRef]) -> Result<Vec<Option<Record>>, StoreError> {
        let mut records = Vec::with_capacity(jobs.len());
        for jobs in jobs.chunks(CONCURRENT_READS) {
            records.extend(try_join_all(jobs.iter().map(|job| self.read_record(job))).await?);
        }
        Ok(records)
    }

    pub(super) async fn read_record(&self, job: &JobRef) -> Result<Option<Record>, StoreError> {
        if let Some(record) = self.round.records.get(job) {
            return Ok(record.clone());
        }
        Ok(self.store.get(&RECORDS, &job.record().0).await?.as_ref().and_then(decode_or_skip))
    }

    /// Returns the record of an index entry. An entry that does not fit its record is removed. Usually
    /// another dispatcher has changed the record, and this round will not commit.
    pub(super) fn verify(&mut self, key: &[u8], record: Option<Record>) -> Option<Record> {
        let record = record.filter(|record| record.index_keys(&self.queue).iter().any(|own| own == key));
        if record.is_none() {
            self.index.remove(key.to_vec());
        }
        record
    }

    /// Makes a transition of a job that exists.
    pub(super) async fn update(
        &mut self,
        job: &JobRef,
        record: Record,
        decide: impl FnOnce(&mut Transition<'_>, &mut Record),
    ) -> Result<(), StoreError> {
        let of_existing = |transition: &mut Transition<'_>, record: &mut Option<Record>| {
            decide(transition, record.as_mut().expect("the job exists"));
        };
        self.change(job, &mut Some(record), of_existing).await
    }

    /// Makes a transition, and adds all that follows from it to the round.
    pub(super) async fn change(
        &mut self,
        job: &JobRef,
        record: &mut Option<Record>,
        decide: impl FnOnce(&mut Transition<'_>, &mut Option<Record>),
    ) -> Result<(), StoreError> {
        let before = record.clone();
        let mut transition = Transition::new(job, self.round.now, self.record.sequence);
        transition.fault = self.session.fault;
        transition.has_older_release = self.members.has_older_release();

        decide(&mut transition, record);
        assert!(transition.sequence >= self.record.sequence, "a queue uses each number once");
        self.record.sequence = transition.sequence;
        if let Some(record) = record.as_mut().filter(|record| self.has_no_worker(job, record)) {
            record.status = Status::Blocked;
            self.round.events.push((job.clone(), Event::Blocked));
        }
        if before != *record {
            self.save(job, before.as_ref(), record.as_ref());
        }
        for effect in transition.effects {
            self.perform(job, effect).await?;
        }
        Ok(())
    }

    pub(super) fn send(&mut self, job: &JobRef, request: &Request, time: Timestamp) {
        for write in request.writes(job, Uid::new(time)) {
            self.round.write(write);
        }
        self.round.hints.insert(Hint::Inbox(job.queue.clone()));
    }

    /// Makes the next round look at a job again.
    pub(super) fn revisit(&mut self, job: &JobRef) {
        self.round.write(InboxEntry::Visit(job.clone()).write(&self.queue, Rank::Other, self.round.now));
        self.round.has_more = true;
    }

    pub(super) fn expire_at(&mut self, time: Timestamp, expiry: &Expiry) {
        self.record.sequence += 1;
        self.index
            .insert(Key::expiries(&self.queue).uid(Uid(time.0, self.record.sequence)).0, encode(expiry));
    }

    /// Whether a ready job has to be blocked. While the last worker stops, its jobs stay ready for its
    /// restart.
    fn has_no_worker(&self, job: &JobRef, record: &Record) -> bool {
        record.status == Status::Ready
            && self.members.able(&self.queue, &job.name, record.needs).next().is_none()
            && self.members.active().next().is_some()
    }

    /// Adds a changed record to the round, with its counts, index entries and assignments.
    fn save(&mut self, job: &JobRef, before: Option<&Record>, after: Option<&Record>) {
        let [from, state] = [before, after].map(|record| record.map(|record| record.state().as_str()));
        tracing::debug!(%job, from, state, "a job has changed");
        if let Some(before) = before {
            let count = self.record.counts.entry(before.state()).or_default();
            // The counts of a fenced dispatcher are outdated.
            *count = count.saturating_sub(1);
            self.record.halted = self.record.halted.saturating_sub(before.is_halted().into());
            for key in before.index_keys(&self.queue) {
                self.index.remove(key);
            }
        }
        self.save_assignments(job, before.and_then(Record::grant), after);
        self.round.records.insert(job.clone(), after.cloned());
        let Some(after) = after else { return self.round.remove(&RECORDS, job.record()) };
        *self.record.counts.entry(after.state()).or_default() += 1;
        if after.is_halted() {
            self.record.halted += 1;
            self.round.events.push((job.clone(), Event::Halted));
        }
        for key in after.index_keys(&self.queue) {
            // The job may open a lane inside a run of limited lanes, so that run has to be examined again.
            self.limited.take(&key, self.round.now);
            self.index.insert(key, encode(&after.listed(job)));
        }
        self.round.put(&RECORDS, job.record(), encode(after));
    }

    /// Tells the worker of a job that its attempt begins, has news, or is over.
    fn save_assignments(&mut self, job: &JobRef, before: Option<&Grant>, record: Option<&Record>) {
        let after = record.and_then(Record::grant);
        let key = |grant: &Grant, number| Key::assignments(&job.queue, grant.worker).number(number);
        if let Some(grant) = before {
            if let Some(notice) = grant.notice {
                self.round.remove(&ASSIGNMENTS, key(grant, notice));
            }
            if after.is_none() {
                self.round.remove(&ASSIGNMENTS, key(grant, grant.number));
                self.running.remove(job);
                self.slots.free(job);
            }
        }
        let Some((record, grant)) = record.zip(after) else { return };
        assert!(before.is_none_or(|before| before.number == grant.number), "a job has one attempt at a time");
        if before.is_none() {
            let record = Box::new(Record { errors: Errors::default(), problem: None, ..record.clone() });
            let assignment = Assignment::Run { job: job.clone(), record };
            self.round.put(&ASSIGNMENTS, key(grant, grant.number), encode(&assignment));
        }
        if let Some(number) = grant.notice {
            let notice = Assignment::Notice { grant: grant.number, is_cancelled: grant.is_cancelled };
            self.round.put(&ASSIGNMENTS, key(grant, number), encode(&notice));
        }
        self.running.insert(job.clone(), record.clone());
        self.round.hints.insert(Hint::Assigned(job.queue.clone(), grant.worker));
    }
}

/// Decodes an entry, or logs a warning and returns `None`. An entry edited by hand must not stop its queue.
pub(super) fn decode_or_skip<T: DeserializeOwned + Send>(entry: &Entry) -> Option<T> {
    let warn = |error: &StoreError| {
        let detail = format!("{:?}: {error}", String::from_utf8_lossy(&entry.key));
        warn_limited("jobs", "skipping an unreadable entry of a job", &detail);
    };
    decode(&entry.value).inspect_err(warn).ok()
}
