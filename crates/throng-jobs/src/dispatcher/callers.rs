//! Answers the further callers of a shared child (H24).

use throng_durable::{__private::decode, KeyRange, StoreError};

use super::{Dispatcher, round::INBOX_BYTES_MAX};
use crate::{
    format::{DATA, Ending, JobRef, Parent, Received, Record, Request, Section},
    lifecycle::Transition,
    reading::first_page,
};

/// How far the search for a circle of calls goes.
const ANCESTORS_MAX: usize = 64;

impl Dispatcher {
    /// Whether a request is a call from the job itself, or from one of its descendants.
    pub(super) async fn is_circular(&self, job: &JobRef, request: &Request) -> Result<bool, StoreError> {
        let Request::Enqueue(spec) = request else { return Ok(false) };
        let mut unchecked = Vec::from_iter(spec.parent.as_ref().map(|parent| parent.job.clone()));
        for _ in 0..ANCESTORS_MAX {
            if unchecked.contains(job) {
                return Ok(true);
            }
            let Some(ancestor) = unchecked.pop() else { break };
            unchecked.extend(self.callers_of(&ancestor).await?);
        }
        Ok(false)
    }

    /// Sends the result of a job that is about to finish to a page of callers. Returns whether all have it.
    pub(super) async fn answer_callers(
        &mut self,
        job: &JobRef,
        record: &Record,
        ending: &Ending,
    ) -> Result<bool, StoreError> {
        if !record.is_shared || record.continues || record.restarts_after_closing() {
            return Ok(true);
        }
        let prefix = job.entry(record.backlog_generation(), Section::Notes, "");
        if self.round.has_written_under(&DATA, &prefix) {
            return Ok(false);
        }
        let result = Transition::new(job, self.round.now, 0).result_for_callers(record, ending);
        let (callers, _) = first_page(&self.store, &DATA, KeyRange::prefix(prefix)).await?;
        // Finishing adds two more copies of the result, so it needs a round of its own.
        let is_done = callers.is_empty();
        for entry in callers {
            if !self.has_room(INBOX_BYTES_MAX) {
                return Ok(false);
            }
            self.answer_caller(job, entry.key, &decode(&entry.value)?, result.clone());
        }
        Ok(is_done)
    }

    /// `key` is that of the caller's note.
    pub(super) fn answer_caller(&mut self, job: &JobRef, key: Vec<u8>, caller: &Parent, reply: Received) {
        self.send(&caller.job, &Request::reply(job, caller, reply), self.round.now);
        self.round.remove(&DATA, key);
    }

    /// The parent of a job, and a page of its further callers.
    async fn callers_of(&self, job: &JobRef) -> Result<Vec<JobRef>, StoreError> {
        let Some(record) = self.read_record(job).await? else { return Ok(Vec::new()) };
        let mut callers = Vec::new();
        if record.is_shared {
            let prefix = job.entry(record.backlog_generation(), Section::Notes, "");
            let (stored, _) = first_page(&self.store, &DATA, KeyRange::prefix(&*prefix)).await?;
            let added = self.round.written_under(&DATA, &prefix).flatten();
            for note in stored.iter().map(|entry| &entry.value).chain(added) {
                callers.push(decode::<Parent>(note)?.job);
            }
        }
        callers.extend(record.spec.parent.map(|parent| parent.job));
        Ok(callers)
    }
}
