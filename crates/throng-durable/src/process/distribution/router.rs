//! The router: has the routes of this node, and gives them their answers and the time.
//!
//! A caller sends its first attempt itself, under the lock of one shard. One process awaits all answers.
//!
//! The routes are on the caller's node, because that node can still retry when the owner is lost. The keys
//! that this node owns have routes too. The router spawns no process for a call.

use std::{
    collections::BTreeMap,
    hash::Hasher,
    mem,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use futures_util::{StreamExt, stream::FuturesUnordered};
use parking_lot::Mutex;
use siphasher::sip::SipHasher13;
use throng_runtime::__private::current_process;
use tokio::{
    sync::Notify,
    task::yield_now,
    time::{Instant, sleep, timeout},
};

use super::{
    Host, HostFuture, LinkError, Outgoing,
    carrier::Carrier,
    outgoing::Obstacle,
    route::{Route, earliest},
    view::Path,
    wire::Answer,
};
use crate::process::queue::Refusal;

const SHARDS: usize = 32;
/// The longest sleep of the timer. Only a route with an earlier time has to wake it.
const TICK: Duration = Duration::from_millis(250);
/// The router yields after this many answers.
const ANSWERS_PER_TURN: usize = 128;
const FLUSH_POLL_INTERVAL: Duration = Duration::from_millis(5);

type Task = HostFuture<'static, Option<Event>>;

#[derive(Default)]
pub(super) struct Router {
    shards: [Mutex<Shard>; SHARDS],
    routes: AtomicUsize,
    is_open: AtomicBool,
    /// The tasks that the router's process has not taken yet.
    tasks: Mutex<Vec<Task>>,
    has_tasks: Notify,
    /// Whether all routes have to advance, because owners have changed.
    must_replan: AtomicBool,
    wake_timer: Notify,
}

#[derive(Default)]
struct Shard {
    routes: BTreeMap<Arc<str>, Route>,
    /// No route has to advance earlier.
    wake_at: Option<Instant>,
}

/// The result of a task.
pub(super) enum Event {
    Answered { key: Arc<str>, node: Arc<str>, attempt: (u64, u32), answer: Result<Answer, LinkError> },
    Announced { node: Arc<str>, path: Path, sent_at: Instant, answer: Result<Answer, LinkError> },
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

impl Host<'_> {
    /// Sends a message to the owner of a key, now or as soon as it can.
    pub(in crate::process) fn submit(
        self,
        key: &Arc<str>,
        message: Outgoing,
    ) -> Result<(), (Refusal, Box<Outgoing>)> {
        if message.caller.is_some() && self.is_own_key(key) {
            return Err((Refusal::CallingSelf, Box::new(message)));
        }
        let router = &self.state.router;
        let options = self.namespace.options();
        self.with_route(key, |route, carrier| {
            // The count includes this route.
            let has_room = router.routes.load(Relaxed) <= options.processes_max || route.wake_at().is_some();
            if !router.is_open.load(Relaxed) {
                return Err((Refusal::NotRunning, Box::new(message)));
            }
            if !has_room || !route.has_room(&message, &options) {
                return Err((Refusal::Overloaded, Box::new(message)));
            }
            route.push(message, carrier);
            Ok(())
        })
    }

    pub(super) async fn keep_routing(self) {
        tokio::join!(self.take_answers(), self.keep_time());
    }

    /// Waits until this node has no message that its end would lose.
    pub(in crate::process) async fn flush(self) {
        while self.state.router.shards.iter().any(|shard| shard.lock().routes.values().any(Route::is_needed))
        {
            sleep(FLUSH_POLL_INTERVAL).await;
        }
    }

    pub(super) fn close_routes(self) {
        let router = &self.state.router;
        router.is_open.store(false, Relaxed);
        let obstacle = Obstacle::NoHost(format!("the Durable {:?} has stopped", self.namespace.name).into());
        for shard in &router.shards {
            let Shard { routes, .. } = mem::take(&mut *shard.lock());
            router.routes.fetch_sub(routes.len(), Relaxed);
            for (key, mut route) in routes {
                let mut carrier = Carrier::new(self, key);
                route.fail(&mut carrier, |message| message.error_for(Some(&obstacle)));
                carrier.report();
            }
        }
        let tasks = mem::take(&mut *router.tasks.lock());
        drop(tasks);
    }

    fn is_own_key(self, key: &str) -> bool {
        current_process().is_some_and(|caller| {
            self.namespace.directory.find(key).is_some_and(|queue| queue.process() == Some(caller))
        })
    }

    /// Changes the route of a key, lets it advance, and then answers its callers.
    fn with_route<T>(self, key: &Arc<str>, change: impl FnOnce(&mut Route, &mut Carrier<'_>) -> T) -> T {
        let router = &self.state.router;
        let now = self.now();
        let mut carrier = Carrier::new(self, key.clone());
        let mut shard = router.shards[carrier.stream as usize % SHARDS].lock();
        let route = shard.routes.entry(key.clone()).or_insert_with(|| {
            router.routes.fetch_add(1, Relaxed);
            Route::default()
        });
        let changed = change(route, &mut carrier);
        route.advance(&mut carrier, now);
        let wake_at = route.wake_at();
        if route.is_finished(now) {
            shard.routes.remove(key);
            router.routes.fetch_sub(1, Relaxed);
        } else if earliest([shard.wake_at, wake_at]) != shard.wake_at {
            shard.wake_at = wake_at;
            if wake_at < Some(now + TICK) {
                router.wake_timer.notify_one();
            }
        }
        drop(shard);
        carrier.report();
        changed
    }

    async fn take_answers(self) {
        let router = &self.state.router;
        let mut tasks = FuturesUnordered::new();
        loop {
            for _ in 0..ANSWERS_PER_TURN {
                tokio::select! {
                    biased;
                    () = router.has_tasks.notified() => tasks.extend(mem::take(&mut *router.tasks.lock())),
                    Some(event) = tasks.next() => if let Some(event) = event { self.take_event(event); },
                }
            }
            yield_now().await;
        }
    }

    fn take_event(self, event: Event) {
        match event {
            Event::Announced { node, path, sent_at, answer } => {
                self.take_announced(&node, &path, sent_at, answer)
            }
            Event::Answered { key, node, attempt, answer } => {
                if let Ok(Answer::Refused(announcement)) = &answer {
                    self.hear(&node, announcement.clone());
                }
                self.with_route(&key, |route, carrier| route.settle(attempt, answer, carrier, self.now()));
            }
        }
    }

    async fn keep_time(self) {
        let router = &self.state.router;
        loop {
            let must_replan = router.must_replan.swap(false, Relaxed);
            let now = self.now();
            for shard in &router.shards {
                let due = shard.lock().take_due(must_replan, now);
                for key in due.iter() {
                    self.with_route(key, |_, _| ());
                }
                if due.len() > ANSWERS_PER_TURN {
                    yield_now().await;
                }
            }
            let next =
                router.shards.iter().filter_map(|shard| shard.lock().wake_at).fold(now + TICK, Instant::min);
            let _ = timeout(next.saturating_duration_since(self.now()), router.wake_timer.notified()).await;
        }
    }
}

impl Shard {
    /// The keys whose routes have to advance. The time of the shard becomes that of its other routes.
    fn take_due(&mut self, are_all_due: bool, now: Instant) -> Vec<Arc<str>> {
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
