//! Waits that fail a test instead of hanging.

use std::{
    panic::Location,
    thread,
    time::{Duration, Instant},
};

use tokio::time::{sleep, timeout};

/// The timeout of every wait. Only a test that hangs reaches it, also on a busy machine.
pub const HANG: Duration = Duration::from_secs(120);

const POLL_PERIOD: Duration = Duration::from_millis(2);

/// Awaits a future, and panics after [`HANG`].
#[track_caller]
pub fn soon<F: Future>(what: &str, future: F) -> impl Future<Output = F::Output> {
    let place = Location::caller();
    async move { timeout(HANG, future).await.unwrap_or_else(|_| panic!("timed out at {place}: {what}")) }
}

/// Polls a condition until it holds, for states that no event announces.
#[track_caller]
pub fn until(what: &str, mut condition: impl AsyncFnMut() -> bool) -> impl Future<Output = ()> {
    soon(what, async move {
        while !condition().await {
            sleep(POLL_PERIOD).await;
        }
    })
}

/// [`until`] for a condition that does not await.
#[track_caller]
pub fn eventually(what: &str, mut condition: impl FnMut() -> bool) -> impl Future<Output = ()> {
    until(what, async move || condition())
}

/// [`eventually`] for a test without a runtime.
#[track_caller]
pub fn eventually_blocking(what: &str, mut condition: impl FnMut() -> bool) {
    let began = Instant::now();
    while !condition() {
        assert!(began.elapsed() < HANG, "timed out: {what}");
        thread::sleep(10 * POLL_PERIOD);
    }
}
