//! Helpers that the tests of several packages share. Those with large dependencies are behind features.
#![allow(
    clippy::unwrap_used,
    clippy::missing_panics_doc,
    clippy::missing_errors_doc,
    reason = "a helper that cannot do its work fails the test"
)]

#[cfg(feature = "store")]
pub mod backend;
mod broker;
#[cfg(feature = "channels")]
pub mod channels;
pub mod http;
#[cfg(feature = "large-cluster")]
pub mod large_cluster;
#[cfg(feature = "log")]
mod log;
pub mod network;
#[cfg(all(feature = "postgres", unix))]
mod pgbouncer;
#[cfg(all(feature = "postgres", unix))]
mod postgres;
#[cfg(feature = "probe")]
pub mod probe;
pub mod program;
pub mod proxy;
mod redis;
mod released;
mod rerun;
mod rng;
mod s3;
mod s3_provider;
#[cfg(feature = "store")]
pub mod store;
mod system;
mod wait;
#[cfg(feature = "websocket")]
pub mod websocket;

#[cfg(feature = "log")]
pub use self::log::Log;
pub use self::{
    broker::{BrokerKind, BrokerServer},
    redis::Redis,
    released::{released_program, released_version},
    rerun::{current_test, in_own_program, on_own_threads, rerun},
    rng::{Rng, first_seed, seed, variable},
    s3::S3Server,
    s3_provider::{Quirk, S3Provider},
    system::{SAME_COMPILER, consecutive_free_ports, free_port, signal},
    wait::{HANG, eventually, eventually_blocking, soon, until},
};
#[cfg(all(feature = "postgres", unix))]
pub use self::{pgbouncer::PgBouncer, postgres::Postgres};
