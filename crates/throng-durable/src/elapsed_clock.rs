//! A clock for the deadlines that safety depends on. It goes on while the machine is suspended (U55).
//!
//! The monotonic clock stands still in a suspend, and in the pause of a virtual machine so does the system's
//! uptime. Only the wall clock shows the gap, as a jump forward. A wall clock that is set ahead looks the
//! same, so the users of this clock give up early then, which is safe.

use std::{
    sync::atomic::{AtomicI64, AtomicU64, Ordering::SeqCst},
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use throng_runtime::NodeClock;

use crate::time::Timestamp;

/// A smaller difference between the two clocks counts only when further differences add to it.
const JUMP_MICROS_MIN: u64 = 100_000;

pub(crate) struct ElapsedClock {
    node: NodeClock,
    origin: Instant,
    /// The wall clock minus the monotonic time, as of the last jump.
    offset_micros: AtomicI64,
    /// The sum of the forward jumps.
    jumped_micros: AtomicU64,
    /// Lets one thread count a jump.
    counting: Mutex<()>,
}

impl ElapsedClock {
    pub(crate) fn new(node: NodeClock) -> ElapsedClock {
        ElapsedClock {
            origin: node.instant(),
            offset_micros: AtomicI64::new(Timestamp::now(&node).0.cast_signed()),
            jumped_micros: AtomicU64::new(0),
            counting: Mutex::default(),
            node,
        }
    }

    /// The time since the clock was made, with all suspends. It never goes back.
    pub(crate) fn now(&self) -> Duration {
        let awake = self.awake();
        awake + self.suspended_until(awake)
    }

    /// The length of all suspends so far.
    pub(crate) fn suspended(&self) -> Duration {
        self.suspended_until(self.awake())
    }

    /// The monotonic time since the clock was made. No more than this has passed for other nodes.
    pub(crate) fn awake(&self) -> Duration {
        self.node.instant().saturating_duration_since(self.origin)
    }

    fn suspended_until(&self, awake: Duration) -> Duration {
        if self.jump_micros(awake).is_some() {
            self.count_jump();
        }
        Duration::from_micros(self.jumped_micros.load(SeqCst))
    }

    /// Reads both clocks again, because a thread that was preempted between them sees a jump too.
    fn count_jump(&self) {
        let _counting = self.counting.lock();
        let Some(jump) = self.jump_micros(self.awake()) else { return };
        // The sum is first: a thread that finds the new offset does not wait for the lock.
        self.jumped_micros.fetch_add(jump.max(0).cast_unsigned(), SeqCst);
        self.offset_micros.fetch_add(jump, SeqCst);
    }

    fn jump_micros(&self, awake: Duration) -> Option<i64> {
        let offset = Timestamp::now(&self.node).0.cast_signed() - awake.as_micros() as i64;
        let jump = offset - self.offset_micros.load(SeqCst);
        (jump.unsigned_abs() >= JUMP_MICROS_MIN).then_some(jump)
    }
}

#[cfg(test)]
mod tests {
    use throng_runtime::Node;
    use tokio::time::sleep;

    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    #[tokio::test(start_paused = true)]
    async fn u55_a_suspend_and_a_jump_forward_count_and_a_jump_back_does_not() {
        let node = Node::new("a").clock();
        let clock = ElapsedClock::new(node.clone());
        node.set_suspended(true);
        sleep(MINUTE).await;
        node.set_suspended(false);
        assert_eq!(clock.awake(), Duration::ZERO);
        assert_eq!(clock.now().as_secs_f64().round(), 60.0);
        node.set_skew(-3_600_000_000);
        sleep(MINUTE).await;
        assert_eq!(clock.now().as_secs_f64().round(), 120.0);
        node.set_skew(0);
        assert_eq!(clock.now().as_secs_f64().round(), 3_720.0);
    }
}
