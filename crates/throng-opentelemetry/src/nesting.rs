//! Finds the parent of a span.
//!
//! OpenTelemetry's current context belongs to a thread, but a process changes threads at its await points. So
//! each process keeps a stack of its spans in its dictionary.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::SystemTime,
};

use opentelemetry::{
    Context,
    trace::{SpanId, TraceContextExt},
};
use parking_lot::Mutex;
use throng_runtime::dictionary;

/// A span that a process has started.
pub(crate) struct StartedSpan {
    /// The context with this span in it.
    pub(crate) context: Context,
    /// The span in the thread's context when this one started.
    thread_span: SpanId,
    has_ended: AtomicBool,
}

impl StartedSpan {
    pub(crate) fn new(context: Context) -> Arc<StartedSpan> {
        Arc::new(StartedSpan { context, thread_span: thread_span(), has_ended: AtomicBool::new(false) })
    }

    /// Pushes the span of this context onto the stack of the running process.
    pub(crate) fn push(context: Context) -> Arc<StartedSpan> {
        let span = StartedSpan::new(context);
        let stack = dictionary::get::<Mutex<SpanStack>>().or_else(|| {
            // Outside of a process there is no dictionary, and the thread's context alone determines the
            // parent.
            dictionary::put(Mutex::new(SpanStack::default())).ok()?;
            dictionary::get()
        });
        if let Some(stack) = stack {
            stack.lock().push(span.clone());
        }
        span
    }

    pub(crate) fn end(&self, time: SystemTime) {
        self.has_ended.store(true, Ordering::Relaxed);
        self.context.span().end_with_timestamp(time);
    }

    fn is_running(&self) -> bool {
        !self.has_ended.load(Ordering::Relaxed)
    }
}

/// The context that a span started here would have as its parent: pass it to another process or program.
///
/// It is the context of the newest running telemetry span of the process, or OpenTelemetry's own current
/// context if that is newer.
pub fn current_context() -> Context {
    let thread_span = thread_span();
    let innermost =
        dictionary::get::<Mutex<SpanStack>>().and_then(|stack| stack.lock().innermost(thread_span));
    innermost.map_or_else(Context::current, |span| span.context.clone())
}

/// The span in the thread's current context.
fn thread_span() -> SpanId {
    Context::map_current(|context| context.span().span_context().span_id())
}

/// The spans that a process has started, the oldest first. Some of them have ended.
#[derive(Default)]
struct SpanStack {
    spans: Vec<Arc<StartedSpan>>,
    /// Number of spans at which those that have ended are removed.
    compact_at: usize,
}

impl SpanStack {
    const COMPACT_MIN: usize = 8;

    fn push(&mut self, span: Arc<StartedSpan>) {
        if self.spans.len() >= self.compact_at {
            self.spans.retain(|span| span.is_running());
            self.compact_at = Self::COMPACT_MIN.max(2 * self.spans.len());
        }
        self.spans.push(span);
    }

    /// The newest running span; if the thread's context has a span, the newest one that started within that.
    fn innermost(&mut self, thread_span: SpanId) -> Option<Arc<StartedSpan>> {
        let is_within =
            |span: &&Arc<StartedSpan>| thread_span == SpanId::INVALID || span.thread_span == thread_span;
        while self.spans.pop_if(|span| !span.is_running()).is_some() {}
        self.spans.iter().rev().filter(is_within).find(|span| span.is_running()).cloned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In a process whose spans overlap, the stack is never empty.
    #[test]
    fn ended_spans_are_removed_from_the_stack() {
        let mut stack = SpanStack::default();
        let mut last = StartedSpan::push(Context::new());
        for _ in 0..1_000 {
            let next = StartedSpan::push(Context::new());
            stack.push(next.clone());
            last.end(SystemTime::now());
            last = next;
        }
        assert!(stack.spans.len() <= 2 * SpanStack::COMPACT_MIN);
        assert!(stack.innermost(SpanId::INVALID).is_some_and(|innermost| Arc::ptr_eq(&innermost, &last)));
        last.end(SystemTime::now());
        assert!(stack.innermost(SpanId::INVALID).is_none());
    }
}
