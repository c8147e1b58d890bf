//! Runs the tasks of openraft as processes of a node, so that a simulation can pause, crash and repeat them.
//!
//! For the same reason, openraft gets a seeded random generator, and a watch that wakes receivers in order.
//!
//! The log events of openraft are dropped by default: it warns of each heartbeat that a stopped voter misses.

use std::{
    collections::BTreeMap,
    sync::{Arc, LazyLock},
    time::Duration,
};

use futures_util::future::{BoxFuture, Either};
use openraft_rt::AsyncRuntime;
use openraft_rt_tokio::{TokioInstant, TokioMpsc, TokioMutex, TokioOneshot, TokioRuntime};
use parking_lot::Mutex;
use rand::{Rng, SeedableRng, rngs::SmallRng};
use throng_runtime::{Exit, Node, ProcessId};
use tokio::{sync::oneshot, time};
use tracing::{
    Dispatch, Event, Metadata, Subscriber, dispatcher,
    instrument::WithSubscriber,
    level_filters::LevelFilter,
    span::{Attributes, Id, Record},
};

use crate::{RaftOptions, watch::OrderedWatch};

tokio::task_local! {
    static SCOPE: Scope;
}

/// It is registered, unlike `Dispatch::none()`: otherwise a line that is first logged under it would stay
/// disabled.
static SILENCE: LazyLock<Dispatch> = LazyLock::new(|| Dispatch::new(Silence));

/// openraft's view of the runtime. Its functions have no arguments for a node, so they use the current
/// [`Scope`].
#[derive(Debug)]
pub(crate) struct ProcessRuntime(TokioRuntime);

/// The processes of one run of openraft.
#[derive(Clone)]
pub(crate) struct Scope(Arc<ScopeState>);

struct ScopeState {
    node: Node,
    is_silent: bool,
    random: Mutex<SmallRng>,
    processes: Mutex<Processes>,
}

#[derive(Default)]
struct Processes {
    /// By the order of their starts.
    running: BTreeMap<u64, ProcessId>,
    started: u64,
    has_ended: bool,
}

/// Removes a process from its scope when it ends.
struct Registration(Scope, u64);

/// A subscriber that takes no event.
struct Silence;

impl Scope {
    pub(crate) fn new(node: &Node, seed: u64, options: &RaftOptions) -> Scope {
        Scope(Arc::new(ScopeState {
            node: node.clone(),
            is_silent: !options.log_openraft,
            random: Mutex::new(SmallRng::seed_from_u64(seed)),
            processes: Mutex::default(),
        }))
    }

    /// Runs a future that calls openraft. What it logs may be dropped.
    pub(crate) fn enter<F: Future>(&self, future: F) -> impl Future<Output = F::Output> + use<F> {
        let future = SCOPE.scope(self.clone(), future);
        // Without a subscriber nothing is logged, and a first subscriber would stop the printing of crash
        // reports.
        match self.0.is_silent && dispatcher::has_been_set() {
            true => Either::Left(future.with_subscriber(SILENCE.clone())),
            false => Either::Right(future),
        }
    }

    /// Runs a future in the scope, as a process. After the end of the scope, it drops the future.
    pub(crate) fn spawn(&self, future: impl Future<Output = ()> + Send + 'static) {
        self.spawn_boxed(Box::pin(future));
    }

    fn spawn_boxed(&self, future: BoxFuture<'static, ()>) {
        let mut processes = self.0.processes.lock();
        if processes.has_ended {
            drop(processes);
            return;
        }
        processes.started += 1;
        let number = processes.started;
        let future = self.enter(future);
        let scope = self.clone();
        let process = self.0.node.spawn(async move |ctx| {
            ctx.set_label("store consensus");
            let _registration = Registration(scope, number);
            future.await;
        });
        processes.running.insert(number, process);
    }

    /// Ends all processes at their next await points.
    pub(crate) fn end(&self) {
        let running = {
            let mut processes = self.0.processes.lock();
            processes.has_ended = true;
            std::mem::take(&mut processes.running)
        };
        for process in running.into_values() {
            self.0.node.exit(process, Exit::Shutdown);
        }
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        self.0.0.processes.lock().running.remove(&self.1);
    }
}

impl AsyncRuntime for ProcessRuntime {
    type JoinError = oneshot::error::RecvError;
    type JoinHandle<T: openraft::OptionalSend + 'static> = oneshot::Receiver<T>;
    type Sleep = time::Sleep;
    type Instant = TokioInstant;
    type TimeoutError = time::error::Elapsed;
    type Timeout<R, T: Future<Output = R> + openraft::OptionalSend> = time::Timeout<T>;
    type ThreadLocalRng = SmallRng;
    type Mpsc = TokioMpsc;
    type Watch = OrderedWatch;
    type Oneshot = TokioOneshot;
    type Mutex<T: openraft::OptionalSend + 'static> = TokioMutex<T>;

    fn spawn<T: Future<Output: Send + 'static> + Send + 'static>(future: T) -> oneshot::Receiver<T::Output> {
        let (output, handle) = oneshot::channel();
        // An error means that nobody joins the task.
        SCOPE.with(|scope| scope.spawn(async { drop(output.send(future.await)) }));
        handle
    }

    fn sleep(duration: Duration) -> time::Sleep {
        time::sleep(duration)
    }

    fn sleep_until(deadline: TokioInstant) -> time::Sleep {
        TokioRuntime::sleep_until(deadline)
    }

    fn timeout<R, F: Future<Output = R> + Send>(duration: Duration, future: F) -> time::Timeout<F> {
        time::timeout(duration, future)
    }

    fn timeout_at<R, F: Future<Output = R> + Send>(deadline: TokioInstant, future: F) -> time::Timeout<F> {
        TokioRuntime::timeout_at(deadline, future)
    }

    /// A process that was killed counts as one that has panicked.
    fn is_panic(_: &Self::JoinError) -> bool {
        true
    }

    fn thread_rng() -> SmallRng {
        SmallRng::seed_from_u64(SCOPE.with(|scope| scope.0.random.lock().next_u64()))
    }

    fn new(threads: usize) -> ProcessRuntime {
        ProcessRuntime(TokioRuntime::new(threads))
    }

    fn block_on<F: Future<Output = T>, T>(&mut self, future: F) -> T {
        self.0.block_on(future)
    }
}

impl Subscriber for Silence {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        false
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(LevelFilter::OFF)
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn event(&self, _: &Event<'_>) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_watch_and_the_processes_pass_the_runtime_suite_of_openraft() {
        type Suite = openraft_rt::testing::Suite<ProcessRuntime>;
        let tests = async {
            Suite::test_spawn_join_handle().await;
            Suite::test_watch_init_value().await;
            Suite::test_watch_overwrite_init_value().await;
            Suite::test_watch_send_error_no_receiver().await;
            Suite::test_watch_send_if_modified().await;
            Suite::test_watch_wait_until_ge().await;
            Suite::test_watch_wait_until().await;
            Suite::test_watch_changed_marks_as_seen().await;
            Suite::test_watch_borrow_and_update_marks_seen().await;
            Suite::test_watch_changed_returns_immediately_when_unseen().await;
            Suite::test_watch_multiple_borrow_then_changed().await;
            Suite::test_watch_wait_loop_pattern().await;
            Suite::test_watch_multiple_receivers().await;
            Suite::test_watch_subscribe().await;
            Suite::test_watch_send_if_different().await;
            Suite::test_watch_send_if_greater().await;
        };
        Scope::new(&Node::new("suite"), 0, &RaftOptions::default()).enter(tests).await;
    }
}
