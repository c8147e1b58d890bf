//! The rules of sharded stores.
#![allow(clippy::unwrap_used, reason = "a failure in a test's helper fails the test")]

#[cfg(target_os = "linux")]
mod backends;
mod events;
mod growth;
#[cfg(target_os = "linux")]
mod hosts;
mod router;
