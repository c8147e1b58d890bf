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
        let mut next = spec.parent.clone();
        for _ in 0..ANCESTORS_MAX {
            let Some(ancestor) = next else { break };
            if ancestor.job == *job {
                return Ok(true);
            }
            next = self.read_record(&ancestor.job).await?.and_then(|record| record.spec.parent);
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
        if !record.is_shared || record.continues {
            return Ok(true);
        }
        let prefix = job.entry(record.backlog(), Section::Notes, "");
        if self.round.has_written_under(&DATA, &prefix) {
            return Ok(false);
        }
        let result = Transition::new(job, self.round.now, 0).result_for_callers(record, ending);
        let (callers, has_more) = first_page(&self.store, &DATA, KeyRange::prefix(prefix)).await?;
        for entry in callers {
            if !self.has_room(INBOX_BYTES_MAX) {
                return Ok(false);
            }
            self.answer_caller(job, entry.key, &decode(&entry.value)?, result.clone());
        }
        Ok(!has_more)
    }

    /// `key` is that of the caller's note.
    pub(super) fn answer_caller(&mut self, job: &JobRef, key: Vec<u8>, caller: &Parent, reply: Received) {
        self.send(&caller.job, &Request::reply(job, caller, reply), self.round.now);
        self.round.remove(&DATA, key);
    }
}
