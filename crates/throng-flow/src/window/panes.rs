//! The open windows of one stage (pure).
//!
//! The items of sessions wait until the watermark has passed them, and are then folded in the order of their
//! event times. So sessions have to be merged only after early or partial results, for which items are folded
//! sooner.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, HashSet},
    mem,
    ops::Range,
    sync::Arc,
};

use throng_runtime::{__private::catch, Exit};

use super::{
    Aggregate, ResultKind, Shape, WindowResult, WindowSpec,
    pane::Pane,
    sessions::{Session, SessionIndex},
};
use crate::{
    ack::Ack,
    graph::{KeyHasher, KeyMap},
    kind::Key,
    tag::Tag,
};

/// The spans of this many event times are remembered, by their hour. Finding one in a calendar takes long.
const RECENT_SPANS: usize = 1_024;
const HOUR: i64 = 3_600_000_000_000;

/// A key, and the start of a fixed window or the serial number of a session.
type PaneId<K> = (K, i64);

pub(crate) struct Panes<K, T, S> {
    pub(super) spec: WindowSpec,
    aggregate: Arc<Aggregate<K, T, S>>,
    open: KeyMap<PaneId<K>, Pane<S>>,
    /// The open panes by their end and a serial number. A session may have grown since.
    by_end: BTreeMap<(i64, u64), PaneId<K>>,
    /// The open panes that hold ack handles.
    unacked: HashSet<PaneId<K>, KeyHasher>,
    /// The items of sessions that the watermark has not passed, by their time and a serial number.
    waiting: BTreeMap<(i64, u64), TimedItem<K, T>>,
    /// The items of complete windows that still count. They become partial results.
    overdue: Vec<TimedItem<K, T>>,
    /// Whether such items fail instead: a join would miss their pairs, and a finite flow must not.
    fails_overdue: bool,
    sessions: SessionIndex<K>,
    recent_spans: Vec<Range<i64>>,
    serial: u64,
    watermark: i64,
    complete_until: i64,
    /// The items in all of these, and their ack handles.
    pub(super) items: usize,
    pub(super) handles: usize,
    pub(super) output: PaneOutput<K, T, S>,
}

pub(super) struct TimedItem<K, T> {
    pub(super) key: K,
    pub(super) item: T,
    pub(super) time: i64,
    pub(super) tag: Tag,
    /// Whether it counts even if its window is complete, because the pipeline may have delayed it.
    pub(super) is_never_late: bool,
}

/// What the stage has to pass on.
pub(super) struct PaneOutput<K, T, S> {
    pub(super) results: Vec<(WindowResult<K, S>, Tag)>,
    pub(super) late: Vec<(T, Tag)>,
    pub(super) failed: Vec<(Tag, Exit)>,
}

impl<K: Key, T, S> Panes<K, T, S> {
    pub(crate) fn new(
        spec: WindowSpec,
        aggregate: Arc<Aggregate<K, T, S>>,
        hasher: KeyHasher,
        is_finite: bool,
    ) -> Self {
        let gap = if let Shape::Session(gap) = spec.shape { gap } else { 0 };
        Self {
            fails_overdue: is_finite && aggregate.carry_over.is_some(),
            sessions: SessionIndex::new(gap, hasher.clone()),
            recent_spans: Vec::new(),
            watermark: i64::MIN,
            spec,
            aggregate,
            open: KeyMap::with_hasher(hasher.clone()),
            by_end: BTreeMap::new(),
            unacked: HashSet::with_hasher(hasher),
            waiting: BTreeMap::new(),
            overdue: Vec::new(),
            serial: 0,
            complete_until: i64::MIN,
            items: 0,
            handles: 0,
            output: PaneOutput::default(),
        }
    }

    pub(super) fn add(&mut self, timed: TimedItem<K, T>) {
        (self.items, self.handles) = (self.items + 1, self.handles + timed.tag.ack.handles());
        match self.spec.shape {
            Shape::Count(count) => self.add_counted(timed, count),
            Shape::Session(_) if timed.time > self.complete_until => {
                self.serial += 1;
                self.waiting.insert((timed.time, self.serial), timed);
            }
            Shape::Session(_) => self.add_to_session(timed),
            _ => self.add_to_fixed(timed),
        }
    }

    /// Emits the windows that are complete at this watermark.
    pub(super) fn advance(&mut self, watermark: i64) {
        if mem::replace(&mut self.watermark, watermark) == watermark {
            return;
        }
        let until = self.spec.complete_until(watermark);
        if until > self.complete_until {
            self.advance_to(until);
        }
    }

    /// Emits the fullest panes as partial results, until half of the ack handles are passed on (V9).
    pub(super) fn emit_fullest(&mut self) {
        // An item of sliding windows is acked only with the last of them.
        let target = if matches!(self.spec.shape, Shape::Sliding { .. }) { 0 } else { self.handles / 2 };
        self.emit_overdue();
        self.fold_all_waiting();
        let mut fullest = Vec::from_iter(self.unacked.iter().cloned());
        fullest.sort_by_cached_key(|id| Reverse(self.open.get(id).map(|pane| pane.handles)));
        for id in fullest {
            let Some(pane) = self.open.get_mut(&id).filter(|_| self.handles > target) else { return };
            let part = pane.split_off(&self.aggregate);
            self.emit(id, part, ResultKind::Partial);
        }
    }

    pub(super) fn emit_early(&mut self) {
        let Some(copy) = self.aggregate.copy else { return };
        self.fold_all_waiting();
        let results = self.open.iter().filter_map(|((key, _), pane)| pane.early_result(key, copy));
        self.output.results.extend(results.map(|result| (result, Tag::of_result(Ack::default()))));
    }

    /// Folds the overdue items as a small flow of their own, and emits that as partial results.
    pub(super) fn emit_overdue(&mut self) {
        if self.overdue.is_empty() {
            return;
        }
        let mut items = mem::take(&mut self.overdue);
        items.sort_by_key(|timed| timed.time);
        let mut panes =
            Self::new(self.spec.clone(), self.aggregate.clone(), self.open.hasher().clone(), false);
        for timed in items {
            self.subtract_held(1, timed.tag.ack.handles());
            panes.add(timed);
        }
        panes.advance_to(i64::MAX);
        let PaneOutput { results, failed, .. } = panes.output;
        let as_partial = |(result, tag)| (WindowResult { kind: ResultKind::Partial, ..result }, tag);
        self.output.results.extend(results.into_iter().map(as_partial));
        self.output.failed.extend(failed);
    }

    /// Emits everything, because the sources have ended.
    pub(super) fn finish(&mut self) {
        self.emit_overdue();
        self.advance_to(i64::MAX);
        for (id, pane) in self.take_open() {
            self.emit(id, pane, ResultKind::Final);
        }
    }

    /// Emits the open windows as partial results. Where these would not add up, as in a join, it requeues the
    /// items.
    pub(super) fn drain(&mut self) {
        self.emit_overdue();
        self.fold_all_waiting();
        for (id, pane) in self.take_open() {
            if self.aggregate.carry_over.is_some()
                && pane.handles > 0
                && pane.items_pending == pane.items_total
            {
                self.subtract_held(pane.items_pending, pane.handles);
            } else {
                self.emit(id, pane, ResultKind::Partial);
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.open.is_empty() && self.waiting.is_empty()
    }

    pub(super) fn has_overdue(&self) -> bool {
        !self.overdue.is_empty()
    }

    fn add_counted(&mut self, timed: TimedItem<K, T>, count: usize) {
        let (id, span) = ((timed.key.clone(), 0), timed.time..timed.time);
        self.fold(timed, 0, span);
        if self.open.get(&id).is_some_and(|pane| pane.items_total >= count) {
            self.close(id, ResultKind::Final);
        }
    }

    /// Adds an item to its tumbling or calendar window, or to all of its sliding windows.
    fn add_to_fixed(&mut self, timed: TimedItem<K, T>) {
        let span = self.span_of(timed.time);
        if span.end <= self.complete_until {
            return self.add_late(timed);
        }
        if let Some(copy_item) = self.aggregate.copy_item {
            for span in self.spec.later_spans(&span, timed.time) {
                let (key, tag) = (timed.key.clone(), timed.tag.share());
                (self.items, self.handles) = (self.items + 1, self.handles + tag.ack.handles());
                let is_folded = match catch(|| copy_item(&timed.item)) {
                    Ok(item) => self.fold(TimedItem { key, item, tag, ..timed }, span.start, span),
                    Err(cause) => self.fail(tag, cause),
                };
                if !is_folded {
                    self.subtract_held(1, timed.tag.ack.handles());
                    // The share that has failed decides the outcome.
                    return timed.tag.ack.ack();
                }
            }
        }
        self.fold(timed, span.start, span);
    }

    fn span_of(&mut self, time: i64) -> Range<i64> {
        if matches!(self.spec.shape, Shape::Tumbling(_) | Shape::Sliding { .. }) {
            return self.spec.span_of(time);
        }
        self.recent_spans.resize(RECENT_SPANS, 0..0);
        let recent = &mut self.recent_spans[(time / HOUR) as usize % RECENT_SPANS];
        if !recent.contains(&time) {
            *recent = self.spec.span_of(time);
        }
        recent.clone()
    }

    fn add_to_session(&mut self, timed: TimedItem<K, T>) {
        let (key, span) = (timed.key.clone(), self.spec.span_of(timed.time));
        let id = match self.sessions.find(&key, &span, self.complete_until) {
            Session::Complete => return self.add_late(timed),
            Session::New => self.serial as i64 + 1,
            Session::Open(id) => id,
            Session::Between(earlier, later) => {
                self.join_sessions((key.clone(), earlier), (key.clone(), later));
                later
            }
        };
        self.fold(timed, id, span);
        let id = (key, id);
        if let Some(pane) = self.open.get(&id) {
            self.sessions.set(id.0, id.1, pane.span.clone(), self.complete_until);
        }
    }

    /// Merges two sessions. If their states cannot be merged, the earlier one becomes a partial result.
    fn join_sessions(&mut self, earlier_id: PaneId<K>, id: PaneId<K>) {
        let (Some(earlier), Some(pane)) = (self.open.remove(&earlier_id), self.open.get_mut(&id)) else {
            return;
        };
        self.unacked.remove(&earlier_id);
        match pane.join(earlier, &self.aggregate) {
            Some(earlier) => self.emit(earlier_id, earlier, ResultKind::Partial),
            None => self.unacked.extend((pane.handles > 0).then_some(id)),
        }
    }

    fn add_late(&mut self, timed: TimedItem<K, T>) {
        match timed.is_never_late {
            true if self.fails_overdue => {
                let cause =
                    "the item came after the window of its join was complete; choose a longer `grace`";
                self.fail(timed.tag, Exit::other(cause));
            }
            true => self.overdue.push(timed),
            false => {
                self.subtract_held(1, timed.tag.ack.handles());
                self.output.late.push((timed.item, timed.tag));
            }
        }
    }

    fn fold_all_waiting(&mut self) {
        for timed in mem::take(&mut self.waiting).into_values() {
            self.add_to_session(timed);
        }
    }

    /// Adds an item to a pane of its key, which it opens if necessary. False if the item has failed.
    fn fold(
        &mut self,
        TimedItem { key, item, tag, .. }: TimedItem<K, T>,
        number: i64,
        span: Range<i64>,
    ) -> bool {
        let id = (key, number);
        let pane = match self.open.get_mut(&id) {
            Some(pane) => pane,
            None => {
                if self.spec.is_by_time() {
                    self.serial += 1;
                    self.by_end.insert((span.end, self.serial), id.clone());
                }
                self.open.entry(id.clone()).or_insert(Pane::new(span.clone()))
            }
        };
        if let Err(cause) = pane.fold(&self.aggregate, &id.0, item) {
            return self.fail(tag, cause);
        }
        if pane.handles == 0 && tag.ack.handles() > 0 {
            self.unacked.insert(id);
        }
        pane.hold(tag.ack, span);
        true
    }

    /// Returns false, as [`fold`](Self::fold) does for a failure.
    fn fail(&mut self, tag: Tag, cause: Exit) -> bool {
        self.subtract_held(1, tag.ack.handles());
        self.output.failed.push((tag, cause));
        false
    }

    fn advance_to(&mut self, time: i64) {
        while let Some(entry) = self.waiting.first_entry().filter(|entry| entry.key().0 <= time) {
            let timed = entry.remove();
            self.complete(timed.time);
            self.add_to_session(timed);
        }
        self.complete(time);
        self.sessions.forget_ended(time);
    }

    /// Emits the panes that end at or before `time`.
    fn complete(&mut self, time: i64) {
        self.complete_until = self.complete_until.max(time);
        while let Some(entry) = self.by_end.first_entry().filter(|entry| entry.key().0 <= time) {
            let ((_, serial), id) = entry.remove_entry();
            match self.open.get(&id) {
                Some(pane) if pane.span.end > time => drop(self.by_end.insert((pane.span.end, serial), id)),
                _ => self.close(id, ResultKind::Final),
            }
        }
    }

    fn take_open(&mut self) -> Vec<(PaneId<K>, Pane<S>)> {
        let mut panes = Vec::from_iter(self.open.drain());
        panes.sort_by_key(|(_, pane)| pane.span.end);
        panes
    }

    fn close(&mut self, id: PaneId<K>, kind: ResultKind) {
        if let Some(pane) = self.open.remove(&id) {
            self.sessions.end(&id.0, &pane.span);
            self.emit(id, pane, kind);
        }
    }

    fn emit(&mut self, id: PaneId<K>, pane: Pane<S>, kind: ResultKind) {
        self.subtract_held(pane.items_pending, pane.handles);
        if pane.handles > 0 {
            self.unacked.remove(&id);
        }
        self.output
            .results
            .extend(pane.into_result(id.0, kind).map(|(result, ack)| (result, Tag::of_result(ack))));
    }

    fn subtract_held(&mut self, items: usize, handles: usize) {
        (self.items, self.handles) = (self.items - items, self.handles - handles);
    }
}

impl<K, T, S> Default for PaneOutput<K, T, S> {
    fn default() -> Self {
        Self { results: Vec::new(), late: Vec::new(), failed: Vec::new() }
    }
}
