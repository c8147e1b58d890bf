//! What one round of a dispatcher has decided, until its commit.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
};

use throng_durable::{Condition, Space, Store, Write};
use throng_runtime::{
    __private::warn_limited,
    telemetry::events::{JOB_FINISHED, JOB_LOST},
};

use crate::{
    JobState,
    format::{JobRef, NEVER, Record, Timestamp},
    wakeups::Hint,
};

// Each part of a round stops at its own size of the commit, so that it leaves room for the later parts. One
// change adds little more than 2 MiB, and a transaction may have 4 MiB.
pub(super) const INBOX_BYTES_MAX: usize = 1_024 << 10;
pub(super) const DUE_BYTES_MAX: usize = 1_408 << 10;
pub(super) const RETENTION_BYTES_MAX: usize = 1_792 << 10;
/// Grants have no large values.
pub(super) const GRANTS_BYTES_MAX: usize = 3_968 << 10;

#[derive(Default)]
pub(super) struct Round {
    pub(super) now: Timestamp,
    /// The records that it has changed or removed.
    pub(super) records: BTreeMap<JobRef, Option<Record>>,
    writes: BTreeMap<(Space, Vec<u8>), Option<Vec<u8>>>,
    pub(super) conditions: Vec<Condition>,
    /// At least the size of the writes and the conditions.
    pub(super) bytes: usize,
    pub(super) hints: BTreeSet<Hint>,
    pub(super) events: Vec<(JobRef, Event)>,
    pub(super) is_paused: bool,
    /// Whether it has consumed all cancellations, reports and departures that the inbox had.
    pub(super) has_all_reports: bool,
    /// Whether it has left entries in the inbox.
    pub(super) has_backlog: bool,
    /// Whether it has left work for the next round.
    pub(super) has_more: bool,
    pub(super) wake_at: Option<Timestamp>,
}

pub(super) enum Event {
    Finished { state: JobState, enqueued_at: Timestamp },
    Lost { node: String },
    Blocked,
    Halted,
    Warning(&'static str, String),
}

impl Round {
    pub(super) fn put(&mut self, space: &Space, key: impl Into<Vec<u8>>, value: Vec<u8>) {
        self.write(Write { space: space.clone(), key: key.into(), value: Some(value) });
    }

    pub(super) fn remove(&mut self, space: &Space, key: impl Into<Vec<u8>>) {
        self.write(Write { space: space.clone(), key: key.into(), value: None });
    }

    pub(super) fn write(&mut self, Write { space, key, value }: Write) {
        self.bytes += space.name().len() + key.len() + value.as_ref().map_or(0, Vec::len);
        self.writes.insert((space, key), value);
    }

    pub(super) fn wake_by(&mut self, time: Timestamp) {
        if time < self.wake_at.unwrap_or(NEVER) {
            self.wake_at = Some(time);
        }
    }

    pub(super) fn take_writes(&mut self) -> Vec<Write> {
        self.records.clear();
        mem::take(&mut self.writes)
            .into_iter()
            .map(|((space, key), value)| Write { space, key, value })
            .collect()
    }

    pub(super) fn warn(&mut self, job: &JobRef, problem: &'static str, detail: String) {
        self.events.push((job.clone(), Event::Warning(problem, detail)));
    }

    /// Its last write of a key, which is `Some(None)` for a removal.
    pub(super) fn written(&self, space: &Space, key: &[u8]) -> Option<&Option<Vec<u8>>> {
        self.writes.get(&(space.clone(), key.to_vec()))
    }

    pub(super) fn written_under(
        &self,
        space: &Space,
        prefix: &[u8],
    ) -> impl Iterator<Item = &Option<Vec<u8>>> {
        let later = self.writes.range((space.clone(), prefix.to_vec())..);
        later
            .take_while(move |((written, key), _)| written == space && key.starts_with(prefix))
            .map(|(_, value)| value)
    }

    pub(super) fn has_written_under(&self, space: &Space, prefix: &[u8]) -> bool {
        self.written_under(space, prefix).next().is_some()
    }

    /// Sends its hints and its telemetry, after its commit.
    pub(super) fn announce(&self, store: &Store) {
        for hint in &self.hints {
            hint.send(store);
        }
        for (job, event) in &self.events {
            let JobRef { queue, name, id } = job;
            match event {
                Event::Finished { state, enqueued_at } => {
                    JOB_FINISHED.emit([self.now.since(*enqueued_at).as_secs_f64()], [queue, name, id, state]);
                }
                Event::Lost { node } => {
                    JOB_LOST.emit([], [queue, name, id, node]);
                    warn_limited(node, "a worker died or lost its lease; its attempts have failed", job);
                }
                Event::Warning(problem, detail) => {
                    warn_limited(name, problem, &format_args!("{job}: {detail}"))
                }
                Event::Blocked => warn_limited(name, "a job is blocked; `throng jobs show` says why", job),
                Event::Halted => warn_limited(name, "a compensation has failed; retry it, or cancel it", job),
            }
        }
    }
}
