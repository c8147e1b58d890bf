//! The clock from which epochs are taken.

use std::sync::LazyLock;

use tokio::time::Instant;

use crate::{link::network::Network, links::now_in_microseconds};

/// Simulated time counts from here. Its values have as many digits as real ones, in every run.
const SIMULATION_START: u64 = 2_000_000_000_000_000;

/// Microseconds since 1970. In a simulation they follow the virtual clock.
pub(super) fn now(network: &Network) -> u64 {
    static FIRST_USE: LazyLock<std::time::Instant> = LazyLock::new(std::time::Instant::now);
    if matches!(network, Network::Tcp) {
        return now_in_microseconds();
    }
    // A virtual clock may be before or after the real one.
    let (first_use, now) = (*FIRST_USE, Instant::now().into_std());
    let nanoseconds = u128::from(SIMULATION_START) * 1_000
        + now.saturating_duration_since(first_use).as_nanos()
        - first_use.saturating_duration_since(now).as_nanos();
    u64::try_from(nanoseconds / 1_000).unwrap_or(u64::MAX)
}
