//! What only the crate `throng` shows: its macros, their error messages, and several crates together.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod compile_fail;
mod flow_input;
#[cfg(feature = "jobs")]
mod http;
#[cfg(feature = "live")]
mod live_client;
// The lints of public items apply only in a public module.
pub mod server;
