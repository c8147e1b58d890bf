//! Old names of public items, which programs written against 0.1.0 use.

use std::time::Duration;

use crate::{
    Backoff, ChildSpec, GenServer, PendingReply, ProcessList, ProfileEntry,
    breaker::{Breaker, BreakerBuilder, Recovery, TripPolicy},
    retry::Retry,
};

/// Old name of [`ProcessList`].
#[deprecated(note = "renamed to `ProcessList`")]
pub type Listed = ProcessList;

/// Old name of [`ProfileEntry`].
#[deprecated(note = "renamed to `ProfileEntry`")]
pub type Work = ProfileEntry;

/// Old name of [`PendingReply`].
#[deprecated(note = "renamed to `PendingReply`")]
pub type Answer<R> = PendingReply<R>;

/// Old name of [`TripPolicy`].
#[deprecated(note = "renamed to `TripPolicy`")]
pub type Trip = TripPolicy;

/// Old name of [`Recovery`].
#[deprecated(note = "renamed to `Recovery`")]
pub type Heal = Recovery;

impl<S: GenServer> ChildSpec<S> {
    /// Old form of [`with_backoff`](ChildSpec::with_backoff).
    #[deprecated(note = "use `with_backoff(Backoff::new(min, max).jitter(jitter))`")]
    pub fn backoff(self, min: Duration, max: Duration, jitter: f64) -> Self {
        self.with_backoff(Backoff { min, max, jitter })
    }
}

impl BreakerBuilder {
    /// Old form of [`with_backoff`](BreakerBuilder::with_backoff).
    #[deprecated(note = "use `with_backoff(Backoff::new(min, max).jitter(jitter))`")]
    pub fn backoff(self, min: Duration, max: Duration, jitter: f64) -> Self {
        self.with_backoff(Backoff { min, max, jitter })
    }

    /// Old name of [`recovery`](BreakerBuilder::recovery).
    #[deprecated(note = "renamed to `recovery`")]
    pub fn heal(self, recovery: Recovery) -> Self {
        self.recovery(recovery)
    }
}

impl Breaker {
    /// Old name of [`record_failure`](Breaker::record_failure).
    #[deprecated(note = "renamed to `record_failure`")]
    pub fn melt(&self) {
        self.record_failure();
    }
}

impl Retry {
    /// Old form of [`with_backoff`](Retry::with_backoff), which keeps the jitter.
    #[deprecated(note = "use `with_backoff(Backoff::new(min, max).jitter(0.5))`")]
    pub fn backoff(self, min: Duration, max: Duration) -> Self {
        let jitter = self.backoff.jitter;
        self.with_backoff(Backoff::new(min, max).jitter(jitter))
    }
}
