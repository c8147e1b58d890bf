//! Testing tools for applications built on Throng.
//!
//! Tests of processes should wait for events, not for time. A [`Probe`] is a process that records its
//! messages for the test. A [`TestNode`] is a node whose processes end with the test. [`Address::sync`] waits
//! until a server has handled all messages so far, and replaces sleeps. Every wait has a deadline, after
//! which the test fails with a message that says what it waited for.
//!
//! ```
//! use throng_runtime::{Address, Exit, Message};
//! use throng_test::{Probe, TestNode, assert_down};
//!
//! #[derive(Debug, PartialEq)]
//! struct Greeting(&'static str);
//! impl Message for Greeting {
//!     type Reply = ();
//! }
//!
//! # #[tokio::main(flavor = "current_thread")] async fn main() {
//! let node = TestNode::new();
//! let mut probe = Probe::start(&node).await;
//!
//! let me = probe.pid();
//! let worker = node.spawn(async move |_| {
//!     let _ = me.cast(Greeting("hello"));
//!     std::future::pending::<()>().await
//! });
//! assert_eq!(probe.expect::<Greeting>().await, Greeting("hello"));
//!
//! probe.monitor(worker).await;
//! node.exit(worker, Exit::other("no more to say"));
//! assert_down!(probe, worker, Exit::Other(why) if &*why == "no more to say");
//! node.finish().await;
//! # }
//! ```
//!
//! With the feature `channels`, a `TestSocket` is a client of an endpoint, connected in memory. With the
//! feature `cluster`, a `SimulatedCluster` runs several nodes in one test, and cuts their connections. With
//! the feature `schema`, `assert_schema` fails for a change of a type that would fail a deploy. With the
//! feature `live`, a `live::TestBrowser` opens pages and live views.
//!
//! [`Address::sync`]: throng_runtime::Address::sync
#![forbid(unsafe_code)]

#[cfg(feature = "app")]
mod app;
#[cfg(feature = "channels")]
mod channels;
mod clock;
#[cfg(feature = "cluster")]
mod cluster;
mod deadline;
mod down;
#[cfg(feature = "live")]
pub mod live;
mod node;
#[cfg(feature = "app")]
mod openapi;
mod probe;
mod receive;
mod renamed;
#[cfg(feature = "schema")]
mod schema;
#[cfg(feature = "schema")]
mod seed;

#[cfg(feature = "app")]
pub use crate::app::TestApp;
#[cfg(feature = "channels")]
pub use crate::channels::{JoinRefused, Refused, TestChannel, TestReply, TestSocket, Value, json};
#[cfg(feature = "cluster")]
pub use crate::cluster::{SimulatedCluster, SimulatedNode};
pub use crate::{
    clock::advance,
    deadline::DEFAULT_DEADLINE,
    down::expect_down,
    node::TestNode,
    probe::{Probe, Received, Recorder},
};
#[cfg(feature = "schema")]
pub use crate::{schema::assert_schema, seed::seed_state};
#[cfg(feature = "cluster")]
pub use throng_durable::{DiskSnapshot, SimulatedDisk};
