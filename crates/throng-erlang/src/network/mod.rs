//! Finds peers, and opens and accepts connections.

mod accept;
mod dial;
mod discovery;
mod epmd;
pub(crate) mod handshake;
mod peers;
mod process;
#[cfg_attr(not(feature = "tls"), path = "without_tls.rs")]
pub(crate) mod tls;

use std::time::Duration;

pub use self::process::ErlangProcess;
pub(crate) use self::{
    dial::dial,
    peers::{PEERS_TABLE, Peers},
};

/// The time in which a connection has to be complete, as Erlang's `net_setuptime` (E4).
const SETUP_TIME: Duration = Duration::from_secs(7);
