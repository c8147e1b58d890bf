//! RabbitMQ as a source and a sink of pipelines, with retries and dead letters.
//!
//! ```text
//!   orders ──► pipeline ──acked──► removed
//!     ▲           ├──failed──► orders.retry.1000ms ─┐
//!     │           └──failed for the last time──► orders.dead
//!     └───────────────── after the delay ───────────┘
//! ```
//!
//! ```no_run
//! # use throng_flow::Flow;
//! # use throng_rabbitmq::RabbitMq;
//! # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let node = throng_runtime::Node::new("example");
//! let broker = RabbitMq::new("amqp://guest:guest@127.0.0.1")?;
//! let orders = Flow::from_source(broker.queue("orders").create());
//! node.run(orders.for_each(8, async |order| println!("{}", order.id()))).await?;
//! # Ok(()) }
//! ```
//!
//! Depend on the `throng` crate with its feature `rabbitmq`, which has this one as `throng::rabbitmq`. The
//! guide's page is `docs/data/ingestion.md`. Ids in parentheses, such as `(B8)`, refer to
//! `docs/internals/flow-rules.md`.
#![forbid(unsafe_code)]

mod broker;
mod confirms;
mod consumers;
mod copies;
mod grouped_acks;
mod malformed;
mod messages;
mod properties;
mod queues;
mod session;
mod sink;
mod source;
mod transport;

pub use crate::{broker::RabbitMq, sink::RabbitSink, source::RabbitSource};
