//! The stage of a [`Source`] (M10).

use std::{
    future::pending,
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use parking_lot::Mutex;
use throng_runtime::{__private::warn_limited, Backoff, Exit};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::{Source, SourceBatch};
use crate::{
    ack::AckTracker,
    batch::{Batch, SourceId, Tag},
    element::{Element, Marker},
    graph::{Downstream, Graph, SectionInput},
    kind::{Item, sealed::Sealed},
    pipeline::{Run, SourceName},
    stage::StageContext,
    status::{Activity, SourceStatus},
    step::Step,
};

/// A source without items for this time does not hold up windows (V4).
pub(crate) const SILENCE: Duration = Duration::from_secs(10);
/// While a source waits at its limit of unacknowledged items, it tells the windows this often (V9).
const ACK_LIMIT_INTERVAL: Duration = Duration::from_millis(100);
const RETRY_MIN: Duration = Duration::from_millis(100);
const RETRY_MAX: Duration = Duration::from_secs(30);

/// What outlives the stage of a source.
struct SourceSlot {
    id: SourceId,
    status: Arc<SourceStatus>,
    batch_max: usize,
    fetched: AtomicU64,
}

struct SourceStage<S: Source> {
    source: S,
    output: Box<dyn Step<S::Item>>,
    stage: StageContext,
    slot: Arc<SourceSlot>,
    run: Arc<Run>,
    /// When it is reported as silent next.
    silent_at: Instant,
    /// The items that it had fetched when it last reported its limit.
    fetched_at_limit: u64,
}

pub(crate) fn add_source_section<S: Source>(graph: &mut Graph, source: S, downstream: Downstream<S::Item>) {
    let Downstream { make, mut plan } = downstream.into_empty_section(graph);
    graph.require(source.unacked_max() != Some(0), "`unacked_max` has to be at least 1");
    let name = plan.label.take().unwrap_or_else(|| source.name().into());
    let tracker = Arc::new(AckTracker::new(graph.run.name.clone(), name.clone()));
    let status =
        Arc::new(SourceStatus { tracker, is_acked: S::Kind::IS_ACKED, is_failing: AtomicBool::new(false) });
    graph.sources.push(status.clone());
    let slot = Arc::new(SourceSlot {
        id: graph.add_source(SourceName::Items(name.clone()), &plan),
        status,
        batch_max: plan.outputs.iter().map(|output| output.batch_max()).max().unwrap_or(1),
        fetched: AtomicU64::new(0),
    });
    plan.steps.push(name);
    let source = Mutex::new(source);
    graph.add_section(plan, SectionInput::Source, 1, move |index, stage| {
        let (source, run) = (source.lock().clone(), stage.run.clone());
        SourceStage {
            source,
            output: make(index),
            stage,
            slot: slot.clone(),
            run,
            silent_at: Instant::now() + SILENCE,
            fetched_at_limit: 0,
        }
        .work()
    });
}

impl<S: Source> SourceStage<S> {
    async fn work(mut self) {
        let mut failures = 0;
        while let Some(room) = self.wait_for_room().await {
            let mut batch = SourceBatch::new(room);
            let (silence, fetch) = ((self.slot.id, &mut self.silent_at), self.source.fetch(&mut batch));
            let result =
                wait_for_source(&mut self.stage, &mut *self.output, silence, fetch).await.unwrap_or(Ok(()));
            let has_items = self.emit(batch).await;
            self.slot.status.is_failing.store(result.is_err(), Relaxed);
            match result {
                Ok(()) if has_items => failures = 0,
                Ok(()) => break,
                Err(error) => {
                    failures += 1;
                    self.back_off(Exit::boxed(error), failures).await;
                }
            }
        }
        while self.run.draining.is_set() {
            let mut batch = SourceBatch::new(self.slot.batch_max);
            self.source.drain(&mut batch);
            if !self.emit(batch).await {
                break;
            }
        }
        if !self.run.draining.is_set() {
            mark(&mut self.stage, &mut *self.output, Marker::Silent(self.slot.id)).await;
        }
        self.stage.finish(&mut *self.output).await;
        // The source keeps its connection until its items are settled (B11).
        self.stage.wait(Activity::WaitingForSpace, self.slot.status.tracker.wait_below(1)).await;
    }

    /// Returns how many items the source may add; `None` when the pipeline drains.
    async fn wait_for_room(&mut self) -> Option<usize> {
        let (limit, tracker) = (self.source.unacked_max(), &self.slot.status.tracker);
        let mut is_stalled = false;
        while !self.run.draining.is_set() {
            let Some(limit) = limit else { return Some(self.slot.batch_max) };
            if let room @ 1.. = limit.saturating_sub(tracker.counts().unacked) {
                return Some(room.min(self.slot.batch_max));
            }
            // A source that is at its limit after each item would fill the buffers with markers.
            let fetched = self.slot.fetched.load(Relaxed);
            if is_stalled || fetched - self.fetched_at_limit >= limit as u64 / 4 {
                self.fetched_at_limit = fetched;
                mark(&mut self.stage, &mut *self.output, Marker::AckLimit(limit)).await;
            }
            let settled = timeout(ACK_LIMIT_INTERVAL, tracker.wait_below(limit));
            is_stalled = self.stage.wait(Activity::WaitingForSpace, settled).await.is_err();
            self.silent_at = Instant::now() + SILENCE;
        }
        None
    }

    /// Sends the fetched items on. False if there were none.
    async fn emit(
        &mut self,
        SourceBatch { items, handles, dropped, .. }: SourceBatch<S::Item, S::Kind>,
    ) -> bool {
        if dropped > 0 {
            self.stage.report_overflow(dropped);
        }
        if items.is_empty() {
            return false;
        }
        let (source, first) = (self.slot.id, self.slot.fetched.fetch_add(items.len() as u64, Relaxed) + 1);
        let batch = if S::Kind::IS_ACKED {
            let acks = self.slot.status.tracker.track(handles);
            items
                .into_iter()
                .zip((first..).zip(acks).map(|(offset, ack)| Tag { source, offset, weight: 1, ack }))
                .collect()
        } else {
            Batch::numbered(items, source, first)
        };
        self.stage.process(&mut *self.output, Element::Items(batch)).await;
        let now = Instant::now();
        self.silent_at = now + SILENCE;
        self.stage.yield_if_due(now).await;
        true
    }

    async fn back_off(&mut self, cause: Exit, failures: u32) {
        if self.run.is_finite {
            self.run.fail_source(self.slot.id, cause);
            return self.stage.halt_if_stopped().await;
        }
        warn_limited(&self.run.name, "a source failed, and is asked again", &cause);
        let delay = Backoff::new(RETRY_MIN, RETRY_MAX).delay(failures);
        wait_for_source(
            &mut self.stage,
            &mut *self.output,
            (self.slot.id, &mut self.silent_at),
            sleep(delay),
        )
        .await;
    }
}

/// Awaits a future, unless a drain begins. Meanwhile it reports the silence of the source, whenever that is due.
async fn wait_for_source<T: Item, R>(
    stage: &mut StageContext,
    output: &mut dyn Step<T>,
    (source, silent_at): (SourceId, &mut Instant),
    future: impl Future<Output = R>,
) -> Option<R> {
    let (mut future, run) = (pin!(future), stage.run.clone());
    loop {
        let silence =
            async { if run.has_windows() { sleep_until(*silent_at).await } else { pending().await } };
        let done = async {
            tokio::select! {
                biased;
                result = &mut future => Some(Some(result)),
                () = run.draining.wait() => Some(None),
                () = silence => None,
            }
        };
        if let Some(result) = stage.wait(Activity::WaitingForInput, done).await {
            return result;
        }
        *silent_at = Instant::now() + SILENCE;
        mark(stage, output, Marker::Silent(source)).await;
    }
}

/// Sends a marker, if there are windows that need it.
async fn mark<T: Item>(stage: &mut StageContext, output: &mut dyn Step<T>, marker: Marker) {
    if stage.run.has_windows() {
        stage.process(output, Element::Marker(marker)).await;
    }
}
