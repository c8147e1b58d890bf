//! The step that folds windows: it feeds [`Panes`], and passes on their output.
//!
//! Redelivered and reordered items are never late, and give partial results instead. The pipeline itself has
//! delayed them, or has lost their first result in a later stage.

use std::{
    collections::BTreeMap,
    mem,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use parking_lot::Mutex;
use throng_runtime::{__private::warn_limited, telemetry::events::FLOW_LATE};
use tokio::time::Instant;

use super::{
    Timestamped, WindowResult, WindowSpec,
    panes::{PaneOutput, Panes, TimedItem},
    time::{clock, nanos},
    watermark::Watermark,
};
use crate::{
    element::{Element, Marker},
    kind::{Item, Key},
    stage::StageContext,
    step::{Discard, Push, Step, StepInfo},
    tag::SourceId,
};

/// How long overdue items of complete windows are collected, and how often the watermark follows the clock.
const TICK: Duration = Duration::from_secs(1);

/// The watermark of each stage of a section. They outlive the stages, so a window does not complete twice.
#[derive(Default)]
pub(crate) struct Watermarks {
    pub(crate) sources: Vec<SourceId>,
    of_stages: BTreeMap<usize, Arc<Mutex<Watermark>>>,
}

pub(crate) struct WindowFold<K, T, S> {
    info: StepInfo,
    spec: WindowSpec,
    panes: Panes<K, T, S>,
    watermark: Arc<Mutex<Watermark>>,
    /// When early results and overdue items are due.
    early_at: Option<Instant>,
    overdue_at: Option<Instant>,
    /// When all sources had become silent, and the watermark then.
    silent_since: Option<(Instant, i64)>,
    held: usize,
    /// Whether late items count as partial results, because a finite flow has no output for them (V10).
    keeps_late_items: bool,
    late: Box<dyn Step<T>>,
    next: Box<dyn Step<WindowResult<K, S>>>,
}

impl<K: Key, T: Item, S: Item> WindowFold<K, T, S> {
    pub(crate) fn new(
        info: StepInfo,
        (panes, keeps_late_items): (Panes<K, T, S>, bool),
        (watermarks, index): (&mut Watermarks, usize),
        late: Option<Box<dyn Step<T>>>,
        next: Box<dyn Step<WindowResult<K, S>>>,
    ) -> Self {
        let Watermarks { sources, of_stages } = watermarks;
        let watermark =
            of_stages.entry(index).or_insert_with(|| Arc::new(Watermark::new(sources).into())).clone();
        Self {
            info,
            spec: panes.spec.clone(),
            panes,
            keeps_late_items,
            watermark,
            early_at: None,
            overdue_at: None,
            silent_since: None,
            held: 0,
            late: late.unwrap_or_else(|| Box::new(Discard)),
            next,
        }
    }

    /// Returns the marker for the next step.
    fn handle(&mut self, element: Element<(K, Timestamped<T>)>, stage: &StageContext) -> Option<Marker> {
        let mut watermark = self.watermark.lock();
        let marker = match element {
            Element::Marker(marker) => marker,
            Element::Items(batch) => {
                let clock = clock(&stage.run);
                for ((key, event), tag) in batch {
                    if event.source != SourceId::MAX {
                        watermark.reach(event.source, event.reached);
                        self.panes.advance(watermark.time);
                    }
                    // A watermark beyond the clock may come from wrong times (V12).
                    let is_never_late = self.keeps_late_items
                        || event.is_reordered
                        || tag.ack.is_redelivered()
                        || watermark.time > clock;
                    self.panes.add(TimedItem { key, item: event.item, time: event.time, tag, is_never_late });
                }
                return None;
            }
        };
        match marker {
            Marker::Reached(source, time) => watermark.reach(source, time),
            Marker::Failing(source) => watermark.reach(source, i64::MIN),
            Marker::Silent(source) => watermark.silence(source),
            // If windows and lists alone have caused the limit, at least one stage has this share of it.
            Marker::AckLimit(limit)
                if 2 * self.panes.handles * stage.run.holding_stages.load(Relaxed) >= limit =>
            {
                self.panes.emit_fullest();
            }
            Marker::End if stage.run.draining.is_set() => self.panes.drain(),
            Marker::End => self.panes.finish(),
            Marker::AckLimit(_) | Marker::Heartbeat(_) | Marker::Tick => {}
        }
        self.panes.advance(watermark.time);
        (!matches!(marker, Marker::Reached(..))).then_some(marker)
    }

    /// Does what is due by the clock, and asks for the next tick.
    fn follow_clock(&mut self, stage: &mut StageContext, now: Instant) {
        let mut watermark = self.watermark.lock();
        if self.spec.advances_when_silent && watermark.are_all_silent() && !stage.run.is_finite {
            let (since, time) = *self.silent_since.get_or_insert((now, watermark.time));
            watermark.time = watermark
                .time
                .max(time.saturating_add(nanos(self.spec.silence_timeout.saturating_add(now - since))));
            self.panes.advance(watermark.time);
        } else {
            self.silent_since = None;
        }
        if self.early_at.take_if(|due| *due <= now).is_some() {
            self.panes.emit_early();
        }
        if self.overdue_at.take_if(|due| *due <= now).is_some() {
            self.panes.emit_overdue();
        }
        let is_open = !self.panes.is_empty();
        let next_early = self.spec.emit_every.and_then(|interval| now.checked_add(interval));
        self.early_at = self.early_at.or(next_early).filter(|_| is_open);
        self.overdue_at = self.overdue_at.or(Some(now + TICK)).filter(|_| self.panes.has_overdue());
        let next_advance = self.silent_since.filter(|_| is_open).map(|_| now + TICK);
        [self.early_at, self.overdue_at, next_advance]
            .into_iter()
            .flatten()
            .for_each(|time| stage.tick_at(time));
    }

    fn report_late(&self, items: usize, stage: &StageContext) {
        stage.counters().dropped.fetch_add(items as u64, Relaxed);
        FLOW_LATE.emit([items as f64], [&stage.run.name, &self.info.name]);
        let detail =
            format_args!("{items} items in `{}`; a longer `grace` would include them", self.info.name);
        warn_limited(
            &stage.run.name,
            "items arrived after their window was complete, and were left out of its result",
            &detail,
        );
    }
}

impl<K: Key, T: Item, S: Item> Step<(K, Timestamped<T>)> for WindowFold<K, T, S> {
    fn push<'a>(
        &'a mut self,
        element: Element<(K, Timestamped<T>)>,
        stage: &'a mut StageContext,
    ) -> Push<'a> {
        let marker = self.handle(element, stage);
        self.follow_clock(stage, Instant::now());
        let PaneOutput { results, late, failed } = mem::take(&mut self.panes.output);
        for (tag, cause) in failed {
            stage.fail(&self.info, tag, cause);
        }
        if !late.is_empty() {
            self.report_late(late.len(), stage);
        }
        Push::waiting(async move {
            self.next.push_all(results, stage).await;
            self.late.push_all(late, stage).await;
            stage.note_held(&mut self.held, self.panes.items);
            if let Some(marker) = marker {
                self.late.push_marker(marker, stage).await;
                self.next.push_marker(marker, stage).await;
            }
        })
    }
}
