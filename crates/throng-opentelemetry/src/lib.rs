//! OpenTelemetry traces made of [telemetry](throng_runtime::telemetry) spans.
//!
//! ```
//! use opentelemetry::trace::TracerProvider;
//! use opentelemetry_sdk::trace::{InMemorySpanExporter, SdkTracerProvider};
//! # use throng_runtime::telemetry::{Span, events};
//!
//! static QUERY: Span<1, 1> = Span::new("shop.query", &["table"], &["rows"]);
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! // In production, use `with_batch_exporter` and an exporter of the crate `opentelemetry-otlp`.
//! let exporter = InMemorySpanExporter::default();
//! let provider = SdkTracerProvider::builder().with_simple_exporter(exporter.clone()).build();
//!
//! let mut events = QUERY.events().to_vec();
//! events.push(&events::BREAKER_CHANGED); // a single event: it is added to the running span
//! throng_opentelemetry::attach("traces", &events, provider.tracer("shop"))?;
//!
//! QUERY.start([&"orders"]).stop([&3]);
//! assert_eq!(exporter.get_finished_spans()?[0].name, "shop.query");
//! # Ok(()) }
//! ```
//!
//! Tags become attributes of the same names. A span that panicked has the status *error*. A span whose future
//! was dropped, for example by a caller's timeout, has the attribute `cancelled`. For metrics, use the crate
//! `throng-metrics`: it makes them of the same events, in the format of Prometheus, which OpenTelemetry's
//! collector reads as well.
//!
//! # Parent spans
//!
//! The parent of a span is the newest running span of its process, or OpenTelemetry's current context if that
//! is newer. So spans of `tracing-opentelemetry`, which set that context, can have Throng's spans as
//! children, but not the other way round.
//!
//! If a process runs several futures at the same time, as `join!` does, a span of one may get the parent of
//! another. A durable call carries its trace along, also to another node. Spans of any other process, such as
//! a called server or a task, start a new trace. To continue the trace there, pass the
//! [`current_context`] on:
//!
//! ```
//! use opentelemetry::Context;
//! # use throng_runtime::{Node, telemetry::Span};
//! # static CHARGE: Span<0, 0> = Span::new("shop.charge", &[], &[]);
//! # async fn pay(caller: Context) {
//! // The context came in a message, or was captured by the task. It is needed only while the span starts.
//! let charge = {
//!     let _attached = caller.attach();
//!     CHARGE.start([])
//! };
//! # charge.stop([]);
//! # }
//! # #[tokio::main] async fn main() {
//! # let node = Node::new("shop");
//! let context = throng_opentelemetry::current_context();
//! let paid = node.task(pay(context)).await;
//! # assert!(paid.is_ok());
//! # }
//! ```
//!
//! An OpenTelemetry propagator writes the same context into the headers of an HTTP request, and reads it from
//! them.
//!
//! # Why not `tracing`
//!
//! `tracing` fixes the name and the fields of a span at its place in the source, and enters it at each poll
//! of a future. Telemetry spans have names that are known at run time only, and start and end once. As
//! `tracing` spans they would all have the same name, and no parent.
#![forbid(unsafe_code)]

mod attributes;
mod nesting;
mod traces;

pub use opentelemetry;

pub use self::{nesting::current_context, traces::attach};
