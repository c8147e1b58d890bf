//! The default backend: work-stealing threads, where a blocked thread is replaced.
//!
//! ```text
//!   woken by a process     ──► Worker: next, run queue ◄──steal── other workers
//!   woken from outside     ──► injector ◄─────────────────steal──────────┘
//!   no work?               ──► the thread sleeps, or drives the Reactor: sockets, timers
//!   blocked for 5 ms?      ──► Sysmon passes its run permit to another thread
//! ```
//!
//! A process that spins or blocks occupies a thread until it returns, and delays no other process. The number
//! of threads is limited; beyond the limit such processes do delay others, and that is logged.

mod child_programs;
mod colocation;
mod idle;
mod parker;
mod permits;
mod priority;
mod reactor;
mod run_queue;
mod stack;
mod starvation;
mod sysmon;
mod worker;
mod worker_handle;

use std::{
    env,
    future::pending,
    io,
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, Ordering, fence},
    },
    thread,
    time::{Duration, Instant},
};

use crossbeam_deque::Injector;
use parking_lot::RwLock;
use tokio::runtime::{self, Handle};

pub use self::stack::set_stack_size;
use self::{
    idle::IdleWorkers, permits::RunPermits, reactor::Reactor, run_queue::steal, sysmon::Sysmon,
    worker::Worker, worker_handle::WorkerHandle,
};
use super::{ProcessBody, cell::TOKIO, watchdog};
use crate::{
    exit::Exit,
    observe::report,
    process,
    process_table::{self, Slot},
    util::log,
};

/// The environment variable that lowers the priority of every thread that a process blocks.
const HOGS: &str = "THRONG_HOGS";
/// With more blocked threads than this for each permit competing for the processors, all of them get a lower
/// priority in any case.
const EQUAL_HOGS: usize = 2;
/// The limit on threads.
const THREADS_MAX: usize = 512;
/// How long the shutdown of the tokio runtime waits for killed processes.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);
/// How long the shutdown waits for running processes to reach an await point, before it kills all processes.
const HALT_TIMEOUT: Duration = Duration::from_millis(100);
/// How often threads check whether the pool has halted, or may continue.
const HALT_POLL_INTERVAL: Duration = Duration::from_micros(200);

/// A pool of threads that run processes, until the tokio runtime ends in which it was created.
#[derive(Clone)]
pub(crate) struct Threads {
    shared: Arc<PoolShared>,
}

/// All pools of the program: a later node finds its runtime's pool here, and a wake-up the pool of its
/// process.
static ALL: RwLock<Vec<Pool>> = RwLock::new(Vec::new());

/// A pool; its number is its index in [`ALL`] plus one.
struct Pool {
    /// The tokio runtime that the pool belongs to, and that of its reactor.
    runtimes: [runtime::Id; 2],
    shared: Weak<PoolShared>,
}

fn find(all: &[Pool], runtime: &Handle) -> Option<Threads> {
    let pool = all.iter().find(|pool| pool.runtimes.contains(&runtime.id()))?;
    pool.shared.upgrade().map(|shared| Threads { shared })
}

/// Passes the run permit of this thread to another, if it runs processes.
pub(crate) fn release_permit() -> bool {
    worker::with_current(|shared, worker| shared.revoke(worker))
}

/// Whether this thread belongs to a pool, and has a run permit.
pub(crate) fn has_permit() -> bool {
    let mut has_permit = false;
    worker::with_current(|_, worker| has_permit = !worker.is_revoked());
    has_permit
}

/// Enqueues a woken process with the threads of this pool.
pub(crate) fn queue(pool: u16, index: u32) {
    if worker::queue_locally(pool, index) {
        return;
    }
    let shared = ALL.read().get(usize::from(pool) - 1).and_then(|pool| pool.shared.upgrade());
    match shared {
        Some(shared) => shared.queue(index),
        None => process_table::at(index).evict(pool),
    }
}

struct PoolShared {
    number: u16,
    /// The number of blocked threads that keep their normal priority.
    equal_hogs: usize,
    /// Processes that were woken from outside of the pool, by the indices of their slots.
    injector: Injector<u32>,
    workers: RwLock<Vec<Arc<WorkerHandle>>>,
    permits: RunPermits,
    idle: IdleWorkers,
    reactor: Reactor,
    sysmon: Arc<Sysmon>,
    /// The reactor has not been polled for a while.
    is_poll_due: AtomicBool,
    /// The shutdown has begun.
    is_ending: AtomicBool,
    /// No process may be polled, because all are being killed.
    is_halted: AtomicBool,
    is_shut_down: AtomicBool,
    /// A thread is ending the processes in `injector`.
    is_evicting: AtomicBool,
}

impl Threads {
    /// The pool of this tokio runtime, or the pool whose reactor it is.
    pub(crate) fn of(runtime: &Handle) -> Option<Threads> {
        find(&ALL.read(), runtime)
    }

    /// As [`of`](Self::of); creates the pool if there is none, with as many permits as the runtime has
    /// workers.
    ///
    /// # Errors
    ///
    /// The system has no thread or file descriptor left.
    pub(crate) fn beside(runtime: &Handle) -> io::Result<Threads> {
        let mut all = ALL.write();
        if let Some(threads) = find(&all, runtime) {
            return Ok(threads);
        }
        let free = all.iter().position(|pool| pool.shared.strong_count() == 0);
        let number = free.unwrap_or(all.len()) + 1;
        let number = u16::try_from(number).ok().filter(|number| *number != TOKIO);
        let number = number.ok_or(io::ErrorKind::QuotaExceeded)?;
        let (threads, end) = Threads::start(number, runtime.metrics().num_workers())?;
        let pool =
            Pool { runtimes: [runtime.id(), threads.handle().id()], shared: Arc::downgrade(&threads.shared) };
        match free {
            Some(place) => all[place] = pool,
            None => all.push(pool),
        }
        drop(all);
        runtime.spawn(async move {
            let _end = end;
            pending::<()>().await
        });
        Ok(threads)
    }

    fn start(number: u16, permits: usize) -> io::Result<(Threads, ShutdownOnDrop)> {
        let sysmon = Arc::new(Sysmon::default());
        let watching = sysmon.clone();
        let shared = Arc::new(PoolShared {
            number,
            equal_hogs: if env::var(HOGS).is_ok_and(|value| value == "last") {
                0
            } else {
                EQUAL_HOGS * permits
            },
            injector: Injector::new(),
            workers: RwLock::default(),
            permits: RunPermits::new(permits),
            idle: IdleWorkers::new(),
            reactor: Reactor::new(move || watching.wake())?,
            sysmon,
            is_poll_due: AtomicBool::new(false),
            is_ending: AtomicBool::new(false),
            is_halted: AtomicBool::new(false),
            is_shut_down: AtomicBool::new(false),
            is_evicting: AtomicBool::new(false),
        });
        // If a thread fails to start, this ends the others.
        let end = ShutdownOnDrop(shared.clone());
        for _ in 0..permits {
            shared.add_thread()?;
        }
        let activity = Arc::downgrade(&shared);
        thread::Builder::new().name("throng-sysmon".into()).spawn(|| sysmon::watch(activity))?;
        Ok((Threads { shared }, end))
    }

    pub(crate) fn spawn(&self, slot: &'static Slot, body: ProcessBody) {
        let number = self.shared.number;
        slot.assign(number, body);
        queue(number, slot.index());
    }

    /// The number of threads that run processes at a time.
    pub(crate) fn permits(&self) -> usize {
        self.shared.permits.count()
    }

    /// Whether the pool has begun to kill its processes.
    pub(crate) fn is_ending(&self) -> bool {
        self.shared.is_ending.load(Ordering::SeqCst)
    }

    /// The reactor's tokio runtime.
    pub(crate) fn handle(&self) -> &Handle {
        self.shared.reactor.handle()
    }
}

impl PoolShared {
    /// Enqueues a process for any thread of the pool.
    fn queue(&self, index: u32) {
        self.injector.push(index);
        self.wake_one();
        if self.is_shut_down() {
            // All threads may have ended before the push.
            self.evict_injector();
        }
    }

    /// Ends the processes in `injector`; by one thread at a time, as the end of a process may enqueue others.
    fn evict_injector(&self) {
        while !self.injector.is_empty() && !self.is_evicting.swap(true, Ordering::AcqRel) {
            while let Some(index) = steal(|| self.injector.steal()) {
                process_table::at(index).evict(self.number);
            }
            self.is_evicting.store(false, Ordering::Release);
            // A thread that enqueued another process before this saw that it would be ended.
            fence(Ordering::SeqCst);
        }
    }

    /// Whether a busy thread should poll the reactor between two processes.
    fn is_poll_due(&self) -> bool {
        self.is_poll_due.load(Ordering::Relaxed)
    }

    /// As [`is_poll_due`](Self::is_poll_due); if true, the caller has to do it.
    fn take_reactor_poll(&self) -> bool {
        self.is_poll_due() && self.is_poll_due.swap(false, Ordering::Relaxed)
    }

    fn wake_one(&self) {
        if let Some(number) = self.idle.next_to_wake() {
            // The woken thread may preempt this one, which must not hold a lock then.
            let worker = self.workers.read()[number].clone();
            self.unpark(&worker);
        }
    }

    fn unpark(&self, worker: &WorkerHandle) {
        if worker.parker.unpark() {
            self.reactor.interrupt();
        }
    }

    /// Whether processes wait that an idle thread should take.
    fn has_work(&self) -> bool {
        !self.injector.is_empty() || self.workers.read().iter().any(|worker| worker.wants_help())
    }

    /// Whether nothing is queued and all threads with a permit sleep, one of them in the reactor.
    fn is_quiet(&self) -> bool {
        self.idle.count() >= self.permits.count()
            && self.reactor.is_waiting()
            && self.injector.is_empty()
            && !self.workers.read().iter().any(|worker| worker.has_queued() || worker.has_next())
    }

    fn is_shut_down(&self) -> bool {
        // Ordered against polls of processes: either the thread that polls one sees this, or the shutdown
        // sees a process that waits and ends it.
        self.is_shut_down.load(Ordering::SeqCst)
    }

    /// Kills all processes while none runs. Otherwise some would see the end of others first, and report a
    /// crash or restart them.
    fn kill_all_at_once(&self) {
        self.is_ending.store(true, Ordering::SeqCst);
        self.is_halted.store(true, Ordering::SeqCst);
        let deadline = Instant::now() + HALT_TIMEOUT;
        while self.workers.read().iter().any(|worker| worker.runs_process()) && Instant::now() < deadline {
            thread::sleep(HALT_POLL_INTERVAL);
        }
        process_table::of_pool(self.number).for_each(|id| process::request_exit(None, id, Exit::Kill));
        self.is_halted.store(false, Ordering::SeqCst);
    }

    #[inline]
    fn wait_while_halted(&self) {
        while self.is_halted.load(Ordering::Acquire) {
            thread::sleep(HALT_POLL_INTERVAL);
        }
    }

    fn add_thread(self: &Arc<Self>) -> io::Result<()> {
        let mut workers = self.workers.write();
        let left = workers.iter().position(|worker| worker.has_left());
        if left.is_none() && workers.len() >= THREADS_MAX.max(2 * self.permits.count()) {
            return Err(io::ErrorKind::QuotaExceeded.into());
        }
        let number = left.unwrap_or(workers.len());
        let worker = Worker::new(self.clone(), number);
        let handle = worker.handle().clone();
        let mut builder = thread::Builder::new().name(format!("throng-{number}"));
        if let Some(bytes) = stack::size() {
            builder = builder.stack_size(bytes);
        }
        builder.spawn(move || worker.run())?;
        match left {
            Some(number) => workers[number] = handle,
            None => workers.push(handle),
        }
        Ok(())
    }

    /// Passes the permit of a blocked thread to another.
    fn revoke(self: &Arc<Self>, worker: &WorkerHandle) {
        match self.permits.revoke(worker, || self.add_thread()) {
            Ok(substitute) => {
                // Its blocked process may wait for the one that it would run next, which other threads do not
                // steal.
                if let Some(next) = worker.take_next() {
                    self.queue(next);
                }
                // Its process may have returned in the meantime: then it must not count as idle with a
                // permit.
                self.unpark(worker);
                if let Some(substitute) = &substitute {
                    self.unpark(substitute);
                }
            }
            Err(error) => watchdog::report(move || {
                log::error!(
                    %error,
                    "cannot replace a blocked worker thread; other processes are delayed"
                )
            }),
        }
    }
}

/// Shuts the pool down when the tokio runtime ends: first the processes, then the threads.
struct ShutdownOnDrop(Arc<PoolShared>);

impl Drop for ShutdownOnDrop {
    fn drop(&mut self) {
        let Self(shared) = self;
        shared.kill_all_at_once();
        let deadline = Instant::now() + SHUTDOWN_TIMEOUT;
        let mut pause = Duration::from_millis(1);
        loop {
            let alive: Vec<_> = process_table::of_pool(shared.number).collect();
            if alive.is_empty() || Instant::now() > deadline {
                break;
            }
            for id in alive {
                process::request_exit(None, id, Exit::Kill);
            }
            // A process that ends may start others, so each round kills all that are left.
            thread::sleep(pause);
            pause *= 2;
        }
        shared.is_shut_down.store(true, Ordering::SeqCst);
        shared.sysmon.unpark();
        shared.workers.read().iter().for_each(|worker| shared.unpark(worker));
        shared.reactor.close();
        // Processes that run at this moment are ended by their threads.
        process_table::of_pool(shared.number).for_each(|id| process_table::slot(id).evict(shared.number));
        shared.evict_injector();
        // A program often ends because of a crash, and must not lose its report.
        report::wait_until_written();
    }
}

#[cfg(all(test, not(any(miri, throng_loom, throng_shuttle))))]
mod tests {
    use super::*;

    #[test]
    fn as_many_processes_run_at_a_time_as_the_runtime_has_workers() {
        for workers in [1, 2, 5] {
            let runtime = runtime::Builder::new_multi_thread().worker_threads(workers).build().unwrap();
            assert_eq!(Threads::beside(runtime.handle()).unwrap().permits(), workers);
        }
    }
}
