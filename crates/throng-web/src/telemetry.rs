//! Telemetry of sockets and channels: [events](Event) for the [observers](crate::EndpointBuilder::observe) of
//! an endpoint.
//!
//! The same things are logged through `tracing`, without parameters, payloads and tokens.
//!
//! ```
//! use std::sync::{Arc, atomic::{AtomicU64, Ordering}};
//! # use throng_web::telemetry::Event;
//! # use throng_runtime::Node;
//! # use throng_web::{Endpoint, PubSub};
//! # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), throng_web::EndpointError> {
//! # let (node, pubsub) = (Node::new("shop"), PubSub::new());
//!
//! let crashes = Arc::new(AtomicU64::new(0));
//! let counter = crashes.clone();
//! let endpoint = Endpoint::builder(&node, &pubsub)
//!     .observe(move |event| match event {
//!         Event::ChannelEnded(ended) if ended.is_crash() => {
//!             counter.fetch_add(1, Ordering::Relaxed);
//!         }
//!         Event::SocketDisconnected(gone) => println!("{:?} after {:?}", gone.reason, gone.duration),
//!         _ => {}
//!     })
//!     .build()?;
//! # Ok(()) }
//! ```
//!
//! An observer runs in the process that caused the event, so it has to return quickly. Without observers
//! nothing is measured.

mod channel_watch;
mod event;
pub(crate) mod filter;
mod log;
mod observers;
mod publish;

pub(crate) use self::{
    channel_watch::ChannelWatch,
    filter::Redact,
    log::*,
    observers::{Observe, Observers},
};
pub use self::{
    event::{
        ChannelEnded, ChannelHandledIn, ChannelJoined, Event, FanOut, JoinResult, Parameters,
        PresenceTracked, SocketConnected, SocketDisconnected, SocketDrain, SocketRefused, Traffic,
    },
    filter::Filter,
    publish::publish,
};
