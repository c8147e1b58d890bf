//! `throng load`, against servers that behave and servers that do not.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod figures;
mod raw_server;
mod refusals;
mod server;
mod support;
