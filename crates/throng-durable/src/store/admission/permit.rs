//! A permit: the right to one load, the handlers of one batch, and its commit.

use std::{
    mem,
    sync::{Arc, atomic::Ordering::Relaxed},
    task::{Context, Poll},
    time::Duration,
};

use tokio::time::Instant;

use super::{RequestClass, policy::Sample};

/// A place within the concurrency limit of a class, or in its queue. Dropping it gives the place up.
///
/// Its methods only wake other processes, so they may be called under any lock.
pub(crate) struct Permit {
    class: Arc<RequestClass>,
    timeout: Duration,
    stage: Stage,
    has_conflicted: bool,
    /// Whether its sample is complete. The destructor records it, so that the class is locked only once.
    has_finished: bool,
    granted_at: Instant,
    /// The start of the running handler.
    handler_since: Option<Instant>,
    sample: Sample,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// It has this number among the waiters, or has not yet noticed that it is granted.
    Waiting(u64),
    Granted,
    Stalled,
    Resumed,
}

impl Permit {
    pub(crate) fn request(class: Arc<RequestClass>, timeout: Duration) -> Permit {
        let now = Instant::now();
        let mut state = class.state.lock();
        state.forget_if_idle(now);
        let mut stage = Stage::Granted;
        if state.waiters.is_empty() && class.has_room(&state) {
            state.granted += 1;
        } else {
            state.last_number += 1;
            let number = state.last_number;
            state.waiters.insert(number, None);
            class.load.waiting.fetch_add(1, Relaxed);
            stage = Stage::Waiting(number);
        }
        let sample = Sample { concurrency: state.granted, ..Sample::default() };
        drop(state);
        Permit {
            class,
            timeout,
            stage,
            has_conflicted: false,
            has_finished: false,
            granted_at: now,
            handler_since: None,
            sample,
        }
    }

    pub(crate) fn poll_granted(&mut self, cx: &Context<'_>) -> Poll<()> {
        let Stage::Waiting(number) = self.stage else { return Poll::Ready(()) };
        let mut state = self.class.state.lock();
        if let Some(waker) = state.waiters.get_mut(&number) {
            *waker = Some(cx.waker().clone());
            return Poll::Pending;
        }
        let granted_later = (state.last_granted - number) as usize;
        self.sample.concurrency = state.granted.saturating_sub(granted_later).max(1);
        self.stage = Stage::Granted;
        self.class.load.waiting.fetch_sub(1, Relaxed);
        self.granted_at = Instant::now();
        Poll::Ready(())
    }

    /// The time of a handler is the application's own, and no sign of load.
    pub(crate) fn begin_handler(&mut self) {
        self.end_handler();
        let now = Instant::now();
        if self.sample.loading.is_zero() {
            self.sample.loading = (now - self.granted_at).saturating_sub(self.sample.handling);
        }
        self.handler_since = Some(now);
    }

    /// Notes that the process has waited for something else than the store since this time.
    pub(crate) fn stall(&mut self, since: Instant) {
        if matches!(self.stage, Stage::Granted | Stage::Resumed) {
            self.handler_since.get_or_insert(since);
            self.class.update(|state| {
                state.resumed -= usize::from(self.stage == Stage::Resumed);
                state.stalled += 1;
            });
            self.stage = Stage::Stalled;
        }
    }

    pub(crate) fn end_handler(&mut self) {
        if let Some(since) = self.handler_since.take() {
            self.sample.handling += since.elapsed();
        }
        if self.stage == Stage::Stalled {
            self.stage = Stage::Resumed;
            self.class.update(|state| {
                state.stalled -= 1;
                state.resumed += 1;
            });
        }
    }

    /// Notes that its work is repeated after a conflict.
    pub(crate) fn note_conflict(&mut self) {
        if !mem::replace(&mut self.has_conflicted, true) {
            self.class.update(|state| state.retrying += 1);
        }
    }

    /// Lets the limit learn from work that has ended.
    pub(crate) fn finish(mut self) {
        assert!(!self.is_waiting(), "work begins only with a granted permit");
        self.end_handler();
        self.sample.total = self.granted_at.elapsed();
        self.has_finished = true;
    }

    pub(crate) fn is_waiting(&self) -> bool {
        matches!(self.stage, Stage::Waiting(_))
    }

    pub(crate) fn class(&self) -> &RequestClass {
        &self.class
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        if self.is_waiting() {
            self.class.load.waiting.fetch_sub(1, Relaxed);
        }
        self.class.update(|state| {
            if self.has_finished {
                self.class.record(state, self.sample, self.timeout, self.granted_at + self.sample.total);
            }
            state.retrying -= usize::from(self.has_conflicted);
            match self.stage {
                Stage::Waiting(number) if state.waiters.remove(&number).is_some() => return,
                Stage::Waiting(_) | Stage::Granted => {}
                Stage::Stalled => state.stalled -= 1,
                Stage::Resumed => state.resumed -= 1,
            }
            state.granted -= 1;
        });
    }
}
