//! Several nodes in one program, over real connections on 127.0.0.1, and nodes in network namespaces.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod addresses;
mod bad_peers;
mod certificates;
mod distributed;
mod members;
mod model;
mod network;
mod node;
mod peers;
mod processes;
mod programs;
mod remote;
mod secrets;
mod topics;
mod values;
