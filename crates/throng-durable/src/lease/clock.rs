//! The clock of leases. It is never set, and goes on while the machine is suspended.

use std::time::{Duration, Instant};

use throng_runtime::{Node, NodeClock};

pub(super) struct LeaseClock {
    node: NodeClock,
    origin: Instant,
    is_virtual: bool,
}

impl LeaseClock {
    pub(super) fn new(node: &Node) -> LeaseClock {
        let node = node.clock();
        LeaseClock { origin: node.instant(), is_virtual: node.is_virtual(), node }
    }

    /// The time since some moment.
    pub(super) fn now(&self) -> Duration {
        let since_boot = if self.is_virtual { None } else { since_boot() };
        since_boot.unwrap_or_else(|| self.node.instant().saturating_duration_since(self.origin))
    }
}

#[cfg(any(target_os = "linux", target_os = "android"))]
fn since_boot() -> Option<Duration> {
    use rustix::time::{ClockId, clock_gettime};
    clock_gettime(ClockId::Boottime).try_into().ok()
}

#[cfg(not(any(target_os = "linux", target_os = "android")))]
fn since_boot() -> Option<Duration> {
    None
}
