//! The hints of jobs, and the polls that make up for lost hints.

use std::time::Duration;

use throng_durable::{
    __private::{are_leases_idle, retry_pause},
    Hints, Store,
};
use throng_runtime::Backoff;
use tokio::time::{Instant, sleep, timeout};

use crate::format::WorkerId;

pub(crate) const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a conflict.
pub(crate) const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// After this time without a failure, the pauses between retries start again at their minimum.
const STABLE_TIME: Duration = Duration::from_secs(5);
const SKIP_MAX: Duration = Duration::from_secs(365 * 86_400);

/// What has changed in the store.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Hint {
    /// The inbox of this queue.
    Inbox(String),
    /// The assignments of a worker in this queue.
    Assigned(String, WorkerId),
    /// Jobs of this queue have finished.
    Finished(String),
    Workers,
}

/// Tells a reader when to read again.
pub(crate) struct Wakeups {
    store: Store,
    hints: Hints,
    backoff: Backoff,
    polls_since_hint: u32,
    idle_pause: Duration,
}

/// The growing pauses of one loop between its attempts on a failing store.
#[derive(Default)]
pub(crate) struct Retries {
    count: u32,
    retried_at: Option<Instant>,
}

impl Hint {
    pub(crate) fn send(&self, store: &Store) {
        match self {
            Hint::Inbox(_) | Hint::Assigned(..) => store.hint_one(&self.name()),
            Hint::Finished(_) | Hint::Workers => store.hint(&self.name()),
        }
    }

    /// The pause between two polls while all workers are idle, and receive each other's hints.
    fn idle_pause(&self) -> Duration {
        match self {
            // A program may end between its enqueue and its hint.
            Hint::Inbox(_) | Hint::Finished(_) => Duration::from_secs(5),
            Hint::Assigned(..) => Duration::from_secs(15),
            Hint::Workers => Duration::from_secs(30),
        }
    }

    pub(crate) fn name(&self) -> String {
        match self {
            Hint::Inbox(queue) => format!("throng-jobs.inbox.{queue}"),
            Hint::Assigned(queue, worker) => format!("throng-jobs.assigned.{worker:016x}.{queue}"),
            Hint::Finished(queue) => format!("throng-jobs.finished.{queue}"),
            Hint::Workers => "throng-jobs.workers".to_owned(),
        }
    }
}

impl Wakeups {
    pub(crate) fn new(store: &Store, hint: &Hint) -> Wakeups {
        Wakeups {
            store: store.clone(),
            hints: store.hints(&hint.name()),
            backoff: Backoff::new(POLL_INTERVAL, pause_max(store, POLL_INTERVAL)),
            polls_since_hint: 0,
            idle_pause: hint.idle_pause(),
        }
    }

    /// Waits for a hint, or for the next poll.
    pub(crate) async fn next(&mut self) {
        self.next_is_hint().await;
    }

    /// As [`next`](Wakeups::next), and returns whether there was a hint.
    pub(crate) async fn next_is_hint(&mut self) -> bool {
        let began = Instant::now();
        loop {
            let pause = self.backoff.delay(self.polls_since_hint + 1);
            let is_hint = timeout(pause, self.hints.next()).await.is_ok();
            self.polls_since_hint = if is_hint { 0 } else { self.polls_since_hint + 1 };
            if is_hint || began.elapsed() >= self.idle_pause || !are_leases_idle(&self.store) {
                return is_hint;
            }
        }
    }
}

impl Retries {
    pub(crate) async fn pause(&mut self, store: &Store) {
        if self.retried_at.is_some_and(|at| at.elapsed() >= STABLE_TIME) {
            self.count = 0;
        }
        sleep(retry_pause(store, self.count)).await;
        self.count = self.count.saturating_add(1);
        self.retried_at = Some(Instant::now());
    }
}

/// The longest pause between two polls. A test on a paused clock and a store of its own has no other nodes,
/// so its pauses keep doubling, and it passes a year in a few polls (H32).
pub(crate) fn pause_max(store: &Store, usual: Duration) -> Duration {
    if !store.is_shared() && store.node().clock().is_virtual() { SKIP_MAX } else { usual }
}
