//! The router: has the routes of this node, and gives them their answers and the time.
//!
//! A caller sends its first attempt itself, under the lock of one shard. One process awaits all answers.
//!
//! The routes are on the caller's node, because that node can still retry when the owner is lost. The keys
//! that this node owns have routes too. The router spawns no process for a call.

use std::{
    mem,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use futures_util::{StreamExt, stream::FuturesUnordered};
use throng_runtime::__private::current_process;
use tokio::{
    task::yield_now,
    time::{Instant, sleep, timeout},
};

use super::{
    Host,
    carrier::HostCarrier,
    outgoing::{Obstacle, Outgoing},
    route::{Route, earliest},
    routes::{Event, SHARDS, Shard},
    wire::Answer,
};
use crate::process::Refusal;

/// The longest sleep of the timer. Only a route with an earlier time has to wake it.
const TICK: Duration = Duration::from_millis(250);
/// The router yields after this many answers.
const ANSWERS_PER_TURN: usize = 128;
const FLUSH_POLL_INTERVAL: Duration = Duration::from_millis(5);

impl Host<'_> {
    /// Sends a message to the owner of a key, now or as soon as it can.
    pub(crate) fn submit(self, key: &Arc<str>, message: Outgoing) -> Result<(), (Refusal, Box<Outgoing>)> {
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
    pub(crate) async fn flush(self) {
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
                let mut carrier = HostCarrier::new(self, key);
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
    fn with_route<T>(self, key: &Arc<str>, change: impl FnOnce(&mut Route, &mut HostCarrier<'_>) -> T) -> T {
        let router = &self.state.router;
        let now = self.now();
        let mut carrier = HostCarrier::new(self, key.clone());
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
            Event::Announced { sent, answer } => self.take_announced(&sent, answer),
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
