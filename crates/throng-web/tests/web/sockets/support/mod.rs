//! Shared parts of the tests: a server with a scripted channel, a client, and a raw connection.

mod client;
mod hall;
mod server;

pub(crate) use throng_test_support::{
    Log, Rng,
    channels::{Note, Room, sockets},
    eventually, soon,
    websocket::{Raw, masked},
};

pub(crate) use self::{
    client::{Client, Refused},
    hall::{RecoveryServer, history_builder, history_entries, history_of},
    server::Server,
};

/// The number of rounds of a race in this run: a fifth of all, or with `THRONG_SOAK` all of them.
pub(crate) fn rounds(all: usize) -> usize {
    if std::env::var_os("THRONG_SOAK").is_some() { all } else { all.div_ceil(5) }
}
