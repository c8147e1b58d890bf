//! Repeats a commit that the store has not confirmed (H1).

use std::time::Duration;

use crate::wakeups::Retries;
use throng_durable::{Store, StoreError};
use tokio::time::{Instant, timeout_at};

/// How long an unconfirmed commit is repeated.
const CONFIRM_TIME: Duration = Duration::from_secs(5);

/// Paces the repeats of an unconfirmed commit. It holds the first such error with its time, and the backoff.
#[derive(Default)]
pub(super) struct Doubt(Option<(StoreError, Instant)>, Retries);

impl Doubt {
    /// Whether an earlier commit may have been applied.
    pub(super) fn exists(&self) -> bool {
        self.0.is_some()
    }

    /// Waits before the next attempt, or returns the error for the caller.
    pub(super) async fn pause(&mut self, store: &Store, error: StoreError) -> Result<(), StoreError> {
        if self.0.is_none() && !matches!(error, StoreError::Unconfirmed(_)) {
            return Err(error);
        }
        let (first, since) = self.0.get_or_insert((error, Instant::now()));
        let _ = timeout_at(*since + CONFIRM_TIME, self.1.pause(store)).await;
        if since.elapsed() < CONFIRM_TIME { Ok(()) } else { Err(first.clone()) }
    }
}
