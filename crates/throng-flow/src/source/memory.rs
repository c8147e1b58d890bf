//! An `Acked` source in memory, for tests (B13).

use std::{collections::BTreeMap, fmt, sync::Arc};

use parking_lot::Mutex;
use throng_runtime::Exit;
use tokio::sync::Notify;

use super::{Source, SourceBatch};
use crate::{
    ack::{AckHandle, AckOutcome},
    broker::Delivery,
    error::{BoxError, is_permanent},
    kind::{Acked, Item},
};

/// Behaves like a broker's queue, and counts what was acked, failed and requeued. Clones are the same queue.
///
/// A requeued item is delivered again, before newer ones. So is a failed item, while it has attempts left.
///
/// ```
/// # use throng_flow::{Flow, MemorySource};
/// # use throng_runtime::Node;
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let amounts = MemorySource::from_iter(["12", "many", "7"]).attempts(2);
/// let pipeline = Flow::from_source(amounts.clone()).try_map(str::parse::<u32>).for_each(1, async |_| ());
/// Node::new("test").start(pipeline).await?;
///
/// let counts = amounts.settled().await;
/// assert_eq!((counts.acked, counts.failed), (2, 2));
/// assert_eq!(amounts.dead_letters()[0].0, "many");
/// # Ok(()) }
/// ```
pub struct MemorySource<T>(Arc<MemoryQueue<T>>);

/// The counters of a [`MemorySource`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct MemoryCounts {
    /// The items that wait to be delivered.
    pub ready: usize,
    /// The items that were delivered, and are not settled yet.
    pub unacked: usize,
    /// The deliveries that were acked.
    pub acked: u64,
    /// The deliveries that failed.
    pub failed: u64,
    /// The deliveries that were requeued.
    pub requeued: u64,
}

struct MemoryQueue<T> {
    state: Mutex<MemoryState<T>>,
    changed: Notify,
}

struct MemoryState<T> {
    /// By the order in which they were pushed.
    ready: BTreeMap<u64, Stored<T>>,
    pushed: u64,
    counts: MemoryCounts,
    dead_letters: Vec<(T, Exit)>,
    attempts: u32,
    unacked_max: Option<usize>,
    is_closed: bool,
    /// Writes the number of the attempt into an item.
    set_attempt: fn(&mut T, u32),
}

struct Stored<T> {
    item: T,
    failures: u32,
    was_delivered: bool,
}

impl<T> MemorySource<T> {
    /// Makes an empty source.
    pub fn new() -> Self {
        let state = MemoryState {
            ready: BTreeMap::new(),
            pushed: 0,
            counts: MemoryCounts::default(),
            dead_letters: Vec::new(),
            attempts: 1,
            unacked_max: None,
            is_closed: false,
            set_attempt: |_, _| {},
        };
        Self(Arc::new(MemoryQueue { state: state.into(), changed: Notify::new() }))
    }

    /// Sets after how many failures an item becomes a dead letter. Default: 1.
    #[must_use]
    pub fn attempts(self, attempts: u32) -> Self {
        self.0.state.lock().attempts = attempts;
        self
    }

    /// Limits the unacknowledged items of each pipeline, as a broker's prefetch count does. Default: no
    /// limit.
    #[must_use]
    pub fn unacked_max(self, items: usize) -> Self {
        self.0.state.lock().unacked_max = Some(items);
        self
    }

    /// Adds an item.
    pub fn push(&self, item: T) {
        self.change(|state| {
            state.pushed += 1;
            state.ready.insert(state.pushed, Stored { item, failures: 0, was_delivered: false });
        });
    }

    /// Ends the source as soon as no item is ready. Items that are requeued or retried later stay in it.
    pub fn close(&self) {
        self.change(|state| state.is_closed = true);
    }

    /// Returns its counters.
    pub fn counts(&self) -> MemoryCounts {
        let state = self.0.state.lock();
        MemoryCounts { ready: state.ready.len(), ..state.counts }
    }

    /// Returns the items that failed in their last attempt, with the reason.
    pub fn dead_letters(&self) -> Vec<(T, Exit)>
    where
        T: Clone,
    {
        self.0.state.lock().dead_letters.clone()
    }

    /// Waits until every item is acked or a dead letter. Items in an open window or list are neither.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    pub async fn settled(&self) -> MemoryCounts {
        loop {
            let (changed, counts) = (self.0.changed.notified(), self.counts());
            if counts.ready + counts.unacked == 0 {
                return counts;
            }
            changed.await;
        }
    }

    fn change(&self, change: impl FnOnce(&mut MemoryState<T>)) {
        change(&mut self.0.state.lock());
        self.0.changed.notify_waiters();
    }
}

impl MemorySource<Delivery> {
    /// Makes an empty source that stands in for a broker, and counts the [attempts](Delivery::attempt) of its
    /// messages.
    pub fn deliveries() -> Self {
        let source = Self::new();
        source.0.state.lock().set_attempt = |delivery, attempt| delivery.attempt = attempt;
        source
    }
}

impl<T: Item + Clone> MemorySource<T> {
    /// Moves ready items to the batch. False if the source has to wait for some.
    fn deliver(&self, batch: &mut SourceBatch<T, Acked>) -> bool {
        while batch.room() > 0 {
            let mut state = self.0.state.lock();
            let Some(item) = state.ready.first_key_value().map(|(_, stored)| stored.item.clone()) else {
                batch.is_last = state.is_closed && batch.items.is_empty();
                return state.is_closed || !batch.items.is_empty();
            };
            let Some((number, stored)) = state.ready.pop_first() else { break };
            state.counts.unacked += 1;
            let (is_redelivered, is_last) = (stored.was_delivered, stored.failures + 1 >= state.attempts);
            let source = self.clone();
            let handle =
                AckHandle::new(move |outcome| source.change(|state| state.settle(number, stored, outcome)));
            batch.push(item, handle.redelivered(is_redelivered).last_attempt(is_last));
        }
        true
    }
}

impl<T> MemoryState<T> {
    fn settle(&mut self, number: u64, mut stored: Stored<T>, outcome: AckOutcome) {
        self.counts.unacked -= 1;
        match outcome {
            AckOutcome::Acked => return self.counts.acked += 1,
            AckOutcome::Requeued => self.counts.requeued += 1,
            AckOutcome::Failed(reason) => {
                self.counts.failed += 1;
                stored.failures += 1;
                if stored.failures >= self.attempts || is_permanent(&reason) {
                    return self.dead_letters.push((stored.item, reason));
                }
                (self.set_attempt)(&mut stored.item, stored.failures + 1);
            }
        }
        self.ready.insert(number, Stored { was_delivered: true, ..stored });
    }
}

impl<T: Item + Clone> Source for MemorySource<T> {
    type Item = T;
    type Kind = Acked;

    async fn fetch(&mut self, batch: &mut SourceBatch<T, Acked>) -> Result<(), BoxError> {
        loop {
            let changed = self.0.changed.notified();
            if self.deliver(batch) {
                return Ok(());
            }
            changed.await;
        }
    }

    fn name(&self) -> String {
        "memory".to_owned()
    }

    fn unacked_max(&self) -> Option<usize> {
        self.0.state.lock().unacked_max
    }
}

impl<T> FromIterator<T> for MemorySource<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let source = Self::new();
        for item in items {
            source.push(item);
        }
        source
    }
}

impl<T> Default for MemorySource<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> Clone for MemorySource<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<T> fmt::Debug for MemorySource<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("MemorySource").field(&self.counts()).finish()
    }
}
