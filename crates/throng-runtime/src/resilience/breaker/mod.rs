//! Circuit breakers: calls to a failing service fail at once.
//!
//! ```
//! use std::{io, time::Duration};
//! # use throng_runtime::breaker::{Breaker, BreakerError, TripPolicy};
//!
//! # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! // Opens after three consecutive failures; after five seconds it admits one call as a probe.
//! let payments = Breaker::builder("payments", TripPolicy::Consecutive(3))
//!     .open_for(Duration::from_secs(5))
//!     .timeout(Duration::from_millis(800))
//!     .build()?;
//!
//! async fn pay() -> io::Result<()> {
//!     Err(io::ErrorKind::ConnectionRefused.into()) // it is down
//! }
//! for _ in 0..3 {
//!     assert!(matches!(payments.run(pay()).await, Err(BreakerError::Failed(_))));
//! }
//! let refused = payments.run(pay()).await; // `pay` does not run
//! assert!(matches!(refused, Err(BreakerError::Open(_))));
//! # Ok(()) }
//! ```
//!
//! A breaker is a value whose clones are the same breaker; pass one to all code that calls the service.
//! Asking a closed breaker costs one atomic read; the outcome of a call takes a lock only if it counts.

mod error;
mod hangs;
mod list;
mod state_machine;
mod trip_policy;

use std::{
    fmt,
    future::poll_fn,
    mem::discriminant,
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use self::state_machine::{AdmittedCall, BreakerRules, Circuit, Gate};
pub use self::{
    error::{BreakerError, InvalidBreaker, Refused},
    list::{all, named},
    state_machine::{BreakerState, Outcome, Recovery},
    trip_policy::TripPolicy,
};
#[allow(deprecated, reason = "programs written against 0.1.0 use these names")]
pub use crate::renamed::{Heal, Trip};
use crate::{
    observe::telemetry::events::{BREAKER_CALLED, BREAKER_CHANGED},
    resilience::{Backoff, Rng},
    scheduler,
    sync::Mutex,
    timer,
    util::log,
};

/// Default time that a breaker stays open.
const OPEN_FOR: Duration = Duration::from_secs(5);

/// A circuit breaker; see the [module](self).
#[derive(Clone)]
pub struct Breaker {
    shared: Arc<SharedBreaker>,
}

struct SharedBreaker {
    name: Arc<str>,
    /// Summary of the circuit after its last change.
    gate: AtomicU32,
    circuit: Mutex<Circuit>,
    refused: AtomicU64,
    /// The number of calls that were dropped unfinished since a call last finished, without a timeout.
    abandoned: AtomicU32,
    slow: Option<Duration>,
    timeout: Option<Duration>,
}

/// Settings of a breaker, made by [`Breaker::builder`].
#[derive(Clone, Debug)]
#[must_use = "a builder does nothing until `build` is called"]
pub struct BreakerBuilder {
    name: Arc<str>,
    rules: BreakerRules,
    slow: Option<Duration>,
    timeout: Option<Duration>,
}

impl BreakerBuilder {
    /// Sets how long the breaker stays open. Default: 5 s.
    pub fn open_for(mut self, wait: Duration) -> Self {
        self.rules.open_for = Backoff { min: wait, max: wait, jitter: 0.0 };
        self
    }

    /// Sets how long the breaker stays open: the backoff's minimum at first, and twice as long after each
    /// failed probe, up to its maximum.
    ///
    /// Give it some [jitter](Backoff::jitter), so that many programs do not retry at the same moment.
    pub fn with_backoff(mut self, backoff: Backoff) -> Self {
        self.rules.open_for = backoff;
        self
    }

    /// Sets how the breaker closes again. Default: after one successful probe.
    pub fn recovery(mut self, recovery: Recovery) -> Self {
        self.rules.recovery = recovery;
        self
    }

    /// Counts successful calls that take longer than this as failures.
    pub fn slow_after(mut self, time: Duration) -> Self {
        self.slow = Some(time);
        self
    }

    /// Sets the timeout of [`Breaker::run`], which counts as a failure. Without one, calls that hang are not
    /// counted, and only cause a warning.
    pub fn timeout(mut self, time: Duration) -> Self {
        self.timeout = Some(time);
        self
    }

    /// Refuses a share of the calls even while closed, to test how callers cope with failures.
    pub fn inject_faults(mut self, ratio: f64) -> Self {
        self.rules.injected = ratio;
        self
    }

    /// Makes the breaker, initially closed.
    ///
    /// # Errors
    ///
    /// The settings are invalid, such as a window of zero or a ratio above 1.
    pub fn build(self) -> Result<Breaker, InvalidBreaker> {
        let Self { name, rules, slow, timeout } = self;
        let checked = rules.check().map_err(|why| InvalidBreaker { name: name.clone(), why });
        checked?;
        let circuit = Circuit::new(rules, Rng::new());
        let gate = AtomicU32::new(circuit.gate().word());
        let circuit = Mutex::new(circuit);
        let shared = Arc::new(SharedBreaker {
            name,
            gate,
            circuit,
            refused: AtomicU64::new(0),
            abandoned: AtomicU32::new(0),
            slow,
            timeout,
        });
        list::BREAKERS.register(&shared);
        Ok(Breaker { shared })
    }
}

impl Breaker {
    /// Starts building a breaker. The name appears in errors and logs.
    pub fn builder(name: impl Into<Arc<str>>, trip: TripPolicy) -> BreakerBuilder {
        let open_for = Backoff { min: OPEN_FOR, max: OPEN_FOR, jitter: 0.0 };
        let recovery = Recovery::HalfOpen { permits: 1, successes: 1 };
        let rules = BreakerRules { trip, recovery, open_for, injected: 0.0 };
        BreakerBuilder { name: name.into(), rules, slow: None, timeout: None }
    }

    /// The breaker's name.
    pub fn name(&self) -> &str {
        &self.shared.name
    }

    /// Runs the work unless the breaker is open. Errors, panics and [timeouts](BreakerBuilder::timeout) count
    /// as failures.
    ///
    /// # Errors
    ///
    /// [`BreakerError`]: the breaker's refusal, its timeout, or the error of the work itself.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future drops the work, and is not counted.
    pub async fn run<T, E>(&self, work: impl Future<Output = Result<T, E>>) -> Result<T, BreakerError<E>> {
        let judge = |result: &Result<T, E>| if result.is_ok() { Outcome::Success } else { Outcome::Failure };
        self.run_judged(judge, work).await
    }

    /// As [`run`](Breaker::run), with a function that decides which results count as failures.
    ///
    /// ```
    /// # use throng_runtime::breaker::{Breaker, BreakerState, Outcome, TripPolicy};
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let breaker = Breaker::builder("shop", TripPolicy::Consecutive(1)).build()?;
    /// # async fn status() -> Result<(), u16> { Err(404) }
    /// let judge = |answer: &Result<(), u16>| match answer {
    ///     Ok(()) => Outcome::Success,
    ///     Err(400..500) => Outcome::Ignored, // our own mistake
    ///     Err(_) => Outcome::Failure,
    /// };
    /// assert!(breaker.run_judged(judge, status()).await.is_err());
    /// assert_eq!(breaker.state(), BreakerState::Closed);
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    ///
    /// As [`run`](Breaker::run).
    ///
    /// # Cancel safety
    ///
    /// As [`run`](Breaker::run).
    pub async fn run_judged<T, E>(
        &self,
        judge: impl FnOnce(&Result<T, E>) -> Outcome,
        work: impl Future<Output = Result<T, E>>,
    ) -> Result<T, BreakerError<E>> {
        let permit = self.ask().map_err(BreakerError::Open)?;
        let mut work = pin!(work);
        let work = poll_fn(|cx| permit.during(|| work.as_mut().poll(cx)));
        let result = match self.shared.timeout {
            None => self.shared.watch_for_hangs(work).await,
            Some(limit) => match timer::timeout(limit, work).await {
                Some(result) => result,
                None => {
                    permit.settle(Outcome::Failure);
                    return Err(BreakerError::Timeout(limit));
                }
            },
        };
        permit.settle(judge(&result));
        result.map_err(BreakerError::Failed)
    }

    /// Asks for a permit for one call that [`run`](Breaker::run) cannot make. Report its outcome with
    /// [`Permit::settle`].
    ///
    /// # Errors
    ///
    /// The breaker is open or disabled, or is half-open and has its maximum number of probes.
    #[inline]
    pub fn ask(&self) -> Result<Permit<'_>, Refused> {
        let shared = &*self.shared;
        let call = match shared.gate().admit() {
            Some(call) => call,
            None => shared.change(Circuit::admit).map_err(|retry_after| shared.refuse(retry_after))?,
        };
        let began = shared.slow.map(|_| scheduler::now());
        Ok(Permit { shared, call, began, is_settled: false, is_running: AtomicBool::new(true) })
    }

    /// Counts a failure that was detected otherwise, for example by a health check.
    pub fn record_failure(&self) {
        self.shared.change(Circuit::fail);
    }

    /// Current state.
    pub fn state(&self) -> BreakerState {
        self.shared.circuit.lock().state(scheduler::now())
    }

    /// Number of calls refused so far.
    pub fn refused(&self) -> u64 {
        self.shared.refused.load(Ordering::Relaxed)
    }

    /// Closes the breaker and resets its counters. A [disabled](Breaker::disable) breaker stays disabled.
    pub fn reset(&self) {
        self.shared.change(|circuit, _| circuit.close());
    }

    /// Refuses all calls until the breaker is [enabled](Breaker::enable).
    pub fn disable(&self) {
        self.shared.change(|circuit, _| circuit.disable());
    }

    /// Reverts [`disable`](Breaker::disable): the breaker is closed and its counters are reset. Does nothing
    /// if it is not disabled.
    pub fn enable(&self) {
        self.shared.change(|circuit, _| circuit.enable());
    }
}

impl fmt::Debug for Breaker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Breaker")
            .field("name", &self.name())
            .field("state", &self.state())
            .finish_non_exhaustive()
    }
}

impl SharedBreaker {
    #[inline]
    fn gate(&self) -> Gate {
        Gate::from_word(self.gate.load(Ordering::Acquire))
    }

    fn change<R>(&self, change: impl FnOnce(&mut Circuit, Instant) -> R) -> R {
        let now = scheduler::now();
        let mut circuit = self.circuit.lock();
        let before = circuit.reported_state();
        let result = change(&mut circuit, now);
        self.gate.store(circuit.gate().word(), Ordering::Release);
        let after = circuit.reported_state();
        drop(circuit);
        self.report(before, after);
        result
    }

    fn report(&self, before: BreakerState, after: BreakerState) {
        let name = &*self.name;
        if discriminant(&before) == discriminant(&after) {
            return;
        }
        match after {
            BreakerState::Open(wait) => {
                log::warn!(target: "throng_runtime::breaker",
                    breaker = name,
                    ?wait,
                    "circuit breaker opened; rejecting calls"
                )
            }
            BreakerState::Closed => {
                log::info!(target: "throng_runtime::breaker",
                    breaker = name,
                    "circuit breaker closed; allowing calls"
                )
            }
            BreakerState::Disabled => {
                log::warn!(target: "throng_runtime::breaker",
                    breaker = name,
                    "circuit breaker disabled; rejecting all calls until it is enabled"
                )
            }
            BreakerState::HalfOpen => return,
        }
        BREAKER_CHANGED.emit([], [&name, &after]);
    }

    fn refuse(&self, retry_after: Option<Duration>) -> Refused {
        self.refused.fetch_add(1, Ordering::Relaxed);
        BREAKER_CALLED.emit([], [&self.name, &"refused"]);
        Refused { name: self.name.clone(), retry_after }
    }
}

/// Permit for one call. Dropping it does not count; dropping it in a panic counts as a failure.
#[must_use = "dropping a permit records no outcome: call `settle`"]
pub struct Permit<'a> {
    shared: &'a SharedBreaker,
    call: AdmittedCall,
    began: Option<Instant>,
    is_settled: bool,
    /// Whether the call is running, so that a panic belongs to it.
    is_running: AtomicBool,
}

impl Permit<'_> {
    /// Runs a part of the call. Only panics within it count as failures.
    fn during<R>(&self, work: impl FnOnce() -> R) -> R {
        self.is_running.store(true, Ordering::Relaxed);
        let result = work();
        self.is_running.store(false, Ordering::Relaxed);
        result
    }

    /// Reports the outcome of the call.
    pub fn settle(mut self, outcome: Outcome) {
        self.note(outcome);
    }

    #[inline]
    fn note(&mut self, outcome: Outcome) {
        self.is_settled = true;
        let (shared, call) = (self.shared, self.call);
        let is_slow =
            || shared.slow.zip(self.began).is_some_and(|(slow, began)| scheduler::now() - began > slow);
        let outcome = if outcome == Outcome::Success && is_slow() { Outcome::Failure } else { outcome };
        BREAKER_CALLED.emit([], [&shared.name, &outcome]);
        if shared.gate().counts(call, outcome) {
            shared.change(|circuit, now| circuit.settle(call, outcome, now));
        }
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        if !self.is_settled {
            let has_panicked = thread::panicking() && *self.is_running.get_mut();
            self.note(if has_panicked { Outcome::Failure } else { Outcome::Ignored });
        }
    }
}

impl fmt::Debug for Permit<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Permit").field("breaker", &self.shared.name).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
