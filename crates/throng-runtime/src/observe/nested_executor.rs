//! Lets `throng stack` see into a future that a process polls with a waker of its own, as a workflow is.

use std::{
    future::poll_fn,
    task::{Context, Poll, Waker},
};

#[cfg(feature = "stacks")]
use super::stacks::probe;

/// Resolves when a tool asks where the process waits. The executor then polls its future by [`poll_nested`].
///
/// # Cancel safety
///
/// It has no state.
pub async fn until_probed() {
    poll_fn(|cx| if is_probed(cx.waker()) { Poll::Ready(()) } else { Poll::Pending }).await;
}

/// Calls `poll` with a context whose waker's clones are those of `waker`.
pub fn poll_nested<R>(waker: &Waker, poll: impl FnOnce(&mut Context<'_>) -> R) -> R {
    #[cfg(feature = "stacks")]
    return probe::poll_nested(waker, poll);
    #[cfg(not(feature = "stacks"))]
    poll(&mut Context::from_waker(waker))
}

#[cfg(feature = "stacks")]
fn is_probed(waker: &Waker) -> bool {
    probe::take_wake_up(waker)
}

#[cfg(not(feature = "stacks"))]
fn is_probed(_: &Waker) -> bool {
    false
}
