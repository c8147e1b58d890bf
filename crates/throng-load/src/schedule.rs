//! The schedule of an open-loop load (pure).

use std::{cmp::Reverse, collections::BinaryHeap, time::Instant};

use crate::histogram::Histogram;

/// Actions with their due times. It records how late each is taken.
#[derive(Debug)]
pub(crate) struct Schedule<T> {
    actions: BinaryHeap<Reverse<(Instant, T)>>,
    behind: Histogram,
}

impl<T: Ord> Schedule<T> {
    pub(crate) fn new() -> Schedule<T> {
        Schedule { actions: BinaryHeap::new(), behind: Histogram::default() }
    }

    pub(crate) fn add(&mut self, due: Instant, action: T) {
        self.actions.push(Reverse((due, action)));
    }

    /// Takes the earliest action if it is due, with its due time.
    pub(crate) fn take(&mut self, now: Instant) -> Option<(T, Instant)> {
        self.next_due().filter(|due| *due <= now)?;
        let Reverse((due, action)) = self.actions.pop()?;
        self.behind.record(now - due);
        Some((action, due))
    }

    pub(crate) fn next_due(&self) -> Option<Instant> {
        self.actions.peek().map(|Reverse((due, _))| *due)
    }

    /// The delays with which actions were taken.
    pub(crate) fn behind(&self) -> &Histogram {
        &self.behind
    }
}
