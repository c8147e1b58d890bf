//! Sources: where the items of a flow come from.

mod blocking_iterator;
mod fetch;
mod heartbeats;
mod input_queue;
mod iterators;
mod memory;
mod stream;

use std::{fmt, marker::PhantomData, time::Duration};

pub(crate) use self::{
    blocking_iterator::blocking_cursor,
    fetch::add_source_section,
    iterators::{Cursor, IDLE_WAIT, Next, ReadPermit, add_iterators_section, cursor},
    stream::{SharedStream, StreamSource},
};
pub use self::{
    input_queue::{InputCounts, InputQueue, PushError, input_queue},
    memory::{MemoryCounts, MemorySource},
};
use crate::{
    ack::AckHandle,
    error::BoxError,
    kind::{Acked, Finite, Infinite, Item, SourceKind},
};

/// A source with a process of its own, for [`Flow::from_source`](crate::Flow::from_source).
///
/// Each start of that process uses a new clone. So connect in `fetch`, and let a clone begin without a
/// connection.
///
/// ```
/// # use throng_flow::{BoxError, Finite, Flow, Source, SourceBatch};
/// # use throng_runtime::Node;
/// #[derive(Clone)]
/// struct Countdown(u32);
///
/// impl Source for Countdown {
///     type Item = u32;
///     type Kind = Finite;
///
///     async fn fetch(&mut self, batch: &mut SourceBatch<u32, Finite>) -> Result<(), BoxError> {
///         while self.0 > 0 && batch.room() > 0 {
///             batch.push(self.0);
///             self.0 -= 1;
///         }
///         Ok(())
///     }
/// }
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let numbers = Flow::from_source(Countdown(3)).ordered().collect().run(&Node::new("example")).await?;
/// assert_eq!(numbers, [3, 2, 1]);
/// # Ok(()) }
/// ```
pub trait Source: Clone + Send + 'static {
    /// What it yields.
    type Item: Item;
    /// [`Finite`], [`Infinite`] or [`Acked`].
    type Kind: SourceKind;

    /// Waits for at least one item, and adds up to [`room`](SourceBatch::room) items.
    ///
    /// A source that polls calls [`retry_after`](SourceBatch::retry_after) when it has found nothing.
    /// Otherwise, returning no items ends the source. For an infinite source that is logged as a warning,
    /// unless it has called [`end`](SourceBatch::end).
    ///
    /// It is called again when the items are in the next buffer.
    ///
    /// # Errors
    ///
    /// An error fails a finite flow. In other flows it is logged, and the call is repeated after 0.1 to 30 s.
    ///
    /// # Cancel safety
    ///
    /// The future is dropped when the pipeline drains, and `fetch` is not called again. Items that it has
    /// added are processed.
    fn fetch(
        &mut self,
        batch: &mut SourceBatch<Self::Item, Self::Kind>,
    ) -> impl Future<Output = Result<(), BoxError>> + Send;

    /// Adds items that have to be processed although the pipeline drains. Called until it adds none.
    fn drain(&mut self, batch: &mut SourceBatch<Self::Item, Self::Kind>) {
        let _ = batch;
    }

    /// Ends the connection, after all items are settled. Send the remaining acknowledgements here: a drain
    /// waits for it, within the pipeline's [`drain_timeout`](crate::Pipeline::drain_timeout).
    ///
    /// # Cancel safety
    ///
    /// The future is dropped at that timeout. If the stage is killed, the source is dropped without this
    /// call.
    fn disconnect(&mut self) -> impl Future<Output = ()> + Send {
        async {}
    }

    /// Whether the node is [ready](throng_runtime::readiness) only after a successful `fetch`, and until one
    /// fails. Such a source should return with [`retry_after`](SourceBatch::retry_after) when it has
    /// connected. Default: false.
    fn affects_readiness(&self) -> bool {
        false
    }

    /// The time after which the broker takes an unacknowledged item back. An item that is held for half of it
    /// is logged.
    fn ack_timeout(&self) -> Option<Duration> {
        None
    }

    /// Its name in errors and status tables.
    fn name(&self) -> String {
        "source".to_owned()
    }

    /// The most items that may be unacknowledged at a time, such as a broker's prefetch count. At this limit
    /// the source is not asked for more, and windows emit partial results.
    fn unacked_max(&self) -> Option<usize> {
        None
    }
}

/// Receives the items of one [`Source::fetch`].
pub struct SourceBatch<T, O> {
    items: Vec<T>,
    handles: Vec<AckHandle>,
    /// The messages that have failed before they became items, with the reasons.
    rejected: Vec<(AckHandle, &'static str)>,
    items_max: usize,
    /// The items that an overflow policy has dropped since the last fetch.
    dropped: usize,
    retry_after: Option<Duration>,
    is_last: bool,
    kind: PhantomData<O>,
}

impl<T, O> SourceBatch<T, O> {
    fn new(items_max: usize) -> Self {
        Self {
            items: Vec::new(),
            handles: Vec::new(),
            rejected: Vec::new(),
            items_max,
            dropped: 0,
            retry_after: None,
            is_last: false,
            kind: PhantomData,
        }
    }

    /// The number of further items that the pipeline asks for.
    pub fn room(&self) -> usize {
        self.items_max.saturating_sub(self.items.len())
    }

    /// Says that the source has nothing more yet. It is asked again after this time, at least a millisecond.
    pub fn retry_after(&mut self, delay: Duration) {
        self.retry_after = Some(delay.max(Duration::from_millis(1)));
    }

    /// Says that the source ends after the items of this batch.
    pub fn end(&mut self) {
        self.is_last = true;
    }
}

impl<T> SourceBatch<T, Finite> {
    /// Adds an item.
    pub fn push(&mut self, item: T) {
        self.items.push(item);
    }
}

impl<T> SourceBatch<T, Infinite> {
    /// Adds an item.
    pub fn push(&mut self, item: T) {
        self.items.push(item);
    }
}

impl<T> SourceBatch<T, Acked> {
    /// Adds an item, with the handle that gets its outcome.
    pub fn push(&mut self, item: T, handle: AckHandle) {
        self.items.push(item);
        self.handles.push(handle);
    }

    /// Fails a message that cannot become an item, so that it is logged and counted as a dead letter.
    #[doc(hidden)]
    pub fn reject(&mut self, handle: AckHandle, reason: &'static str) {
        self.rejected.push((handle, reason));
        self.retry_after(Duration::ZERO);
    }
}

impl<T, O> fmt::Debug for SourceBatch<T, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SourceBatch").field("room", &self.room()).finish_non_exhaustive()
    }
}
