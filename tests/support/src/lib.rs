//! Helpers that the tests of several packages share. Those with large dependencies are behind features.
#![allow(
    clippy::unwrap_used,
    clippy::missing_panics_doc,
    clippy::missing_errors_doc,
    reason = "a helper that cannot do its work fails the test"
)]

#[cfg(all(feature = "postgres", unix))]
mod postgres;
mod redis;
mod system;
mod wait;

#[cfg(all(feature = "postgres", unix))]
pub use self::postgres::Postgres;
pub use self::{
    redis::Redis,
    system::{free_port, signal},
    wait::{HANG, eventually, eventually_blocking, soon, until},
};
