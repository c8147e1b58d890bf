//! A class: similar requests, their concurrency limit, and the queue before it.

use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering::Relaxed},
    task::Waker,
    time::Duration,
};

use parking_lot::Mutex;
use tokio::time::Instant;

use super::{
    Backlog, Bottleneck, Rank, StoreLoad,
    policy::{AdaptiveLimit, Conditions, Downstream, Sample},
};

/// Calls with a timeout from this class on, which is 33 s, are bulk work.
const BULK_TIMEOUT_CLASS: u32 = 15;
/// A shorter time without permits is only the gap between two batches.
const IDLE_TIME: Duration = Duration::from_millis(100);
/// No key begins while this many repeat their work after a conflict. New keys would make them conflict again.
const RETRYING_MAX: usize = 16;

/// What the requests of a class have in common. More urgent classes sort first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ClassId {
    pub(super) rank: Rank,
    /// The binary logarithm of the timeout in milliseconds.
    timeout_class: u32,
    /// Identifies the `Durable`.
    owner: u64,
    message: &'static str,
}

pub(crate) struct RequestClass {
    pub(super) id: ClassId,
    pub(super) load: Arc<StoreLoad>,
    pub(super) state: Mutex<ClassState>,
}

pub(super) struct ClassState {
    limit: AdaptiveLimit,
    downstream: Downstream,
    backlog: Backlog,
    /// The permits that wait, in their order. A permit that has left them is granted.
    pub(super) waiters: BTreeMap<u64, Option<Waker>>,
    pub(super) last_number: u64,
    /// The number of the last waiter that was granted.
    pub(super) last_granted: u64,
    pub(super) granted: usize,
    /// The granted permits whose handlers wait for something else.
    pub(super) stalled: usize,
    /// The granted permits that have stalled earlier.
    pub(super) resumed: usize,
    /// The granted permits whose work has conflicted.
    pub(super) retrying: usize,
    finished_at: Option<Instant>,
}

impl ClassId {
    pub(crate) fn new(owner: u64, message: &'static str, rank: Rank, timeout: Duration) -> ClassId {
        ClassId { rank, timeout_class: timeout.as_millis().max(1).ilog2(), owner, message }
    }

    pub(crate) fn is_more_urgent_than(&self, other: &ClassId) -> bool {
        (self.rank, self.timeout_class) < (other.rank, other.timeout_class)
    }

    fn is_bulk(&self) -> bool {
        self.rank == Rank::Background || self.timeout_class >= BULK_TIMEOUT_CLASS
    }

    /// The square root of its share.
    fn weight(&self) -> f64 {
        match self.rank {
            _ if self.is_bulk() => 0.5,
            Rank::Nested => 2.0,
            _ => 1.0,
        }
    }
}

impl ClassState {
    /// An earlier congestion says nothing about the next burst.
    pub(super) fn forget_if_idle(&mut self, now: Instant) {
        if self.granted == 0 && self.finished_at.is_some_and(|at| now >= at + IDLE_TIME) {
            self.limit.forget_congestion();
            self.downstream.pause();
            self.backlog = Backlog::default();
        }
    }
}

impl RequestClass {
    pub(super) fn new(id: ClassId, load: Arc<StoreLoad>) -> RequestClass {
        let state = ClassState {
            limit: AdaptiveLimit::new(id.weight()),
            downstream: Downstream::default(),
            backlog: Backlog::default(),
            waiters: BTreeMap::new(),
            last_number: 0,
            last_granted: 0,
            granted: 0,
            stalled: 0,
            resumed: 0,
            retrying: 0,
            finished_at: None,
        };
        RequestClass { id, load, state: Mutex::new(state) }
    }

    pub(crate) fn id(&self) -> ClassId {
        self.id
    }

    /// Whether a new request may ask for a permit.
    pub(super) fn admits(&self, timeout: Duration) -> bool {
        let ClassState { limit, backlog, waiters, .. } = &mut *self.state.lock();
        backlog.admits(waiters.len(), timeout, limit.margin(timeout, usize::MAX, false), Instant::now())
    }

    /// The time that a call needs after its admission.
    pub(crate) fn margin(&self, timeout: Duration) -> Duration {
        let state = self.state.lock();
        state.limit.margin(timeout, state.waiters.len(), state.backlog.is_overloaded())
    }

    /// The time that a call needs besides its handler.
    pub(crate) fn delay(&self) -> Duration {
        self.state.lock().limit.delay()
    }

    /// What its requests wait for.
    pub(crate) fn bottleneck(&self) -> Bottleneck {
        if self.state.lock().downstream.limit().is_some() { Bottleneck::Handlers } else { Bottleneck::Node }
    }

    /// Notes that a call has waited too long.
    pub(crate) fn note_miss(&self, timeout: Duration) {
        self.state.lock().backlog.note_miss(timeout, Instant::now());
    }

    /// Notes that the store works, which lifts the budget of retries.
    pub(crate) fn note_commit(&self) {
        self.load.completions.fetch_add(1, Relaxed);
    }

    pub(super) fn has_room(&self, state: &ClassState) -> bool {
        let limit = state.limit.current();
        // Until the limit is known, each stalled handler lets two others begin. A nested call may be what
        // the stalled handlers wait for.
        let may_grow = !state.limit.is_congested() || self.id.rank == Rank::Nested;
        let extra = if may_grow && state.resumed < limit { 2 * state.stalled } else { 0 };
        let downstream_limit = state.downstream.limit().unwrap_or(usize::MAX);
        let is_within_limits = state.granted < downstream_limit.min(limit + extra);
        let is_contended = state.retrying >= RETRYING_MAX && self.id.rank != Rank::Nested;
        (is_within_limits && !is_contended) || self.id.rank == Rank::Urgent
    }

    /// Changes the state, and grants the permits for which there is room then.
    pub(super) fn update(&self, change: impl FnOnce(&mut ClassState)) {
        let mut wakers = Vec::new();
        let mut state = self.state.lock();
        change(&mut state);
        while self.has_room(&state)
            && let Some((number, waker)) = state.waiters.pop_first()
        {
            state.granted += 1;
            state.last_granted = number;
            wakers.extend(waker);
        }
        assert!(state.stalled + state.resumed <= state.granted, "only granted permits stall");
        drop(state);
        for waker in wakers {
            waker.wake();
        }
    }

    pub(super) fn record(&self, state: &mut ClassState, sample: Sample, timeout: Duration, now: Instant) {
        let ClassState { limit, downstream, backlog, waiters, granted, finished_at, .. } = state;
        let times = self.load.batch_limit.lock().times();
        *finished_at = Some(now);
        backlog.note_departures(1, waiters.len(), now);
        let conditions = Conditions {
            times,
            permits: *granted,
            timeout,
            // A queue of nested calls has to move to the class of their callers, which can refuse.
            yields: (backlog.is_standing() && self.id.rank != Rank::Nested) || self.id.is_bulk(),
            is_overloaded: backlog.is_overloaded(),
        };
        limit.record(sample, conditions, now);
        // The class of the outermost call takes the limit.
        if self.id.rank != Rank::Nested {
            downstream.record(sample.handling, *granted, timeout, now);
        }
    }
}
