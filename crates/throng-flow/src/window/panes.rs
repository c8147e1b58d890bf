//! The open windows of one stage: a pane for each key and window (pure).
//!
//! Sessions never have to be merged. Their items wait until the watermark has passed them, and are then folded in the
//! order of their event times. So a key has at most one open session.

use std::{cmp::Reverse, collections::BTreeMap, mem, sync::Arc};

use throng_runtime::{__private::catch, Exit};

use super::{ResultKind, Shape, WindowResult, WindowSpec, time::system_time};
use crate::{
    ack::Ack,
    batch::Tag,
    graph::{KeyHasher, KeyMap},
    kind::Key,
};

/// The code that folds the items of a pane.
pub(crate) struct Aggregate<K, T, S> {
    pub(crate) init: Box<dyn Fn(&K) -> S + Send + Sync>,
    pub(crate) add: AddItem<T, S>,
    /// Copies a state for an early result; without it there are none.
    pub(crate) copy: Option<fn(&S) -> S>,
    /// Makes the state with which a pane continues after a partial result; without it the pane begins anew.
    pub(crate) carry_over: Option<fn(&mut S) -> S>,
}

type AddItem<T, S> = Box<dyn Fn(&mut S, T) + Send + Sync>;

pub(super) struct Panes<K, T, S> {
    spec: WindowSpec,
    aggregate: Arc<Aggregate<K, T, S>>,
    /// By key and start for tumbling windows; by key and zero for others.
    open: KeyMap<(K, i64), Pane<S>>,
    /// The open panes by their end and a serial number. A session may have grown since.
    by_end: BTreeMap<(i64, u64), (K, i64)>,
    /// The items of sessions that the watermark has not passed, by their time and a serial number.
    waiting: BTreeMap<(i64, u64), (K, T, Tag)>,
    /// Panes of complete windows, for redelivered items (V9).
    reopened: KeyMap<(K, i64), Pane<S>>,
    serial: u64,
    complete_until: i64,
    /// The items in all of these, and their ack handles.
    pub(super) items: usize,
    pub(super) handles: usize,
    pub(super) output: PaneOutput<K, T, S>,
}

/// What the stage has to pass on.
pub(super) struct PaneOutput<K, T, S> {
    pub(super) results: Vec<(WindowResult<K, S>, Tag)>,
    pub(super) late: Vec<(T, Tag)>,
    pub(super) failed: Vec<(Tag, Exit)>,
}

struct Pane<S> {
    start: i64,
    end: i64,
    /// All its items, and those since its last partial result.
    count: usize,
    items: usize,
    state: Option<S>,
    acks: Vec<Ack>,
}

impl<K: Key, T, S> Panes<K, T, S> {
    pub(super) fn new(spec: WindowSpec, aggregate: Arc<Aggregate<K, T, S>>, hasher: KeyHasher) -> Self {
        Self {
            spec,
            aggregate,
            open: KeyMap::with_hasher(hasher.clone()),
            by_end: BTreeMap::new(),
            waiting: BTreeMap::new(),
            reopened: KeyMap::with_hasher(hasher),
            serial: 0,
            complete_until: i64::MIN,
            items: 0,
            handles: 0,
            output: PaneOutput::default(),
        }
    }

    pub(super) fn add(&mut self, key: K, item: T, time: i64, tag: Tag) {
        self.serial += 1;
        match self.spec.shape {
            Shape::Count(count) => self.add_counted(key, item, time, tag, count),
            Shape::Tumbling(length) => {
                let start = time.saturating_sub(time.rem_euclid(length));
                let end = start.saturating_add(length);
                if end <= self.complete_until {
                    self.add_late(key, item, tag, (start, end));
                } else {
                    self.fold((key, start), item, tag, (start, end), false);
                }
            }
            Shape::Session(_) if time > self.complete_until => {
                (self.items, self.handles) = (self.items + 1, self.handles + tag.ack.handles());
                self.waiting.insert((time, self.serial), (key, item, tag));
            }
            Shape::Session(gap) => self.add_to_session(key, item, time, tag, gap),
        }
    }

    /// Emits the windows that are complete at this watermark.
    pub(super) fn advance(&mut self, watermark: i64) {
        let until = self.spec.complete_until(watermark);
        if until <= self.complete_until {
            return;
        }
        while let Some(((time, _), _)) =
            self.waiting.first_key_value().filter(|((time, _), _)| *time <= until)
        {
            self.complete(*time);
            self.fold_first_waiting();
        }
        self.complete(until);
    }

    /// Emits the fullest panes as partial results, until half of the ack handles are passed on (V9).
    pub(super) fn release(&mut self) {
        let target = self.handles / 2;
        self.emit_reopened();
        while self.fold_first_waiting() {}
        let handles = |pane: &Pane<S>| pane.acks.iter().map(Ack::handles).sum::<usize>();
        let mut fullest: Vec<_> =
            self.open.iter().map(|(id, pane)| (Reverse(handles(pane)), id.clone())).collect();
        fullest.sort_by_key(|(handles, _)| *handles);
        for (_, id) in fullest {
            let Some(pane) = self.open.get_mut(&id).filter(|_| self.handles > target) else { return };
            let kept = pane
                .state
                .as_mut()
                .zip(self.aggregate.carry_over)
                .map(|(state, carry_over)| carry_over(state));
            let rest = Pane { items: 0, state: kept, acks: Vec::new(), ..*pane };
            let pane = mem::replace(pane, rest);
            self.emit(id.0, pane, ResultKind::Partial);
        }
    }

    pub(super) fn emit_early(&mut self) {
        let Some(copy) = self.aggregate.copy else { return };
        for ((key, _), pane) in &self.open {
            if let Some(state) = &pane.state {
                let result = pane.result(key.clone(), copy(state), ResultKind::Early);
                self.output.results.push((result, Tag::of_result(Ack::default())));
            }
        }
    }

    pub(super) fn emit_reopened(&mut self) {
        for ((key, _), pane) in Vec::from_iter(self.reopened.drain()) {
            self.emit(key, pane, ResultKind::Partial);
        }
    }

    /// Emits everything, because no more items follow. Windows that are not complete have this `kind`.
    pub(super) fn finish(&mut self, kind: ResultKind) {
        self.emit_reopened();
        if kind == ResultKind::Final {
            self.advance(i64::MAX);
        }
        while self.fold_first_waiting() {}
        let mut panes = Vec::from_iter(self.open.drain());
        panes.sort_by_key(|(_, pane)| pane.end);
        panes.into_iter().for_each(|((key, _), pane)| self.emit(key, pane, kind));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.open.is_empty() && self.waiting.is_empty()
    }

    pub(super) fn has_reopened(&self) -> bool {
        !self.reopened.is_empty()
    }

    fn add_counted(&mut self, key: K, item: T, time: i64, tag: Tag, count: usize) {
        let id = (key, 0);
        self.fold(id.clone(), item, tag, (time, time), false);
        if self.open.get(&id).is_some_and(|pane| pane.count >= count) {
            self.close(id, ResultKind::Final);
        }
    }

    fn add_to_session(&mut self, key: K, item: T, time: i64, tag: Tag, gap: i64) {
        let (id, end) = ((key, 0), time.saturating_add(gap));
        match self.open.get(&id) {
            // Only when items are folded before the watermark has passed them.
            Some(pane) if pane.end <= time => self.close(id.clone(), ResultKind::Partial),
            Some(pane) if pane.start < end => {}
            None if end > self.complete_until => {}
            _ if end > self.complete_until => {
                self.fold((id.0, time), item, tag, (time, end), true);
                return;
            }
            _ => return self.add_late(id.0, item, tag, (time, end)),
        }
        self.fold(id, item, tag, (time, end), false);
    }

    fn add_late(&mut self, key: K, item: T, tag: Tag, span: (i64, i64)) {
        if tag.ack.is_redelivered() {
            self.fold((key, span.0), item, tag, span, true);
        } else {
            self.output.late.push((item, tag));
        }
    }

    /// False if no item waits.
    fn fold_first_waiting(&mut self) -> bool {
        let (Some(((time, _), (key, item, tag))), Shape::Session(gap)) =
            (self.waiting.pop_first(), self.spec.shape)
        else {
            return false;
        };
        (self.items, self.handles, self.serial) =
            (self.items - 1, self.handles - tag.ack.handles(), self.serial + 1);
        self.add_to_session(key, item, time, tag, gap);
        true
    }

    /// Adds an item to a pane, which is opened or widened to include `start..end`.
    fn fold(&mut self, id: (K, i64), item: T, tag: Tag, (start, end): (i64, i64), is_reopened: bool) {
        let panes = if is_reopened { &mut self.reopened } else { &mut self.open };
        let pane = match panes.get_mut(&id) {
            Some(pane) => pane,
            None => {
                if !is_reopened && !matches!(self.spec.shape, Shape::Count(_)) {
                    self.by_end.insert((end, self.serial), id.clone());
                }
                panes.entry(id.clone()).or_insert(Pane {
                    start,
                    end,
                    count: 0,
                    items: 0,
                    state: None,
                    acks: Vec::new(),
                })
            }
        };
        let Aggregate { init, add, .. } = &*self.aggregate;
        let was_empty = pane.state.is_none();
        if let Err(cause) = catch(|| add(pane.state.get_or_insert_with(|| init(&id.0)), item)) {
            pane.state.take_if(|_| was_empty);
            return self.output.failed.push((tag, cause));
        }
        (pane.start, pane.end) = (pane.start.min(start), pane.end.max(end));
        (pane.count, pane.items) = (pane.count + 1, pane.items + 1);
        (self.items, self.handles) = (self.items + 1, self.handles + tag.ack.handles());
        if tag.ack.handles() > 0 {
            pane.acks.push(tag.ack);
        }
    }

    /// Emits the panes that end at or before `time`.
    fn complete(&mut self, time: i64) {
        self.complete_until = self.complete_until.max(time);
        while let Some(entry) = self.by_end.first_entry().filter(|entry| entry.key().0 <= time) {
            let ((_, serial), id) = entry.remove_entry();
            match self.open.get(&id) {
                Some(pane) if pane.end > time => drop(self.by_end.insert((pane.end, serial), id)),
                _ => self.close(id, ResultKind::Final),
            }
        }
    }

    fn close(&mut self, id: (K, i64), kind: ResultKind) {
        if let Some(pane) = self.open.remove(&id) {
            self.emit(id.0, pane, kind);
        }
    }

    fn emit(&mut self, key: K, mut pane: Pane<S>, kind: ResultKind) {
        let ack = Ack::group(mem::take(&mut pane.acks));
        (self.items, self.handles) = (self.items - pane.items, self.handles - ack.handles());
        if let Some(state) = pane.state.take() {
            self.output.results.push((pane.result(key, state, kind), Tag::of_result(ack)));
        }
    }
}

impl<S> Pane<S> {
    fn result<K>(&self, key: K, value: S, kind: ResultKind) -> WindowResult<K, S> {
        WindowResult { key, start: system_time(self.start), end: system_time(self.end), value, kind }
    }
}

impl<K, T, S> Default for PaneOutput<K, T, S> {
    fn default() -> Self {
        Self { results: Vec::new(), late: Vec::new(), failed: Vec::new() }
    }
}
