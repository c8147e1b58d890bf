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
use tokio::time::{Instant, sleep, timeout};

use super::{Source, SourceBatch};
use crate::{
    ack::AckTracker,
    batch::{Batch, SourceId, Tag},
    error::BoxError,
    graph::{Downstream, Graph, SectionInput},
    kind::{Item, sealed::Sealed},
    message::{Marker, Message},
    pipeline::{Run, SourceName},
    stage::Stage,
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
    stage: Stage,
    slot: Arc<SourceSlot>,
    run: Arc<Run>,
}

pub(crate) fn add_source_section<S: Source>(graph: &mut Graph, source: S, downstream: Downstream<S::Item>) {
    let Downstream { make, mut plan } = downstream.empty(graph);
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
        SourceStage { source, output: make(index), stage, slot: slot.clone(), run }.work()
    });
}

impl<S: Source> SourceStage<S> {
    async fn work(mut self) {
        let mut failures = 0;
        while let Some(room) = self.wait_for_room().await {
            let mut batch = SourceBatch::new(room);
            let result = self.fetch(&mut batch).await;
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
        while !self.run.draining.is_set() {
            let Some(limit) = limit else { return Some(self.slot.batch_max) };
            if let room @ 1.. = limit.saturating_sub(tracker.counts().unacked) {
                return Some(room.min(self.slot.batch_max));
            }
            mark(&mut self.stage, &mut *self.output, Marker::AckLimit(limit)).await;
            let settled = timeout(ACK_LIMIT_INTERVAL, tracker.wait_below(limit));
            let _ = self.stage.wait(Activity::WaitingForSpace, settled).await;
        }
        None
    }

    /// Fetches, unless a drain begins. Reports silence meanwhile.
    async fn fetch(&mut self, batch: &mut SourceBatch<S::Item, S::Kind>) -> Result<(), BoxError> {
        let (mut fetch, run) = (pin!(self.source.fetch(batch)), &self.run);
        loop {
            let silence = async { if run.has_windows() { sleep(SILENCE).await } else { pending().await } };
            let fetched = async {
                tokio::select! {
                    biased;
                    result = &mut fetch => Some(result),
                    () = run.draining.wait() => Some(Ok(())),
                    () = silence => None,
                }
            };
            match self.stage.wait(Activity::WaitingForInput, fetched).await {
                Some(result) => return result,
                None => mark(&mut self.stage, &mut *self.output, Marker::Silent(self.slot.id)).await,
            }
        }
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
                .zip((first..).zip(acks).map(|(offset, ack)| Tag { source, offset, ack }))
                .collect()
        } else {
            Batch::numbered(items, source, first)
        };
        self.stage.process(&mut *self.output, Message::Items(batch)).await;
        self.stage.yield_if_due(Instant::now()).await;
        true
    }

    async fn back_off(&mut self, cause: Exit, failures: u32) {
        if self.run.is_finite {
            self.run.fail_source(self.slot.id, cause);
            return self.stage.halt_if_stopped().await;
        }
        warn_limited(&self.run.name, "a source failed, and is asked again", &cause);
        let delay = Backoff::new(RETRY_MIN, RETRY_MAX).delay(failures);
        let _ = self.stage.wait(Activity::WaitingForInput, timeout(delay, self.run.draining.wait())).await;
    }
}

/// Sends a marker, if there are windows that need it.
async fn mark<T: Item>(stage: &mut Stage, output: &mut dyn Step<T>, marker: Marker) {
    if stage.run.has_windows() {
        stage.process(output, Message::Marker(marker)).await;
    }
}
