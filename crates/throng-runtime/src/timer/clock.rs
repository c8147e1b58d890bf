//! The clock of a node, which follows the virtual time of a test.

use std::{
    sync::{
        Arc, LazyLock,
        atomic::{AtomicI64, Ordering::Relaxed},
    },
    time::{Duration, Instant, SystemTime},
};

use parking_lot::Mutex;
use tokio::runtime::Handle;

use crate::{node::Node, scheduler, util::node_local::node_local};

/// The time on a node, from [`Node::clock`]. Cloning gives another handle, which does not keep the node
/// alive.
///
/// In a program it is the time of the system. In a test that has paused tokio's clock, it stands still and
/// advances with that clock, on every thread. All nodes of a test have the same time, including those that
/// start later, unless a simulation sets a clock wrong.
///
/// ```
/// # use std::time::Duration;
/// # use throng_runtime::Node;
/// # #[tokio::main(flavor = "current_thread", start_paused = true)] async fn main() {
/// let clock = Node::new("shop").clock();
/// let day = Duration::from_secs(86_400);
/// let deadline = clock.system_time() + day;
/// tokio::time::sleep(day).await; // returns at once under a paused clock
/// assert_eq!(clock.system_time(), deadline);
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct NodeClock {
    /// The node's tokio runtime, if its clock can be paused.
    runtime: Option<Handle>,
    skew: Arc<Skew>,
    suspends: Arc<Mutex<Suspends>>,
}

/// How many microseconds the virtual wall clock of a node is ahead.
#[derive(Debug, Default)]
struct Skew(AtomicI64);

/// The times during which a simulation has stopped the monotonic clock of a node.
#[derive(Debug, Default)]
struct Suspends {
    ended: Duration,
    current_since: Option<Instant>,
}

/// One moment by both clocks of the system. It converts virtual instants to dates.
static ANCHOR: LazyLock<(Instant, SystemTime)> = LazyLock::new(|| (Instant::now(), SystemTime::now()));

impl Node {
    /// The clock of this node. Use it instead of `SystemTime::now` for deadlines that tests should be able to
    /// reach.
    pub fn clock(&self) -> NodeClock {
        let runtime = self.backend().pausable_runtime().cloned();
        NodeClock { runtime, skew: node_local(self), suspends: node_local(self) }
    }
}

impl NodeClock {
    /// The wall-clock time, for times that are stored or sent. It jumps when the system's clock is set.
    pub fn system_time(&self) -> SystemTime {
        let Some(now) = self.virtual_instant() else { return SystemTime::now() };
        let (instant, system_time) = *ANCHOR;
        let time =
            system_time + now.saturating_duration_since(instant) - instant.saturating_duration_since(now);
        let skew = self.skew.0.load(Relaxed);
        let distance = Duration::from_micros(skew.unsigned_abs());
        if skew < 0 { time - distance } else { time + distance }
    }

    /// Sets the virtual wall clock of the node this many microseconds ahead of the other nodes, for
    /// simulations.
    #[doc(hidden)]
    pub fn set_skew(&self, microseconds: i64) {
        self.skew.0.store(microseconds, Relaxed);
    }

    /// Stops the virtual monotonic clock of the node or lets it go on, for simulations.
    #[doc(hidden)]
    pub fn set_suspended(&self, is_suspended: bool) {
        let Some(now) = self.virtual_instant() else { return };
        let mut suspends = self.suspends.lock();
        if let Some(since) = suspends.current_since {
            suspends.ended += now - since;
        }
        suspends.current_since = is_suspended.then_some(now);
    }

    /// The monotonic time. It stands still while the machine is suspended.
    pub fn instant(&self) -> Instant {
        let Some(runtime) = &self.runtime else { return Instant::now() };
        let _entered = runtime.enter();
        let suspends = self.suspends.lock();
        suspends.current_since.unwrap_or_else(scheduler::now) - suspends.ended
    }

    /// Whether a test has paused this clock, now or earlier.
    pub fn is_virtual(&self) -> bool {
        self.virtual_instant().is_some()
    }

    fn virtual_instant(&self) -> Option<Instant> {
        let _entered = self.runtime.as_ref()?.enter();
        // tokio does not tell whether it was paused. If it never was, these three times are in order.
        let (before, real, after) = (scheduler::now(), Instant::now(), scheduler::now());
        (!(before..=after).contains(&real)).then_some(after)
    }
}
