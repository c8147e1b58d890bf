//! Spans: events for an operation's start and end, with its duration.

use std::{
    fmt,
    sync::{
        OnceLock,
        atomic::{AtomicU64, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use super::{AnyEvent, Event, Tag};
use crate::scheduler;

/// An operation that takes time, with `T` tags at its start and `E` tags at its end.
///
/// ```
/// # use throng_runtime::telemetry::{self, Span, Stage};
/// static QUERY: Span<1, 1> = Span::new("shop.query", &["table"], &["rows"]);
///
/// telemetry::attach("slow queries", &QUERY.events(), |query| {
///     let seconds = query.measurement("seconds").unwrap_or_default();
///     match query.event().stage() {
///         Some(Stage::Start) => {}
///         Some(ended) => println!("{ended} after {seconds:.3} s: {query:?}"),
///         None => unreachable!("these are all of a span"),
///     }
/// })?;
///
/// let running = QUERY.start([&"orders"]);
/// let rows = 3; // the work itself
/// running.stop([&rows]);
/// # assert!(telemetry::detach("slow queries"));
/// # Ok::<(), telemetry::AlreadyAttached>(())
/// ```
#[derive(Debug)]
pub struct Span<const T: usize, const E: usize> {
    /// It started.
    pub start: Event<0, T>,
    /// It ended normally. Measures `seconds`.
    pub stop: Event<1, E>,
    /// It panicked. Measures `seconds`.
    pub exception: Event<1, T>,
    /// It was dropped before its end, as a cancelled future is. Measures `seconds`.
    pub cancelled: Event<1, T>,
}

/// Event of a [`Span`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Stage {
    /// [`Span::start`]
    Start,
    /// [`Span::stop`]
    Stop,
    /// [`Span::exception`]
    Exception,
    /// [`Span::cancelled`]
    Cancelled,
}

impl fmt::Display for Stage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Stage::Start => "start",
            Stage::Stop => "stop",
            Stage::Exception => "exception",
            Stage::Cancelled => "cancelled",
        })
    }
}

impl<const T: usize, const E: usize> Span<T, E> {
    /// Defines a span.
    pub const fn new(
        name: &'static str,
        tags: &'static [&'static str; T],
        tags_at_stop: &'static [&'static str; E],
    ) -> Self {
        Self {
            start: Event::staged(name, Some(Stage::Start), &[], tags),
            stop: Event::staged(name, Some(Stage::Stop), &["seconds"], tags_at_stop),
            exception: Event::staged(name, Some(Stage::Exception), &["seconds"], tags),
            cancelled: Event::staged(name, Some(Stage::Cancelled), &["seconds"], tags),
        }
    }

    /// All its events, to attach a handler to.
    pub fn events(&'static self) -> [&'static dyn AnyEvent; 4] {
        [&self.start, &self.stop, &self.exception, &self.cancelled]
    }

    /// Starts the span. Handlers attached later do not receive its end.
    pub fn start<'a>(&'static self, tags: [Tag<'a>; T]) -> SpanGuard<'a, T, E> {
        self.start_under(None, tags)
    }

    /// Whether a handler is attached to any of its events.
    pub fn is_heard(&self) -> bool {
        self.start.is_heard()
            || self.stop.is_heard()
            || self.exception.is_heard()
            || self.cancelled.is_heard()
    }
}

/// Spans whose operation passes several processes or nodes. Not public API: it may change in any release.
#[doc(hidden)]
impl<const T: usize, const E: usize> Span<T, E> {
    /// As [`start`](Span::start), with a parent from another process.
    pub fn start_under<'a>(
        &'static self,
        parent: Option<TraceContext>,
        tags: [Tag<'a>; T],
    ) -> SpanGuard<'a, T, E> {
        let run = self.is_heard().then(SpanRun::begin);
        let details = SpanDetails { parent, is_current: true, ..SpanDetails::default() };
        self.start.emit_of(run.map(|run| (run.id, &details)), [], tags);
        SpanGuard { span: self, tags, run }
    }

    /// Starts a span without a guard, and returns its id.
    pub fn emit_start(&self, details: SpanDetails<'_>, tags: [Tag<'_>; T]) -> u64 {
        let id = next_id();
        self.start.emit_of(Some((id, &details)), [], tags);
        id
    }

    /// Ends the span with this id.
    pub fn emit_stop(&self, id: u64, details: SpanDetails<'_>, duration: Duration, tags: [Tag<'_>; E]) {
        self.stop.emit_of(Some((id, &details)), [duration.as_secs_f64()], tags);
    }
}

/// What an exporter of traces needs to know of a span's event. Not public API: it may change in any release.
#[derive(Clone, Copy, Debug, Default)]
pub struct SpanDetails<'a> {
    /// The parent, if it is not the running span of this process.
    pub parent: Option<TraceContext>,
    /// Where the exporter puts the context of the new span.
    pub context: Option<&'a OnceLock<TraceContext>>,
    /// Whether the span becomes the parent of the next spans of this process.
    pub is_current: bool,
    /// How long ago the event happened.
    pub age: Duration,
    /// Why the operation failed.
    pub error: Option<&'a str>,
}

/// The fields of a W3C `traceparent`. Not public API: it may change in any release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TraceContext {
    /// Identifies the trace.
    pub trace_id: u128,
    /// Identifies the span.
    pub span_id: u64,
    /// The lowest bit says whether the trace is sampled.
    pub flags: u8,
}

fn next_id() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

/// A running span. Dropping it emits [`Span::cancelled`], or [`Span::exception`] in a panic.
#[must_use = "dropping the guard reports the span as cancelled: call `stop` when the work is done"]
pub struct SpanGuard<'a, const T: usize, const E: usize> {
    span: &'static Span<T, E>,
    tags: [Tag<'a>; T],
    /// `None` if no handler was attached at the start.
    run: Option<SpanRun>,
}

#[derive(Clone, Copy, Debug)]
struct SpanRun {
    id: u64,
    began: Instant,
}

impl SpanRun {
    fn begin() -> Self {
        Self { id: next_id(), began: scheduler::now() }
    }

    fn seconds(&self) -> f64 {
        (scheduler::now() - self.began).as_secs_f64()
    }
}

impl<const T: usize, const E: usize> SpanGuard<'_, T, E> {
    /// Ends the span normally.
    pub fn stop(mut self, tags: [Tag<'_>; E]) {
        if let Some(run) = self.run.take() {
            self.span.stop.emit_of(Some((run.id, &SpanDetails::default())), [run.seconds()], tags);
        }
    }
}

impl<const T: usize, const E: usize> Drop for SpanGuard<'_, T, E> {
    fn drop(&mut self) {
        if let Some(run) = self.run {
            let ended = if thread::panicking() { &self.span.exception } else { &self.span.cancelled };
            ended.emit_of(Some((run.id, &SpanDetails::default())), [run.seconds()], self.tags);
        }
    }
}

impl<const T: usize, const E: usize> fmt::Debug for SpanGuard<'_, T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SpanGuard")
            .field("span", &self.span.start)
            .field("run", &self.run)
            .finish_non_exhaustive()
    }
}
