//! Tests of long-polling over HTTP (§9).

#![expect(clippy::unwrap_used, reason = "in a test a panic is the failure")]

mod bodies;
mod ends;
mod limits;
mod old_clients;
mod polls;
mod races;
mod requests;
mod support;
