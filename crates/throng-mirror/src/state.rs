//! What the follower of a mirror tells its queries, and what they ask of it (U86).

use std::{
    fmt::Display,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicU64, Ordering::SeqCst},
    },
    time::Duration,
};

use futures_util::future::BoxFuture;
use throng_durable::queries::QueryError;
use throng_runtime::__private::ordered_watch;
use tokio::{
    sync::Notify,
    time::{Instant, timeout},
};

use crate::{
    definition::Definition,
    file::{Place, Summary},
    versions::Versions,
};

/// Queries wait this long by default, and watches and the status report a greater lag.
pub(crate) const LAG_MAX: Duration = Duration::from_secs(5);

/// `catch_up` gives up if the mirror is failing after each such time.
const FAILURE_TIMEOUT: Duration = Duration::from_secs(30);

type CatchUp = dyn Fn() -> BoxFuture<'static, Result<(), String>> + Send + Sync;

pub(crate) struct Shared {
    pub(crate) definition: Arc<Definition>,
    pub(crate) state: ordered_watch::Sender<State>,
    /// The number of requests to catch up.
    pub(crate) requests: AtomicU64,
    /// For each source, the last request that needs its changes.
    wanted: Vec<AtomicU64>,
    pub(crate) wants_comparison: AtomicBool,
    pub(crate) has_watches: AtomicBool,
    /// A query sets it, and the follower replaces the file.
    pub(crate) is_damaged: AtomicBool,
    pub(crate) wake: Notify,
    /// On the node of a command, it waits for the mirrors of the servers.
    pub(crate) servers: OnceLock<Box<CatchUp>>,
}

#[derive(Default)]
pub(crate) struct State {
    /// It is set while the mirror is supervised.
    pub(crate) started_at: Option<Instant>,
    /// The open file. Its replacement has another `Arc`.
    pub(crate) place: Option<Arc<Place>>,
    pub(crate) summary: Arc<Summary>,
    pub(crate) versions: Versions,
    /// It is missing once the mirror has caught up after its start. Until then, it is when the follower last
    /// ended a step.
    pub(crate) start_progress_at: Option<Instant>,
    /// Whether the first comparison of the file has ended.
    pub(crate) is_built: bool,
    /// Whether no comparison runs for which queries wait.
    pub(crate) is_complete: bool,
    /// The rows of each source have all calls that were answered before this request.
    pub(crate) answered: Vec<u64>,
    /// The rows have all calls that were answered before this time.
    pub(crate) fresh_at: Option<Instant>,
    pub(crate) waiting_keys: usize,
    /// The values that the running comparison has read.
    pub(crate) compared: Option<u64>,
    /// Why the follower's last step has failed.
    pub(crate) failure: Option<String>,
}

impl Shared {
    pub(crate) fn new(definition: Definition) -> Shared {
        let sources = definition.sources.len();
        Shared {
            definition: Arc::new(definition),
            state: ordered_watch::Sender::new(State { answered: vec![0; sources], ..State::default() }),
            requests: AtomicU64::new(0),
            wanted: (0..sources).map(|_| AtomicU64::new(0)).collect(),
            wants_comparison: AtomicBool::new(false),
            has_watches: AtomicBool::new(false),
            is_damaged: AtomicBool::new(false),
            wake: Notify::new(),
            servers: OnceLock::new(),
        }
    }

    /// Asks the follower to catch up, and returns the number of the request.
    pub(crate) fn request(&self) -> u64 {
        self.request_sources(0..self.wanted.len())
    }

    /// As [`request`](Self::request), for the changes of some sources.
    pub(crate) fn request_sources(&self, sources: impl Iterator<Item = usize>) -> u64 {
        let request = self.requests.fetch_add(1, SeqCst) + 1;
        for source in sources {
            self.wanted[source].fetch_max(request, SeqCst);
        }
        self.wake.notify_one();
        request
    }

    /// Whether a request waits for one of the chosen sources.
    pub(crate) fn awaits_source(&self, is_chosen: impl Fn(usize) -> bool) -> bool {
        let state = self.state.borrow();
        let is_awaited = |source: &usize| self.wanted[*source].load(SeqCst) > state.answered[*source];
        (0..self.wanted.len()).filter(is_awaited).any(is_chosen)
    }

    pub(crate) async fn until_requested(&self) {
        while self.requests.load(SeqCst) == 0 {
            self.wake.notified().await;
        }
    }

    /// Waits until the rows have all calls that were answered so far.
    pub(crate) async fn catch_up(&self) -> Result<(), QueryError> {
        let request = self.request();
        let has_answered = |state: &State| state.has_answered(request).then_some(());
        while timeout(FAILURE_TIMEOUT, self.state.until(has_answered)).await.is_err() {
            if self.state.borrow().is_stuck() {
                return Err(self.obstacle());
            }
        }
        Ok(())
    }

    /// Whether the mirror has not caught up since its start, and is on its way.
    pub(crate) fn is_starting(&self) -> bool {
        let has_outage = self.definition.store.outage().is_some();
        let state = self.state.borrow();
        // The file is not open while it gets a new index.
        let has_progress = |time: Instant| state.place.is_none() || time.elapsed() < FAILURE_TIMEOUT;
        !has_outage && !state.is_stuck() && state.start_progress_at.is_some_and(has_progress)
    }

    pub(crate) fn unavailable(&self, cause: impl Display) -> QueryError {
        QueryError::MirrorUnavailable {
            mirror: self.definition.name.clone(),
            cause: cause.to_string().into(),
        }
    }

    /// Says why the mirror is not fresh.
    pub(crate) fn obstacle(&self) -> QueryError {
        let store = &self.definition.store;
        let outage = store.outage().or_else(|| Some(store.sharding().ok()?.outages().pop()?.1));
        let state = self.state.borrow();
        let compared = state.compared.unwrap_or(0);
        self.unavailable(match state.failure.clone().or(outage.map(|error| error.to_string())) {
            _ if state.started_at.is_none() => "it is not running; add it to a supervision tree".to_owned(),
            Some(failure) => failure,
            None if !state.is_built => {
                format!("it is being built, and has {compared} states and items so far")
            }
            None if !state.is_complete => {
                format!("it is being compared with the store, and has checked {compared} states and items")
            }
            None if state.waiting_keys == 0 => {
                format!("its last step began {:.0?} ago; the store or this machine is slow", state.lag())
            }
            None => format!(
                "it is {:.0?} and {} keys behind the store; let bulk work call `catch_up`, or use \
                 `allow_stale`",
                state.lag(),
                state.waiting_keys
            ),
        })
    }
}

impl State {
    pub(crate) fn lag(&self) -> Duration {
        self.fresh_at.or(self.started_at).map_or(Duration::MAX, |time| time.elapsed())
    }

    pub(crate) fn is_stuck(&self) -> bool {
        self.started_at.is_none() || self.failure.is_some()
    }

    pub(crate) fn has_answered(&self, request: u64) -> bool {
        self.is_complete && self.answered.iter().all(|answered| *answered >= request)
    }

    pub(crate) fn close_file(&mut self) {
        self.place = None;
        self.is_built = false;
        self.is_complete = false;
    }
}
