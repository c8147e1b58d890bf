//! The times that a `Durable` uses, where suspends and wrong wall clocks matter (U55, U56).

use std::{sync::atomic::Ordering::SeqCst, time::Duration};

use tokio::time::Instant;

use super::{namespace::Namespace, session::COMMIT_DELAY_MAX};
use crate::time::Timestamp;

impl Namespace {
    /// The wall clock. If this node's clock disagrees with the majority of the hosts, it is their time.
    pub(crate) fn now(&self) -> Timestamp {
        let own = self.own_time();
        self.correction_of(own).unwrap_or(own)
    }

    /// This node's wall clock, right or wrong.
    pub(crate) fn own_time(&self) -> Timestamp {
        Timestamp::now(&self.clock)
    }

    /// The time from which stored replies expire. Right after a suspend, this node's clock is right although
    /// it disagrees with what was last heard of the others.
    pub(crate) fn latest_time(&self) -> Timestamp {
        let own = self.own_time();
        self.correction_of(own).map_or(own, |corrected| corrected.max(own))
    }

    /// A time that every host has reached, so that a posted message is due at once.
    pub(crate) fn earliest_time(&self) -> Timestamp {
        let slowest = self.hosts.get().and_then(|hosts| hosts.slowest_clock(self.instant()));
        let now = self.now();
        slowest.map_or(now, |slowest| slowest.min(now))
    }

    /// The monotonic time, for timeouts.
    pub(crate) fn instant(&self) -> Instant {
        Instant::from_std(self.clock.instant())
    }

    /// At least the time that has passed for any node, since some moment.
    pub(crate) fn elapsed(&self) -> Duration {
        let of_others = self.hosts.get().map(|hosts| hosts.clock_jumps());
        let missed = Duration::from_millis(self.missed_millis.load(SeqCst));
        self.store.clock().now() + of_others.unwrap_or_default() + missed
    }

    /// Counts the time by which a loaded record is ahead as elapsed. A virtual machine whose clocks have both
    /// stood still may reach the store before it hears another host.
    pub(super) fn note_stored_time(&self, stored: Timestamp) {
        let ahead = stored.since(self.now());
        if ahead > COMMIT_DELAY_MAX {
            self.missed_millis.fetch_add(ahead.as_millis() as u64, SeqCst);
        }
    }

    /// The [elapsed](Self::elapsed) time until which the record remembers any attempt of a call that begins
    /// now.
    pub(crate) fn safe_until(&self, timeout: Duration) -> Duration {
        self.elapsed() + timeout + COMMIT_DELAY_MAX
    }

    /// The time of the majority of the hosts, if this node's clock disagrees with it.
    pub(crate) fn clock_correction(&self) -> Option<Timestamp> {
        self.correction_of(self.own_time())
    }

    /// Describes a wrong clock for operators.
    pub(crate) fn clock_problem(&self) -> Option<String> {
        let own = self.own_time();
        let majority = self.correction_of(own)?;
        let direction = if own > majority { "ahead of" } else { "behind" };
        Some(format!(
            "this node's clock is {} s {direction} the clocks of the majority; synchronize it, unless the \
             machine has just woken from a suspend",
            own.distance(majority).as_secs()
        ))
    }

    fn correction_of(&self, own: Timestamp) -> Option<Timestamp> {
        self.hosts.get()?.clock_correction(own, self.instant())
    }
}

/// The longest time between two scans. They find what other programs have written, and notice jumps of the
/// clock.
///
/// A test's virtual clock does not jump, and a test may pass months, unless it runs a cluster.
pub(crate) fn scan_interval(namespace: &Namespace) -> Duration {
    let is_alone = !namespace.is_distributed();
    Duration::from_secs(if is_alone && namespace.clock.is_virtual() { 60 } else { 1 })
}
