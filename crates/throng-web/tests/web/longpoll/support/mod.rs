//! Test support: a server with long-polling, and clients.

mod client;
mod http;
mod server;

pub(crate) use throng_test_support::{eventually, soon};

pub(crate) use self::{
    client::{Client, PollResponse},
    http::{PendingRequest, request},
    server::Server,
};
