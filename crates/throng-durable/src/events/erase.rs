//! The erasure of an aggregate that has not begun.

use std::{fmt, pin::Pin, sync::Arc, time::Duration};

use throng_codec::key;

use crate::{
    erasure::{EraseError, ProjectorWait, erase},
    process::Namespace,
};

/// The erasure of an aggregate, from [`Aggregates::erase`](super::Aggregates::erase). Await it to begin.
///
/// # Errors
///
/// Those of [`Durable::erase`](crate::Durable::erase), [`Timeout`](EraseError::Timeout) if projectors are
/// behind, and [`OutdatedHosts`](EraseError::OutdatedHosts) while a host runs release 0.1.2.
///
/// # Cancel safety
///
/// An erasure that has begun continues, also after a crash.
#[must_use = "an erasure does nothing until it is awaited"]
pub struct Erase {
    namespace: Arc<Namespace>,
    id: String,
    wait: ProjectorWait,
}

impl Erase {
    pub(super) fn new(namespace: Arc<Namespace>, id: &str) -> Erase {
        Erase { namespace, id: id.to_owned(), wait: ProjectorWait::default() }
    }

    /// Sets how long it waits for the projectors. Default: 10 s.
    pub fn timeout(mut self, timeout: Duration) -> Erase {
        self.wait.timeout = timeout;
        self
    }

    /// Removes the events without waiting. A projector that is behind misses them, and still gets the marker.
    pub fn force(mut self) -> Erase {
        self.wait.is_forced = true;
        self
    }
}

impl IntoFuture for Erase {
    type Output = Result<(), EraseError>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send>>;

    fn into_future(self) -> Self::IntoFuture {
        erase(self.namespace, key::encode(&self.id), self.wait)
    }
}

impl fmt::Debug for Erase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Erase")
            .field("kind", &self.namespace.name)
            .field("id", &self.id)
            .finish_non_exhaustive()
    }
}
