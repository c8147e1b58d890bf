//! The observers of an endpoint.

use std::{
    fmt,
    panic::AssertUnwindSafe,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use super::{
    Event, Filter, Redact,
    event::{Parameters, Source},
    log::TARGET,
};
use crate::{Params, protocol::Payload};

/// The function of an observer. Runs in the process that caused the event.
pub(crate) type Observe = Box<dyn Fn(&Event<'_>) + Send + Sync>;

/// The observers of an endpoint. `None` if there are none, so that nothing is measured.
#[derive(Clone, Default)]
pub(crate) struct Observers(Option<Arc<Observing>>);

struct Observing {
    observers: Vec<Observer>,
    filter: Filter,
}

struct Observer {
    observe: Observe,
    /// Whether it has panicked, which is logged once.
    has_failed: AtomicBool,
}

impl Observers {
    pub(crate) fn new(observers: Vec<Observe>, filter: Filter) -> Observers {
        let is_watched = !observers.is_empty();
        let observer = |observe| Observer { observe, has_failed: AtomicBool::new(false) };
        let observers = observers.into_iter().map(observer).collect();
        Observers(is_watched.then(|| Arc::new(Observing { observers, filter })))
    }

    /// Whether there are observers. Measurements are only made for them.
    pub(crate) fn is_enabled(&self) -> bool {
        self.0.is_some()
    }

    /// Calls all observers. A panic affects neither the caller nor other observers, and the observer gets the
    /// next event again.
    pub(crate) fn emit<'a>(&'a self, event: impl FnOnce(&'a Filter) -> Event<'a>) {
        let Some(observing) = &self.0 else { return };
        let event = event(&observing.filter);
        for observer in &observing.observers {
            let outcome = std::panic::catch_unwind(AssertUnwindSafe(|| (observer.observe)(&event)));
            if outcome.is_err() && !observer.has_failed.swap(true, Ordering::Relaxed) {
                tracing::error!(
                    target: TARGET,
                    event = event.name(),
                    "endpoint observer panicked; it still receives events, but further panics are not \
                     logged"
                );
            }
        }
    }
}

impl Filter {
    pub(crate) fn query<'a>(&'a self, params: &'a Params) -> Parameters<'a> {
        Parameters { of: Source::Query(params), filter: self }
    }

    pub(crate) fn join<'a>(&'a self, payload: &'a Payload, redact: Redact) -> Parameters<'a> {
        Parameters { of: Source::Join(payload, redact), filter: self }
    }
}

impl fmt::Debug for Observers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = self.0.as_ref().map_or(0, |observing| observing.observers.len());
        f.debug_tuple("Observers").field(&count).finish()
    }
}
