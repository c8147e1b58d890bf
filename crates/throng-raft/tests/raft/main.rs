//! Replicated stores, on simulated nodes and with real files and connections.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod conversions;
mod simulated;
mod voters;
