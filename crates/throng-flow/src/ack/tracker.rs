//! Counts the items of one source, and reports their outcomes.

use std::{collections::BTreeMap, pin::pin, sync::Arc, time::Duration};

use parking_lot::Mutex;
use throng_runtime::{
    __private::warn_limited,
    Exit,
    telemetry::events::{FLOW_DEAD_LETTER, FLOW_REQUEUED},
};
use tokio::{sync::Notify, time::Instant};

use super::{Ack, AckHandle, AckOutcome};
use crate::error::{Permanent, is_permanent};

pub(crate) struct AckTracker {
    pipeline: Arc<str>,
    pub(crate) source: Arc<str>,
    state: Mutex<TrackerState>,
    settled: Notify,
}

#[derive(Default)]
struct TrackerState {
    counts: SourceCounts,
    /// For each fetch with unacknowledged items: its time and their number.
    fetches: BTreeMap<u64, (Instant, usize)>,
    next_fetch: u64,
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SourceCounts {
    pub(crate) unacked: usize,
    pub(crate) acked: u64,
    pub(crate) failed: u64,
    pub(crate) requeued: u64,
    pub(crate) redelivered: u64,
    pub(crate) dead_letters: u64,
}

impl AckTracker {
    pub(crate) fn new(pipeline: Arc<str>, source: Arc<str>) -> Self {
        Self { pipeline, source, state: Mutex::default(), settled: Notify::new() }
    }

    /// Starts to track the items of one fetch.
    pub(crate) fn track(self: &Arc<Self>, handles: Vec<AckHandle>) -> Vec<Ack> {
        let mut state = self.state.lock();
        let fetch = state.next_fetch;
        state.next_fetch += 1;
        state.fetches.insert(fetch, (Instant::now(), handles.len()));
        state.counts.unacked += handles.len();
        state.counts.redelivered += handles.iter().filter(|handle| handle.is_redelivered).count() as u64;
        drop(state);
        let tracked = |handle: AckHandle| {
            let tracker = self.clone();
            let is_redelivered = handle.is_redelivered;
            let is_last_attempt = handle.is_last_attempt;
            let tracked = AckHandle::new(move |outcome| tracker.settle(fetch, handle, outcome));
            tracked.redelivered(is_redelivered).last_attempt(is_last_attempt)
        };
        handles.into_iter().map(tracked).map(Ack::new).collect()
    }

    /// Fails a message for good that has not become an item.
    pub(crate) fn reject(&self, handle: AckHandle, reason: &str) {
        warn_limited(&self.source, "a message cannot be read, and becomes a dead letter", &reason);
        let cause = Exit::boxed(Permanent::new(reason));
        handle.settle(AckOutcome::Failed(cause.clone()));
        let mut state = self.state.lock();
        state.counts.failed += 1;
        state.counts.dead_letters += 1;
        drop(state);
        FLOW_DEAD_LETTER.emit([], [&self.pipeline, &self.source, &cause]);
    }

    pub(crate) fn counts(&self) -> SourceCounts {
        self.state.lock().counts
    }

    /// The age of the oldest unacknowledged item.
    pub(crate) fn oldest(&self) -> Option<Duration> {
        self.state.lock().fetches.first_key_value().map(|(_, (fetched, _))| fetched.elapsed())
    }

    /// Waits until fewer than `limit` items are unacknowledged.
    pub(crate) async fn wait_below(&self, limit: usize) {
        loop {
            let settled = pin!(self.settled.notified());
            if self.counts().unacked < limit {
                return;
            }
            settled.await;
        }
    }

    fn settle(&self, fetch: u64, handle: AckHandle, outcome: AckOutcome) {
        let is_last_attempt =
            handle.is_last_attempt || matches!(&outcome, AckOutcome::Failed(cause) if is_permanent(cause));
        // The source first: it may disconnect as soon as nothing is unsettled.
        handle.settle(outcome.clone());
        self.state.lock().count(fetch, &outcome, is_last_attempt);
        self.settled.notify_waiters();
        match outcome {
            AckOutcome::Failed(reason) if is_last_attempt => {
                FLOW_DEAD_LETTER.emit([], [&self.pipeline, &self.source, &reason]);
            }
            AckOutcome::Requeued => FLOW_REQUEUED.emit([], [&self.pipeline, &self.source]),
            _ => {}
        }
    }
}

impl TrackerState {
    fn count(&mut self, fetch: u64, outcome: &AckOutcome, is_last_attempt: bool) {
        self.counts.unacked -= 1;
        match outcome {
            AckOutcome::Acked => self.counts.acked += 1,
            AckOutcome::Requeued => self.counts.requeued += 1,
            AckOutcome::Failed(_) => {
                self.counts.failed += 1;
                self.counts.dead_letters += u64::from(is_last_attempt);
            }
        }
        match self.fetches.get_mut(&fetch) {
            Some((_, unsettled @ 2..)) => *unsettled -= 1,
            _ => drop(self.fetches.remove(&fetch)),
        }
    }
}
