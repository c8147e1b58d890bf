//! Times as they are stored.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Serialize};
use throng_runtime::NodeClock;

/// Microseconds since 1970, by the wall clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Timestamp(pub u64);

impl Timestamp {
    /// The end of the year 9999, which every platform's `SystemTime` can hold.
    const LATEST: u64 = 253_402_300_799_000_000;

    /// The wall clock of a node.
    pub fn now(clock: &NodeClock) -> Timestamp {
        let elapsed = clock.system_time().duration_since(UNIX_EPOCH).unwrap_or_default();
        Timestamp::limited(elapsed.as_micros())
    }

    /// Rounds up, so that a timer is never early.
    pub fn not_before(time: SystemTime) -> Timestamp {
        Timestamp(0).plus(time.duration_since(UNIX_EPOCH).unwrap_or_default())
    }

    /// A later time. It saturates.
    pub fn plus(self, time: Duration) -> Timestamp {
        Timestamp::limited(u128::from(self.0) + time.as_nanos().div_ceil(1_000))
    }

    /// The time between the two, whichever is earlier.
    pub fn distance(self, other: Timestamp) -> Duration {
        Duration::from_micros(self.0.abs_diff(other.0))
    }

    /// The time since `earlier`, or zero.
    pub fn since(self, earlier: Timestamp) -> Duration {
        Duration::from_micros(self.0.saturating_sub(earlier.0))
    }

    /// The same time as a `SystemTime`.
    pub fn to_system_time(self) -> SystemTime {
        UNIX_EPOCH + Duration::from_micros(self.0.min(Timestamp::LATEST))
    }

    fn limited(micros: u128) -> Timestamp {
        Timestamp(u64::try_from(micros).map_or(Timestamp::LATEST, |micros| micros.min(Timestamp::LATEST)))
    }
}
