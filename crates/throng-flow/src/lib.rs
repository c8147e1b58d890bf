//! Data pipelines on supervised processes: all cores, bounded memory, and acknowledgements at the source.
//!
//! ```text
//!  source ──► buffer ──► stage ┐                 ┌► stage ──► buffer ──► sink
//!    ▲                   stage ┴─► keyed buffers ┴► stage                 │
//!    └────────── acknowledgements: acked, failed, requeued ◄──────────────┘
//! ```
//!
//! A [`Flow`] describes a source and steps. A sink makes it a [`Pipeline`], which is [run](Pipeline::run) or
//! supervised. [`Flow::key_by`] leads to folds per key, [`Window`]s and joins.
//!
//! For a `Vec` in memory, rayon is simpler; for columns and SQL, polars or datafusion are much faster.
//!
//! Depend on the `throng` crate, which has this one as `throng::flow`. Ids in parentheses in comments, such
//! as `(M16)`, refer to `docs/internals/flow-rules.md`.
#![forbid(unsafe_code)]

// From the description of a pipeline to its processes:
//
//   Flow ──connect──► Graph: sections, buffers ──► Runner ─► supervisor ─► StageServer ══ task: steps
//
// The folders of this crate:
// ack/       acknowledges items at their source
// broker/    what the clients of message brokers share
// buffer/    the bounded queues between stages
// file/      lists, unpacks, cuts, parses and writes files
// flow/      the public methods that describe a pipeline
// graph/     turns a description into sections and buffers, from the sink to the source
// pipeline/  one run: its start, drain, failure and result
// source/    iterators, streams, input queues and the `Source` trait
// stage/     the processes of a section, their order and batch sizes
// status/    the status tables of sections and sources
// step/      what stages do with batches
// window/    windows by count or by event time, and watermarks

mod ack;
mod batch;
mod broker;
mod buffer;
mod element;
mod error;
mod file;
mod flow;
mod graph;
mod join_rows;
mod kind;
mod pipeline;
mod retry;
mod small_string;
mod source;
mod stage;
mod status;
mod step;
mod tag;
mod window;

/// The library of dates and time zones, in the version that [`Window::days`] uses.
#[cfg(feature = "time-zones")]
pub use jiff;

#[cfg(feature = "csv")]
pub use crate::file::CsvOutput;
#[cfg(feature = "time-zones")]
pub use crate::file::{DateOrder, RecordTime, RecordTimeError};
pub use crate::{
    ack::{AckHandle, AckOutcome},
    broker::{BrokerError, Delivery, MessageProperty, Outgoing, Publisher},
    error::{BoxError, FailedItems, FlowError, ItemFailure, Permanent, Position},
    file::{FileCounts, FileProgress, Files, Text, TextFile},
    flow::{Branch, Flow, Folded, JoinInput, Keyed, Windowed, WindowedJoinInput},
    kind::{Acked, Finite, Infinite, IsFinite, Item, Key, SourceKind},
    pipeline::{FlowStream, Pipeline, WithFailures},
    retry::RetryPolicy,
    small_string::SmallString,
    source::{
        InputCounts, InputQueue, MemoryCounts, MemorySource, PushError, Source, SourceBatch, input_queue,
    },
    step::{CallOptions, IntoCallOptions, RateLimit, RetriedCalls, SinkResult},
    window::{ResultKind, Window, WindowResult},
};
#[doc(hidden)]
pub use crate::{broker::__private, flow::HasKey};
