//! Makes jobs ready: when they are due, and when a worker can run them (H1, H22, H27).

use throng_durable::StoreError;

use super::{Dispatcher, round::DUE_BYTES_MAX};
use crate::{
    JobState,
    format::{Key, Listed, NEVER, Status, key_after, time_of},
    reading::PAGE_ENTRIES,
};

/// The most rounds in a row that delay grants, enough for 10,000 due jobs. Free slots stay idle meanwhile.
const CATCH_UP_ROUNDS_MAX: u32 = 40;
const TIMED: [JobState; 2] = [JobState::Scheduled, JobState::Suspended];

impl Dispatcher {
    pub(super) async fn wake_due(&mut self) -> Result<(), StoreError> {
        let mut due = Vec::new();
        for state in TIMED {
            let prefix = Key::state(&self.queue, state).0;
            due.extend(self.index.until::<Listed>(&prefix, &prefix, self.round.now).await?);
        }
        due.sort_by_key(|(key, _)| time_of(key));
        due.truncate(PAGE_ENTRIES);
        let is_full = due.len() == PAGE_ENTRIES;
        let is_behind = !self.make_ready(due).await? || is_full;
        self.rounds_behind = if is_behind { self.rounds_behind.saturating_add(1) } else { 0 };
        self.round.has_more |= is_behind;
        Ok(())
    }

    /// Whether grants wait for more jobs that are due, one of which may have to start first (H11).
    pub(super) fn is_catching_up(&self) -> bool {
        (1..=CATCH_UP_ROUNDS_MAX).contains(&self.rounds_behind)
    }

    pub(super) async fn unblock(&mut self) -> Result<(), StoreError> {
        let Some(from) = &self.unblock_from else { return Ok(()) };
        let prefix = Key::state(&self.queue, JobState::Blocked).0;
        let mut page = self.index.until::<Listed>(&prefix, from, NEVER).await?;
        let rest = match page.last() {
            Some((key, _)) if page.len() == PAGE_ENTRIES => Some(key_after(key)),
            _ => None,
        };
        page.retain(|(_, job)| self.members.able(&self.queue, &job.name, job.needs).next().is_some());
        if self.make_ready(page).await? {
            self.unblock_from = rest;
        }
        self.round.has_more |= self.unblock_from.is_some();
        Ok(())
    }

    /// Tells the round when the next job is due, or expires.
    pub(super) async fn note_next_due(&mut self) -> Result<(), StoreError> {
        for state in TIMED {
            if let Some(due) = self.index.first_time(&Key::state(&self.queue, state).0).await? {
                self.round.has_more |= due <= self.round.now;
                self.round.wake_by(due);
            }
        }
        self.note_next_expiry().await
    }

    /// Makes the jobs of these index entries ready. Returns whether the round had room for all jobs.
    async fn make_ready(&mut self, entries: Vec<(Vec<u8>, Listed)>) -> Result<bool, StoreError> {
        let jobs = Vec::from_iter(entries.iter().map(|(_, listed)| listed.job(&self.queue)));
        let records = self.read_records(&jobs).await?;
        for (((key, _), job), record) in entries.iter().zip(&jobs).zip(records) {
            if !self.has_room(DUE_BYTES_MAX) {
                return Ok(false);
            }
            if let Some(record) = self.verify(key, record) {
                self.update(job, record, |_, record| record.status = Status::Ready).await?;
            }
        }
        Ok(true)
    }
}
