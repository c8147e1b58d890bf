//! What the dispatchers, tickers and attempts of a worker share while it has one claim.

use throng_durable::{Store, StoreError};
use throng_runtime::__private::warn_limited;
use tokio::sync::watch;

use crate::{PlantedFault, format::WorkerId, members::Membership, wakeups::Retries};

pub(crate) struct Session {
    pub(crate) store: Store,
    pub(crate) id: WorkerId,
    pub(crate) membership: Membership,
    pub(crate) stage: watch::Sender<Stage>,
    pub(crate) suspends_after_each_step: bool,
    pub(crate) fault: Option<PlantedFault>,
}

/// How far a worker's shutdown has got. The stage only moves forward.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    Serving,
    /// It starts no attempt and no step.
    Stopping,
    /// The other workers can see that it stops.
    Declared,
    /// The `shutdown_timeout` is over.
    Killing,
    /// It has reported all attempts.
    Leaving,
}

impl Session {
    /// Repeats an operation of the store until it succeeds.
    pub(crate) async fn retry<T, F>(&self, mut operation: impl FnMut() -> F) -> T
    where
        F: Future<Output = Result<T, StoreError>>,
    {
        let mut retries = Retries::default();
        loop {
            match operation().await {
                Ok(value) => return value,
                Err(error) => pause_after(&self.store, &error, &mut retries).await,
            }
        }
    }

    pub(crate) fn is_stopping(&self) -> bool {
        *self.stage.borrow() > Stage::Serving
    }
}

pub(crate) async fn pause_after(store: &Store, error: &StoreError, retries: &mut Retries) {
    warn_limited(store.location(), "the job worker cannot use its store; retrying", error);
    retries.pause(store).await;
}
