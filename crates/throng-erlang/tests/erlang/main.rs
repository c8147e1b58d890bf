//! A Throng node among real Elixir nodes. Each test has its own EPMD, and everything listens on loopback.
//!
//! With `THRONG_ERLANG_TLS=1` all connections use TLS. If `ERL_LIBS` has phoenix_pubsub, the peers use it in
//! place of the stand-in in `phoenix.exs`.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod calls;
mod channels;
mod cluster;
mod connections;
mod frames;
mod groups;
mod links;
mod presence;
mod pubsub;
mod rpc;
mod stock;
mod terms;
