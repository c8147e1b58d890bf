//! The table of this node's routes, in shards, and the tasks that await their answers.

use std::{
    collections::BTreeMap,
    hash::Hasher,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    },
};

use parking_lot::Mutex;
use siphasher::sip::SipHasher13;
use tokio::{sync::Notify, time::Instant};

use super::{
    announcer::SentAnnouncement,
    hosts::{HostFuture, LinkError},
    route::Route,
    wire::Answer,
};

pub(super) const SHARDS: usize = 32;

type Task = HostFuture<'static, Option<Event>>;

#[derive(Default)]
pub(super) struct Router {
    pub(super) shards: [Mutex<Shard>; SHARDS],
    pub(super) routes: AtomicUsize,
    pub(super) is_open: AtomicBool,
    /// The tasks that the router's process has not taken yet.
    pub(super) tasks: Mutex<Vec<Task>>,
    pub(super) has_tasks: Notify,
    /// Whether all routes have to advance, because owners have changed.
    pub(super) must_replan: AtomicBool,
    pub(super) wake_timer: Notify,
}

#[derive(Default)]
pub(super) struct Shard {
    pub(super) routes: BTreeMap<Arc<str>, Route>,
    /// No route has to advance earlier.
    pub(super) wake_at: Option<Instant>,
}

/// The result of a task.
pub(super) enum Event {
    Answered { key: Arc<str>, node: Arc<str>, attempt: (u64, u32), answer: Result<Answer, LinkError> },
    Announced { sent: SentAnnouncement, answer: Result<Answer, LinkError> },
}

impl Router {
    pub(super) fn open(&self) {
        self.is_open.store(true, Relaxed);
    }

    /// Runs a future in the router's process.
    pub(super) fn spawn(&self, task: impl Future<Output = Option<Event>> + Send + 'static) {
        let task = Box::pin(task);
        self.tasks.lock().push(task);
        self.has_tasks.notify_one();
    }

    pub(super) fn replan(&self) {
        self.must_replan.store(true, Relaxed);
        self.wake_timer.notify_one();
    }
}

impl Shard {
    /// The keys whose routes have to advance. The time of the shard becomes that of its other routes.
    pub(super) fn take_due(&mut self, are_all_due: bool, now: Instant) -> Vec<Arc<str>> {
        if !are_all_due && self.wake_at.is_none_or(|at| now < at) {
            return Vec::new();
        }
        let is_due = |route: &Route| are_all_due || route.wake_at().is_none_or(|at| at <= now);
        self.wake_at = self.routes.values().filter(|route| !is_due(route)).filter_map(Route::wake_at).min();
        self.routes.iter().filter(|(_, route)| is_due(route)).map(|(key, _)| key.clone()).collect()
    }
}

/// The stream of a key's messages, which also chooses its shard.
pub(super) fn stream_of(key: &str) -> u64 {
    let mut hasher = SipHasher13::new();
    hasher.write(key.as_bytes());
    hasher.finish()
}
