//! The telemetry handler that turns telemetry spans into OpenTelemetry spans.

use std::{collections::HashMap, sync::Arc, time::SystemTime};

use opentelemetry::{
    Context, KeyValue,
    trace::{SpanContext, Status, TraceContextExt, TraceFlags, TraceState, Tracer},
};
use parking_lot::Mutex;
use throng_runtime::telemetry::{self, AlreadyAttached, AnyEvent, Emitted, OnPanic, Stage, TraceContext};

use crate::{
    attributes,
    nesting::{StartedSpan, current_context},
};

/// Turns the spans of these events into OpenTelemetry spans, wherever in the program they happen.
///
/// The events of a span are its [`Span::events`](telemetry::Span::events). Other events are added to the span
/// that is running where they are emitted, if there is one.
///
/// This attaches a telemetry handler with this id. [`telemetry::detach`] removes it and ends the spans that
/// are still running. The tracer runs in the process that emits the events: use a batch exporter, and a
/// sampler if there are many spans.
///
/// # Errors
///
/// A handler with this id is attached already.
pub fn attach<T>(
    id: impl Into<Arc<str>>,
    events: &[&'static dyn AnyEvent],
    tracer: T,
) -> Result<(), AlreadyAttached>
where
    T: Tracer<Span: Send + Sync + 'static> + Send + Sync + 'static,
{
    let traces = TraceHandler { tracer, running: Mutex::default() };
    telemetry::attach_with(OnPanic::Keep, id, events, move |event| traces.handle(event))
}

struct TraceHandler<T> {
    tracer: T,
    /// The running spans by their telemetry ids.
    running: Mutex<HashMap<u64, Arc<StartedSpan>>>,
}

impl<T: Tracer<Span: Send + Sync + 'static>> TraceHandler<T> {
    fn handle(&self, event: &Emitted<'_>) {
        match (event.event().stage(), event.span_id()) {
            (Some(Stage::Start), Some(id)) => self.start(id, event),
            (Some(stage), Some(id)) => self.end(id, stage, event),
            _ => add_to_current_span(event),
        }
    }

    fn start(&self, id: u64, event: &Emitted<'_>) {
        let details = event.span_details();
        let parent = details.parent.map_or_else(current_context, remote_context);
        let span = self.tracer.span_builder(event.event().name()).with_attributes(attributes::tags(event));
        let span = span.with_start_time(time_of(event)).start_with_context(&self.tracer, &parent);
        let context = parent.with_span(span);
        if let Some(slot) = details.context {
            slot.get_or_init(|| trace_context(context.span().span_context()));
        }
        let started = if details.is_current { StartedSpan::push(context) } else { StartedSpan::new(context) };
        self.running.lock().insert(id, started);
    }

    fn end(&self, id: u64, stage: Stage, event: &Emitted<'_>) {
        // A span that started before this handler was attached is unknown here.
        let Some(started) = self.running.lock().remove(&id) else { return };
        let span = started.context.span();
        match stage {
            Stage::Exception => span.set_status(Status::error("panicked")),
            Stage::Cancelled => span.set_attribute(KeyValue::new("cancelled", true)),
            // The events of the other two stages repeat the tags of the start.
            _ => span.set_attributes(attributes::tags(event)),
        }
        if let Some(error) = event.span_details().error {
            span.set_status(Status::error(error.to_owned()));
        }
        started.end(time_of(event));
    }
}

/// Ends the running spans, because their end events no longer arrive. Otherwise they would stay the parents
/// of later spans.
impl<T> Drop for TraceHandler<T> {
    fn drop(&mut self) {
        for (_, started) in self.running.get_mut().drain() {
            started.end(SystemTime::now());
        }
    }
}

fn add_to_current_span(event: &Emitted<'_>) {
    let context = current_context();
    let span = context.span();
    if span.is_recording() {
        span.add_event(event.event().to_string(), attributes::all(event));
    }
}

fn time_of(event: &Emitted<'_>) -> SystemTime {
    SystemTime::now() - event.span_details().age
}

fn remote_context(TraceContext { trace_id, span_id, flags }: TraceContext) -> Context {
    let span =
        SpanContext::new(trace_id.into(), span_id.into(), TraceFlags::new(flags), true, TraceState::NONE);
    Context::new().with_remote_span_context(span)
}

fn trace_context(span: &SpanContext) -> TraceContext {
    TraceContext {
        trace_id: u128::from_be_bytes(span.trace_id().to_bytes()),
        span_id: u64::from_be_bytes(span.span_id().to_bytes()),
        flags: span.trace_flags().to_u8(),
    }
}
