//! The periods of failure detection (pure).

use std::{num::NonZeroUsize, time::Duration};

use foca::{Config, PeriodicParams};

use super::suspicion;
use crate::options::ClusterOptions;

/// The largest message of the protocol. Links carry any size, so all members of a usual cluster fit into one.
const MESSAGE_BYTES_MAX: usize = 16 << 10;

/// Shorter periods would keep the node busy, and longer ones overflow the clock.
const PERIOD_MIN: Duration = Duration::from_millis(10);
const PERIOD_MAX: Duration = Duration::from_secs(3_600);

#[derive(Clone, Copy, Debug)]
pub(crate) struct Timing {
    probe_interval: Duration,
    suspicion_timeout: Duration,
}

impl Timing {
    pub(crate) fn new(options: &ClusterOptions) -> Timing {
        Timing {
            probe_interval: options.probe_interval.clamp(PERIOD_MIN, PERIOD_MAX),
            suspicion_timeout: options.suspicion_timeout.clamp(PERIOD_MIN, PERIOD_MAX),
        }
    }

    pub(super) fn config(self) -> Config {
        let often = |frequency, members| {
            let num_members = NonZeroUsize::new(members).unwrap_or(NonZeroUsize::MIN);
            Some(PeriodicParams { frequency, num_members })
        };
        Config {
            probe_period: self.probe_interval,
            probe_rtt: self.probe_interval * 3 / 10,
            // foca's timer is only the first step.
            suspect_to_down_after: self.suspicion_step(),
            max_packet_size: NonZeroUsize::new(MESSAGE_BYTES_MAX).unwrap_or(NonZeroUsize::MIN),
            notify_down_members: true,
            periodic_gossip: often(self.probe_interval / 2, 3),
            periodic_announce: often(Duration::from_secs(5), 1),
            // After a partition, the halves that declared each other down find together again.
            periodic_announce_to_down_members: often(Duration::from_secs(1), 3),
            ..Config::simple()
        }
    }

    pub(super) fn suspicion_step(self) -> Duration {
        self.suspicion_timeout / suspicion::STEPS
    }
}
