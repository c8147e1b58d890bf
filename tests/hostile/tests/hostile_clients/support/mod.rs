//! The server under attack, raw and healthy clients, and random numbers.

mod healthy_clients;
mod server;

pub(crate) use throng_test_support::{
    Rng, eventually_blocking,
    websocket::{BINARY, ConnectionEnd, PATH, RawClient, TEXT, masked, tcp, tcp_from, upgrade},
};

pub(crate) use self::{healthy_clients::HealthyClients, server::Server};

pub(crate) const MIB: u64 = 1 << 20;

/// Scales a count to this run: a tenth of it, or `THRONG_SOAK` times as much.
pub(crate) fn sized(full: u64) -> u64 {
    soak().map_or(full.div_ceil(10), |times| full * times)
}

/// Whether this is a run at full size.
pub(crate) fn is_soak() -> bool {
    soak().is_some()
}

/// The factor of a long run.
fn soak() -> Option<u64> {
    std::env::var("THRONG_SOAK").ok()?.parse().ok()
}
