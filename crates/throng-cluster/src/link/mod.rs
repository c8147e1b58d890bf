//! Links: one encrypted connection between each two nodes.
//!
//! ```text
//!   senders ─► outbox ─► queue ─► driver ─► TLS ─► driver of the other node ─► reassembly ─► receiver
//! ```

mod batch;
pub(crate) mod collision;
pub(crate) mod connection;
pub(crate) mod control;
pub(crate) mod driver;
pub(crate) mod frame;
mod frame_reader;
pub(crate) mod hello;
pub(crate) mod network;
pub(crate) mod outbox;
pub(crate) mod protocol;
mod queue;
mod reassembly;
