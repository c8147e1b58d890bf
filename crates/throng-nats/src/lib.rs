//! NATS JetStream as a source and a sink of pipelines, with retries and dead letters.
//!
//! ```no_run
//! # use throng_flow::Flow;
//! # use throng_nats::Nats;
//! # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let node = throng_runtime::Node::new("example");
//! let broker = Nats::new("nats://127.0.0.1")?;
//! let orders = Flow::from_source(broker.consumer("orders", "billing").create_stream(["orders"]));
//! node.run(orders.for_each(8, async |order| println!("{}", order.id()))).await?;
//! # Ok(()) }
//! ```
//!
//! Depend on the `throng` crate with its feature `nats`, which has this one as `throng::nats`. The guide's
//! page is `docs/data/ingestion.md`. Ids in parentheses, such as `(B8)`, refer to
//! `docs/internals/flow-rules.md`.
#![forbid(unsafe_code)]

mod broker;
mod errors;
mod lost_acks;
mod malformed;
mod messages;
mod session;
mod sink;
mod source;
mod streams;

pub use crate::{broker::Nats, sink::NatsSink, source::NatsSource};
