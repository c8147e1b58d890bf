//! Windows: they divide the items of each key by count or by event time.
//!
//! ```text
//!   source ─► … ─► key_by ─► Stamp ─► keyed buffers ─► WindowFold: Watermark, Panes ─► results
//! ```
//!
//! [`Stamp`] sees the items in the order of their source, and notes on each how far that source has come. So the
//! stages behind the keyed buffers decide lateness for each item, regardless of batches and of each other. Where an
//! earlier section has lost that order, no item is late: items of complete windows become partial results.

mod fold;
mod pane;
mod panes;
mod stamp;
mod time;
mod watermark;

use std::{
    fmt,
    ops::Range,
    sync::Arc,
    time::{Duration, SystemTime},
};

use self::time::nanos;
pub(crate) use self::{
    fold::{Watermarks, WindowFold},
    pane::Aggregate,
    stamp::{MergedSources, SourceTimes, Stamp, Timestamped},
    time::nanos_since_epoch,
};

/// How the items of a key are divided, for [`Keyed::window`](crate::Keyed::window).
///
/// Windows by time use the *event time* that each item has. A window is complete when the *watermark*, the event time
/// that all sources have reached, has passed its end by the [grace period](Window::grace). A source without items for
/// 10 s does not count. Items for a complete window are *late*.
#[must_use]
pub struct Window<T> {
    pub(crate) spec: WindowSpec,
    pub(crate) time_of: Arc<dyn Fn(&T) -> SystemTime + Send + Sync>,
}

/// The settings of a window. Times are in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct WindowSpec {
    shape: Shape,
    grace: i64,
    emit_every: Option<Duration>,
    advances_when_silent: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shape {
    Count(usize),
    Tumbling(i64),
    Session(i64),
}

/// The result of one key in one window.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct WindowResult<K, S> {
    /// The key.
    pub key: K,
    /// The start of the window. For a window by count: when its first item arrived.
    pub start: SystemTime,
    /// The end of the window, exclusive. For a window by count: when its last item arrived.
    pub end: SystemTime,
    /// The state of the fold, or a row of the join.
    pub value: S,
    /// How it relates to other results of this key and window.
    pub kind: ResultKind,
}

/// How a [`WindowResult`] relates to other results of its key and window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResultKind {
    /// The window is complete. It has all items that no partial result had.
    Final,
    /// The state so far, from [`Window::emit_every`]. A later result includes its items.
    Early,
    /// Some items of the window: add it to the other results that are not early. It is emitted when the pipeline
    /// drains, when a source reaches its limit of unacknowledged items, and for items of a complete window
    /// that were redelivered or reordered by the pipeline. No final result follows if no further items do.
    Partial,
}

impl<T> Window<T> {
    /// Windows of `items` items of a key. The remaining items are emitted at the end of the flow.
    pub fn count(items: usize) -> Self {
        Self::new(Shape::Count(items), |_| SystemTime::now())
    }

    /// Consecutive windows of a fixed length, counted from the Unix epoch.
    pub fn tumbling(length: Duration, time_of: impl Fn(&T) -> SystemTime + Send + Sync + 'static) -> Self {
        Self::new(Shape::Tumbling(nanos(length)), time_of)
    }

    /// Windows that end when their key has had no items for `gap`.
    pub fn session(gap: Duration, time_of: impl Fn(&T) -> SystemTime + Send + Sync + 'static) -> Self {
        Self::new(Shape::Session(nanos(gap)), time_of)
    }

    fn new(shape: Shape, time_of: impl Fn(&T) -> SystemTime + Send + Sync + 'static) -> Self {
        let spec = WindowSpec { shape, grace: 0, emit_every: None, advances_when_silent: false };
        Self { spec, time_of: Arc::new(time_of) }
    }

    /// Keeps windows open for this much event time after their end, for items that are out of order. Default: zero.
    pub fn grace(mut self, period: Duration) -> Self {
        self.spec.grace = nanos(period);
        self
    }

    /// Also emits the state of each open window at this interval of the clock, as [`ResultKind::Early`].
    pub fn emit_every(mut self, interval: Duration) -> Self {
        self.spec.emit_every = Some(interval);
        self
    }

    /// Lets the watermark follow the clock after 10 s without any items, so that the last windows complete without
    /// further ones. Not for sources that deliver a backlog after an outage: it would be late.
    pub fn advance_when_silent(mut self) -> Self {
        self.spec.advances_when_silent = true;
        self
    }
}

impl<T> Clone for Window<T> {
    fn clone(&self) -> Self {
        Self { spec: self.spec, time_of: self.time_of.clone() }
    }
}

impl<T> fmt::Debug for Window<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Window").field(&self.spec).finish()
    }
}

impl WindowSpec {
    /// What is wrong with it.
    pub(crate) fn problem(&self) -> Option<&'static str> {
        match self.shape {
            Shape::Count(0) => Some("a window needs at least 1 item"),
            Shape::Tumbling(0) | Shape::Session(0) => Some("the length or gap of a window must not be zero"),
            _ if self.emit_every == Some(Duration::ZERO) => {
                Some("the interval of `emit_every` must not be zero")
            }
            _ => None,
        }
    }

    /// The window of an item that is alone.
    fn span_of(&self, time: i64) -> Range<i64> {
        match self.shape {
            Shape::Count(_) => time..time,
            Shape::Tumbling(length) => {
                let start = time.saturating_sub(time.rem_euclid(length));
                start..start.saturating_add(length)
            }
            Shape::Session(gap) => time..time.saturating_add(gap),
        }
    }

    /// The event time up to which windows are complete at this watermark.
    fn complete_until(&self, watermark: i64) -> i64 {
        let time = watermark.saturating_sub(self.grace);
        match self.shape {
            Shape::Count(_) => i64::MIN,
            _ => self.span_of(time).start,
        }
    }
}

impl<K, S> WindowResult<K, S> {
    /// The same key and window with another value.
    pub(crate) fn with<V>(&self, value: V) -> WindowResult<K, V>
    where
        K: Clone,
    {
        WindowResult { key: self.key.clone(), start: self.start, end: self.end, value, kind: self.kind }
    }

    /// Separates the value from the rest.
    pub(crate) fn split(self) -> (WindowResult<K, ()>, S) {
        let Self { key, start, end, value, kind } = self;
        (WindowResult { key, start, end, value: (), kind }, value)
    }
}
