//! Sockets, long-polling and the server API, over real connections.
//!
//! The test programs beside this one measure the memory of their program.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod compression;
mod descriptors;
#[cfg(feature = "fuzzing")]
mod fuzz;
mod limits_page;
mod longpoll;
mod server_api;
mod sockets;
