//! The two scheduler backends: Throng's threads, or tokio tasks.

#[cfg(throng_shuttle)]
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{
    env,
    future::pending,
    pin::pin,
    sync::LazyLock,
    task::{Context, Poll, Waker},
    time::Instant,
};

use tokio::{
    runtime::{Handle, RuntimeFlavor},
    task,
};

use super::{
    ProcessBody, activity, current, sleep_until,
    threads::{self, Threads},
    tokio_tasks::{Pause, TokioTask},
};
use crate::{pid::ProcessId, process_table::slot, util::log};

/// The environment variable that selects the backend.
const VARIABLE: &str = "THRONG_SCHEDULER";

/// The processes that still run under shuttle. A run must not end before: one may hold a lock of the whole
/// program.
#[cfg(throng_shuttle)]
pub(crate) static RUNNING: AtomicUsize = AtomicUsize::new(0);

/// Polls the futures of a node's processes.
#[derive(Clone)]
pub(crate) enum Backend {
    Tokio(Handle, Pause),
    /// Threads of our own: a process that blocks its thread does not stall the others.
    Threads(Threads),
    /// The shuttle model checker: it chooses the next process at random, and no time passes.
    #[cfg(throng_shuttle)]
    Shuttle,
}

impl Backend {
    /// The backend for the current tokio runtime; `None` outside of one.
    ///
    /// A current-thread runtime runs processes itself: its order is deterministic, and its clock can be
    /// paused.
    pub(crate) fn current() -> Option<Backend> {
        let handle = Handle::try_current().ok()?;
        if let Some(threads) = Threads::of(&handle) {
            return Some(Backend::Threads(threads));
        }
        if handle.runtime_flavor() != RuntimeFlavor::CurrentThread && !is_tokio_wanted() {
            match Threads::beside(&handle) {
                Ok(threads) => return Some(Backend::Threads(threads)),
                Err(error) => log::error!(
                    %error,
                    "cannot start worker threads; running processes on tokio's threads"
                ),
            }
        }
        Some(Backend::Tokio(handle, Pause::default()))
    }

    /// Runs the body of a process. When the backend ends, it may drop the body at any await point.
    pub(crate) fn spawn(&self, id: ProcessId, body: ProcessBody) {
        match self {
            Backend::Tokio(handle, pause) => drop(handle.spawn(TokioTask::new(id, body, pause.clone()))),
            Backend::Threads(threads) => threads.spawn(slot(id), body),
            #[cfg(throng_shuttle)]
            Backend::Shuttle => {
                RUNNING.fetch_add(1, Ordering::Relaxed);
                drop(shuttle::future::spawn(async move {
                    TokioTask::new(id, body, Pause::default()).await;
                    RUNNING.fetch_sub(1, Ordering::Relaxed);
                }));
            }
        }
    }

    /// Runs a service of the runtime, such as timers, until the backend ends. It runs no user code.
    pub(crate) fn spawn_service(&self, work: impl Future<Output = ()> + Send + 'static) {
        #[cfg(throng_shuttle)]
        if matches!(self, Backend::Shuttle) {
            return;
        }
        drop(self.handle().spawn(work));
    }

    /// Waits until `deadline`, not less.
    pub(crate) fn sleep_until(&self, deadline: Instant) -> impl Future<Output = ()> + Send + use<> {
        // The timer belongs to the runtime that is entered when it is created, and the caller may be outside
        // of any.
        let _entered = self.handle().enter();
        sleep_until(deadline)
    }

    /// Whether the tokio runtime has ended.
    pub(crate) fn has_ended(&self) -> bool {
        #[cfg(throng_shuttle)]
        if matches!(self, Backend::Shuttle) {
            return false;
        }
        // A runtime that has ended drops new tasks.
        let probe = self.handle().spawn(pending::<()>());
        let has_ended = probe.is_finished();
        probe.abort();
        has_ended
    }

    /// Whether all processes are being killed because the tokio runtime shuts down.
    pub(crate) fn is_ending(&self) -> bool {
        match self {
            Backend::Threads(threads) => threads.is_ending(),
            // A current-thread runtime runs no process while it shuts down.
            _ => self.pausable_runtime().is_none() && self.has_ended(),
        }
    }

    /// The tokio runtime that runs the processes, if a test can pause its clock.
    pub(crate) fn pausable_runtime(&self) -> Option<&Handle> {
        let Backend::Tokio(handle, _) = self else { return None };
        (handle.runtime_flavor() == RuntimeFlavor::CurrentThread).then_some(handle)
    }

    /// The number of threads that run processes at a time.
    pub(crate) fn threads(&self) -> usize {
        match self {
            Backend::Tokio(handle, _) => handle.metrics().num_workers(),
            Backend::Threads(threads) => threads.permits(),
            #[cfg(throng_shuttle)]
            Backend::Shuttle => 1,
        }
    }

    /// Pauses the processes of the node, or ends the pause. False if they run on threads of their own.
    #[cfg(feature = "simulation")]
    pub(crate) fn set_paused(&self, is_paused: bool) -> bool {
        let Backend::Tokio(_, pause) = self else { return false };
        pause.set(is_paused);
        true
    }

    /// The tokio runtime for sockets and timers.
    fn handle(&self) -> &Handle {
        match self {
            Backend::Tokio(handle, _) => handle,
            Backend::Threads(threads) => threads.handle(),
            #[cfg(throng_shuttle)]
            Backend::Shuttle => unreachable!("there is no time to wait for"),
        }
    }
}

/// Runs blocking or CPU-heavy code without delaying other processes.
///
/// A process that blocks its thread is replaced by another after 5 ms anyway. With this the others go on at
/// once, and no warning is logged. The calling process itself waits for the code, and cannot be killed while
/// it runs; to avoid that, use `tokio::task::spawn_blocking`.
///
/// Where tokio runs the processes, this is [`tokio::task::block_in_place`]; in a current-thread runtime, and
/// outside of processes, it just calls the code.
///
/// ```
/// # use throng_runtime::{Exit, Node, blocking};
/// # #[tokio::main] async fn main() {
/// let node = Node::new("example");
/// let reader = node.task(async { blocking(|| std::fs::read_to_string("Cargo.toml").map(|text| text.len())) });
/// assert!(reader.await.unwrap().unwrap() > 0);
/// # }
/// ```
pub fn blocking<R>(code: impl FnOnce() -> R) -> R {
    let is_process = current::id().is_some();
    if is_process && threads::release_permit() {
        return activity::without_report(|| in_place(code));
    }
    match Handle::try_current().map(|handle| handle.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) if is_process => {
            activity::without_report(|| task::block_in_place(code))
        }
        _ => code(),
    }
}

/// Whether a process runs on this thread, and another thread would take over if it blocked.
///
/// After [`blocking`] it is false until the process awaits.
pub fn is_replaceable_thread() -> bool {
    current::id().is_some() && threads::has_permit()
}

/// Calls tokio's `block_in_place`, so that `Handle::block_on` and the like work inside of `code`, with the
/// task's coop budget restored afterwards.
fn in_place<R>(code: impl FnOnce() -> R) -> R {
    let blocked = pin!(task::unconstrained(async { task::block_in_place(code) }));
    match blocked.poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result,
        Poll::Pending => unreachable!("there is nothing that it waits for"),
    }
}

fn is_tokio_wanted() -> bool {
    static WANTED: LazyLock<bool> = LazyLock::new(|| match env::var(VARIABLE).as_deref() {
        Ok("tokio") => true,
        Ok("threads") | Err(_) => false,
        Ok(other) => {
            log::warn!("invalid {VARIABLE}={other:?}: expected `threads` or `tokio`; using `threads`");
            false
        }
    });
    *WANTED
}
