//! The telemetry spans of jobs. With `throng::opentelemetry`, a trace leads from an enqueue to its attempts.
//!
//! ```
//! use throng::{jobs::spans, telemetry};
//!
//! telemetry::attach("jobs", &spans::events(), |event| println!("{event:?}"))?;
//! # assert!(telemetry::detach("jobs"));
//! # Ok::<(), telemetry::AlreadyAttached>(())
//! ```

use std::{sync::OnceLock, time::Duration};

use throng_runtime::telemetry::{AnyEvent, Span, SpanDetails, TraceContext};
use tokio::time::Instant;

use crate::format::{JobRef, Outcome, Record, Trace};

/// The moment at which a job is enqueued, as a child of the running span.
pub static ENQUEUE: Span<3, 0> = Span::new("throng.job.enqueue", &["queue", "type", "id"], &[]);
/// One attempt, as a child of its [`ENQUEUE`]. Its `result` is that of the event `throng.job.attempted`.
pub static ATTEMPT: Span<4, 3> =
    Span::new("throng.job.attempt", &["queue", "type", "id", "attempt"], &["queue", "type", "result"]);
/// One attempt of a step, as a child of its [`ATTEMPT`]. Its `result` is `ok` or `failed`.
pub static STEP: Span<2, 2> = Span::new("throng.job.step", &["type", "step"], &["type", "result"]);

/// The events of all these spans.
pub fn events() -> Vec<&'static dyn AnyEvent> {
    [ENQUEUE.events(), ATTEMPT.events(), STEP.events()].concat()
}

/// Emits an [`ENQUEUE`], and returns its context if traces are exported.
pub(crate) fn enqueued(job: &JobRef) -> Option<Trace> {
    if !ENQUEUE.is_heard() {
        return None;
    }
    let context = OnceLock::new();
    let details = SpanDetails { context: Some(&context), ..SpanDetails::default() };
    let span = ENQUEUE.emit_start(details, [&job.queue, &job.name, &job.id]);
    ENQUEUE.emit_stop(span, SpanDetails::default(), Duration::ZERO, []);
    context.into_inner().map(Trace::from)
}

/// A running [`ATTEMPT`], which ends when it is dropped.
pub(crate) struct AttemptSpan<'a> {
    job: &'a JobRef,
    /// The span's id and start time, if a telemetry handler is attached.
    run: Option<(u64, Instant)>,
    result: &'static str,
    error: Option<String>,
}

impl<'a> AttemptSpan<'a> {
    /// An exporter of traces sets `context`.
    pub(crate) fn start(
        job: &'a JobRef,
        record: &Record,
        context: &OnceLock<TraceContext>,
    ) -> AttemptSpan<'a> {
        let parent = record.spec.trace.map(Trace::context);
        let details =
            SpanDetails { parent, context: Some(context), is_current: true, ..SpanDetails::default() };
        let start = || ATTEMPT.emit_start(details, [&job.queue, &job.name, &job.id, &(record.failures + 1)]);
        let run = ATTEMPT.is_heard().then(|| (start(), Instant::now()));
        AttemptSpan { job, run, result: Outcome::Returned.name(), error: None }
    }

    pub(crate) fn conclude(&mut self, outcome: &Outcome) {
        self.result = outcome.name();
        if let Outcome::Failed { error, .. } = outcome {
            self.error = Some(error.clone());
        }
    }
}

impl Drop for AttemptSpan<'_> {
    fn drop(&mut self) {
        let Some((id, began)) = self.run else { return };
        let (result, error) = match std::thread::panicking() {
            true => ("failed", Some("the job panicked")),
            false => (self.result, self.error.as_deref()),
        };
        let details = SpanDetails { error, ..SpanDetails::default() };
        ATTEMPT.emit_stop(id, details, began.elapsed(), [&self.job.queue, &self.job.name, &result]);
    }
}
