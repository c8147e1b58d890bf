//! The stage of a [`Source`] (M10).

use std::{
    future::pending,
    pin::pin,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use parking_lot::Mutex;
use throng_runtime::{__private::warn_limited, Backoff, Exit};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::{Source, SourceBatch, heartbeats::Heartbeats};
use crate::{
    ack::AckTracker,
    batch::Batch,
    element::{Element, Marker},
    graph::{Downstream, Graph, SectionInput},
    kind::{Item, sealed::Sealed},
    pipeline::{Run, SourceName},
    stage::StageContext,
    status::{Activity, SourceStatus},
    step::Step,
    tag::{Place, SourceId, Tag},
};

/// While a source waits at its limit of unacknowledged items, it tells the windows and lists this often (V9).
const ACK_LIMIT_INTERVAL: Duration = Duration::from_millis(100);
const RETRY_MIN: Duration = Duration::from_millis(100);
const RETRY_MAX: Duration = Duration::from_secs(30);

/// What outlives the stage of a source.
struct SourceSlot {
    id: SourceId,
    status: Arc<SourceStatus>,
    batch_max: usize,
    fetched: AtomicU64,
    /// Present if the source is infinite, and the pipeline has windows.
    heartbeats: Option<Mutex<Heartbeats>>,
}

struct SourceStage<S: Source> {
    source: S,
    output: Box<dyn Step<S::Item>>,
    stage: StageContext,
    slot: Arc<SourceSlot>,
    run: Arc<Run>,
    /// The items that it had fetched when it last reported its limit.
    fetched_at_limit: u64,
}

pub(crate) fn add_source_section<S: Source>(graph: &mut Graph, source: S, downstream: Downstream<S::Item>) {
    let Downstream { make, mut plan } = downstream.into_empty_section(graph);
    graph.require(source.unacked_max() != Some(0), "`unacked_max` has to be at least 1");
    let name = plan.label.take().unwrap_or_else(|| source.name().into());
    let tracker = Arc::new(AckTracker::new(graph.run.name.clone(), name.clone()));
    let status = Arc::new(SourceStatus {
        tracker,
        is_acked: S::Kind::IS_ACKED,
        is_failing: AtomicBool::new(false),
        ack_timeout: source.ack_timeout(),
        readiness: source.affects_readiness().then(OnceLock::new),
    });
    graph.sources.push(status.clone());
    let id = graph.add_source(SourceName::Items(name.clone()), &plan);
    let silence_timeout = graph.run.silence_timeout().filter(|_| !S::Kind::IS_FINITE);
    let slot = Arc::new(SourceSlot {
        id,
        heartbeats: silence_timeout.map(|timeout| Heartbeats::new(id, timeout, Instant::now()).into()),
        status,
        batch_max: plan.outputs.iter().map(|output| output.batch_max()).max().unwrap_or(1),
        fetched: AtomicU64::new(0),
    });
    plan.steps.push(name);
    let source = Mutex::new(source);
    graph.add_section(plan, SectionInput::Source, 1, move |index, stage| {
        let (source, run) = (source.lock().clone(), stage.run.clone());
        SourceStage { source, output: make(index), stage, slot: slot.clone(), run, fetched_at_limit: 0 }
            .work()
    });
}

impl<S: Source> SourceStage<S> {
    async fn work(mut self) {
        self.fetch_until_end().await;
        while self.run.draining.is_set() {
            let mut batch = SourceBatch::new(self.slot.batch_max);
            self.source.drain(&mut batch);
            if !self.emit(batch).await {
                break;
            }
        }
        if !self.run.draining.is_set() {
            self.tell_windows(Marker::Silent(self.slot.id)).await;
        }
        self.stage.finish(&mut *self.output).await;
        // The source keeps its connection until its items are settled (B11).
        self.stage.wait(Activity::WaitingForSpace, self.slot.status.tracker.wait_below(1)).await;
        self.source.disconnect().await;
    }

    /// Returns when the source has ended, or the pipeline drains.
    async fn fetch_until_end(&mut self) {
        let mut failures = 0;
        while let Some(room) = self.wait_for_room().await {
            let mut batch = SourceBatch::new(room);
            let fetch = self.source.fetch(&mut batch);
            let result = wait_for_source(&mut self.stage, &mut *self.output, &self.slot, fetch).await;
            let was_failing = self.slot.status.is_failing.swap(matches!(result, Some(Err(_))), Relaxed);
            if let Some(result) = &result {
                self.slot.status.set_ready(result.is_ok());
            }
            if was_failing {
                self.slot.heartbeats(|beats| beats.resume(Instant::now()));
            }
            let (retry_after, is_last) = (batch.retry_after, batch.is_last);
            let has_items = self.emit(batch).await;
            failures = if matches!(result, Some(Err(_))) { failures + 1 } else { 0 };
            match (result, retry_after) {
                (None, _) => return,
                (Some(Err(error)), _) => self.back_off(Exit::boxed(error), failures).await,
                _ if is_last => return self.report_end(true),
                (_, Some(delay)) => self.pause(delay).await,
                _ if !has_items => return self.report_end(false),
                _ => {}
            }
        }
    }

    fn report_end(&self, is_intended: bool) {
        let source = &*self.slot.status.tracker.source;
        if self.run.is_finite {
            return;
        }
        if is_intended {
            tracing::info!(
                pipeline = &*self.run.name,
                source,
                "an infinite source has ended on purpose (`SourceBatch::end`)"
            );
        } else {
            let detail = format_args!(
                "`{source}` returned no items, which ends a source; call `SourceBatch::retry_after` to \
                 wait for more items, or `SourceBatch::end` if the end is intended"
            );
            warn_limited(&self.run.name, "an infinite source has ended", &detail);
        }
    }

    /// Returns how many items the source may add; `None` when the pipeline drains.
    async fn wait_for_room(&mut self) -> Option<usize> {
        let limit = self.source.unacked_max();
        let tracker = &self.slot.status.tracker;
        let mut is_stalled = false;
        while !self.run.draining.is_set() {
            let Some(limit) = limit else { return Some(self.slot.batch_max) };
            if let room @ 1.. = limit.saturating_sub(tracker.counts().unacked) {
                return Some(room.min(self.slot.batch_max));
            }
            // A source that is at its limit after each item would fill the buffers with markers.
            let fetched = self.slot.fetched.load(Relaxed);
            let is_due = is_stalled || fetched - self.fetched_at_limit >= limit as u64 / 4;
            if is_due && self.run.holding_stages.load(Relaxed) > 0 {
                self.fetched_at_limit = fetched;
                self.stage.process(&mut *self.output, Element::Marker(Marker::AckLimit(limit))).await;
            }
            let settled = timeout(ACK_LIMIT_INTERVAL, tracker.wait_below(limit));
            is_stalled = self.stage.wait(Activity::WaitingForSpace, settled).await.is_err();
            if is_stalled {
                self.slot.heartbeats(|beats| beats.resume(Instant::now()));
            }
        }
        None
    }

    /// Sends the fetched items on. False if there were none.
    async fn emit(
        &mut self,
        SourceBatch { items, handles, rejected, dropped, .. }: SourceBatch<S::Item, S::Kind>,
    ) -> bool {
        for (handle, reason) in rejected {
            self.slot.status.tracker.reject(handle, reason);
        }
        if dropped > 0 {
            self.stage.report_overflow(dropped);
        }
        if items.is_empty() {
            return false;
        }
        let source = self.slot.id;
        let first = self.slot.fetched.fetch_add(items.len() as u64, Relaxed) + 1;
        let batch = if S::Kind::IS_ACKED {
            let acks = self.slot.status.tracker.track(handles);
            items
                .into_iter()
                .zip((first..).zip(acks).map(|(offset, ack)| Tag::new(Place::numbered(source, offset), ack)))
                .collect()
        } else {
            Batch::numbered(items, source, first)
        };
        self.stage.process(&mut *self.output, Element::Items(batch)).await;
        let now = Instant::now();
        if let Some(beat) = self.slot.heartbeats(|beats| beats.note_items(now)).flatten() {
            self.tell_windows(Marker::Heartbeat(beat)).await;
        }
        self.stage.yield_if_due(now).await;
        true
    }

    async fn back_off(&mut self, cause: Exit, failures: u32) {
        if self.run.is_finite {
            self.run.fail_source(Place::numbered(self.slot.id, 0), cause);
            return self.stage.halt_if_stopped().await;
        }
        let detail = format!("`{}`: {cause}", self.slot.status.tracker.source);
        warn_limited(&self.run.name, "failed to fetch from a pipeline source; retrying", &detail);
        let delay = Backoff::new(RETRY_MIN, RETRY_MAX).delay(failures);
        self.slot.heartbeats(|beats| beats.note_failure(Instant::now() + delay));
        self.tell_windows(Marker::Failing(self.slot.id)).await;
        self.pause(delay).await;
    }

    async fn pause(&mut self, delay: Duration) {
        wait_for_source(&mut self.stage, &mut *self.output, &self.slot, sleep(delay)).await;
    }

    async fn tell_windows(&mut self, marker: Marker) {
        if self.run.silence_timeout().is_some() {
            self.stage.process(&mut *self.output, Element::Marker(marker)).await;
        }
    }
}

impl SourceSlot {
    fn heartbeats<R>(&self, code: impl FnOnce(&mut Heartbeats) -> R) -> Option<R> {
        self.heartbeats.as_ref().map(|beats| code(&mut beats.lock()))
    }
}

/// Awaits a future, unless a drain begins. Meanwhile it sends the heartbeats of the source.
async fn wait_for_source<T: Item, R>(
    stage: &mut StageContext,
    output: &mut dyn Step<T>,
    slot: &SourceSlot,
    future: impl Future<Output = R>,
) -> Option<R> {
    let (mut future, run) = (pin!(future), stage.run.clone());
    loop {
        let heartbeat = async {
            match slot.heartbeats(|beats| beats.due()) {
                Some(due) => sleep_until(due).await,
                None => pending().await,
            }
        };
        let done = async {
            tokio::select! {
                biased;
                result = &mut future => Some(Some(result)),
                () = run.draining.wait() => Some(None),
                () = heartbeat => None,
            }
        };
        if let Some(result) = stage.wait(Activity::WaitingForInput, done).await {
            return result;
        }
        if let Some(beat) = slot.heartbeats(|beats| beats.beat(Instant::now())) {
            stage.process(output, Element::Marker(Marker::Heartbeat(beat))).await;
        }
    }
}
