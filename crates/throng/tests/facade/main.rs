//! What only the crate `throng` shows: its macros, their error messages, and several crates together.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod compile_fail;
mod flow_input;
// The lints of public items apply only in a public module.
pub mod server;
