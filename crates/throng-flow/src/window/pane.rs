//! A pane: the state of one key in one window (pure).

use std::{mem, ops::Range};

use throng_runtime::{__private::catch, Exit};

use super::{ResultKind, WindowResult, time::system_time};
use crate::ack::Ack;

/// The code that folds the items of a pane.
pub(crate) struct Aggregate<K, T, S> {
    pub(crate) init: Box<dyn Fn(&K) -> S + Send + Sync>,
    pub(crate) add: AddItem<T, S>,
    /// Copies a state for an early result; without it there are none.
    pub(crate) copy: Option<fn(&S) -> S>,
    /// For states whose partial results do not add up: makes the state with which a pane continues after one.
    pub(crate) carry_over: Option<fn(&mut S) -> S>,
    /// Moves the items of an earlier session into a later one, if that is possible.
    pub(crate) merge: Option<fn(&mut S, &mut S) -> bool>,
    /// Copies an item that is in several windows.
    pub(crate) copy_item: Option<fn(&T) -> T>,
}

impl<K, T, S> Aggregate<K, T, S> {
    pub(crate) fn new(
        init: impl Fn(&K) -> S + Send + Sync + 'static,
        add: impl Fn(&mut S, T) + Send + Sync + 'static,
    ) -> Self {
        Self {
            init: Box::new(init),
            add: Box::new(add),
            copy: None,
            carry_over: None,
            merge: None,
            copy_item: None,
        }
    }
}

type AddItem<T, S> = Box<dyn Fn(&mut S, T) + Send + Sync>;

pub(super) struct Pane<S> {
    pub(super) span: Range<i64>,
    /// All its items, and those since its last partial result with their ack handles.
    pub(super) items_total: usize,
    pub(super) items_pending: usize,
    pub(super) handles: usize,
    state: Option<S>,
    acks: Vec<Ack>,
}

impl<S> Pane<S> {
    pub(super) fn new(span: Range<i64>) -> Self {
        Self { span, items_total: 0, items_pending: 0, handles: 0, state: None, acks: Vec::new() }
    }

    /// Adds an item to the state. Returns a panic of the aggregate.
    pub(super) fn fold<K, T>(
        &mut self,
        aggregate: &Aggregate<K, T, S>,
        key: &K,
        item: T,
    ) -> Result<(), Exit> {
        let was_empty = self.state.is_none();
        let folded = catch(|| (aggregate.add)(self.state.get_or_insert_with(|| (aggregate.init)(key)), item));
        self.state.take_if(|_| was_empty && folded.is_err());
        folded
    }

    /// Counts an item that was folded, and widens the pane to include its span.
    pub(super) fn hold(&mut self, ack: Ack, span: Range<i64>) {
        self.span = self.span.start.min(span.start)..self.span.end.max(span.end);
        (self.items_total, self.items_pending, self.handles) =
            (self.items_total + 1, self.items_pending + 1, self.handles + ack.handles());
        if ack.handles() > 0 {
            self.acks.push(ack);
        }
    }

    /// Joins an earlier session. Returns it if their states cannot be merged. Both then have the whole span.
    pub(super) fn join<K, T>(&mut self, mut earlier: Self, aggregate: &Aggregate<K, T, S>) -> Option<Self> {
        (self.span.start, earlier.span.end) = (earlier.span.start, self.span.end);
        let states = self.state.as_mut().zip(earlier.state.as_mut()).zip(aggregate.merge);
        if !states.is_some_and(|((state, earlier), merge)| merge(state, earlier)) {
            return Some(earlier);
        }
        self.items_total += earlier.items_total;
        self.items_pending += earlier.items_pending;
        self.handles += earlier.handles;
        self.acks.append(&mut earlier.acks);
        None
    }

    /// Takes the items so far, for a partial result.
    pub(super) fn split_off<K, T>(&mut self, aggregate: &Aggregate<K, T, S>) -> Self {
        let state =
            self.state.as_mut().zip(aggregate.carry_over).map(|(state, carry_over)| carry_over(state));
        mem::replace(self, Self { items_total: self.items_total, state, ..Self::new(self.span.clone()) })
    }

    pub(super) fn early_result<K: Clone>(&self, key: &K, copy: fn(&S) -> S) -> Option<WindowResult<K, S>> {
        Some(result(key.clone(), &self.span, copy(self.state.as_ref()?), ResultKind::Early))
    }

    /// `None` if it has no items.
    pub(super) fn into_result<K>(self, key: K, kind: ResultKind) -> Option<(WindowResult<K, S>, Ack)> {
        Some((result(key, &self.span, self.state?, kind), Ack::group(self.acks)))
    }
}

fn result<K, S>(key: K, span: &Range<i64>, value: S, kind: ResultKind) -> WindowResult<K, S> {
    WindowResult { key, start: system_time(span.start), end: system_time(span.end), value, kind }
}
