//! The periods of failure detection (pure).

use std::{num::NonZeroUsize, time::Duration};

use foca::{Config, PeriodicParams};

use crate::options::ClusterOptions;

/// The largest message of the protocol. Links carry any size, so all members of a usual cluster fit into one.
const MESSAGE_BYTES_MAX: usize = 16 << 10;

/// Shorter periods would keep the node busy, and longer ones overflow the clock.
const PERIOD_MIN: Duration = Duration::from_millis(10);
const PERIOD_MAX: Duration = Duration::from_secs(3_600);

/// The number of steps in the suspicion timeout of a small cluster.
///
/// Each step begins when the one before has been handled. So a pause of this node counts as one step at
/// most, and a node that is starved of CPU time waits longer before it blames another one.
const SUSPICION_STEPS: u32 = 6;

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

    /// The number of steps after which a suspected member is down, in a cluster of this size.
    ///
    /// If several members are all silent, this node is probably the one that is cut off. It waits until they
    /// have declared it down, so that they do not believe it when it is back.
    pub(super) fn suspicion_steps(nodes: usize, are_all_silent: bool) -> u32 {
        let steps = SUSPICION_STEPS * nodes.max(4).ilog2() / 2;
        if are_all_silent && nodes > 2 { 2 * steps } else { steps }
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
        self.suspicion_timeout / SUSPICION_STEPS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn k9_the_suspicion_timeout_grows_with_the_cluster() {
        let step = Timing::new(&ClusterOptions::default()).suspicion_step();
        let timeouts =
            [1, 7, 8, 16, 50].map(|nodes| (step * Timing::suspicion_steps(nodes, false)).as_millis());
        assert_eq!(timeouts, [1_200, 1_200, 1_800, 2_400, 3_000]);
    }
}
