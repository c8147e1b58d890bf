//! Activity of each thread that runs processes, readable by other threads.
//!
//! Each thread publishes its current [`Slice`] and process with plain stores. An observer that finds a thread
//! twice in the same slice knows that something has kept it busy for that long.

use std::{
    cell::{Cell, OnceCell},
    collections::HashMap,
    sync::{
        Arc, OnceLock, Weak,
        atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering},
    },
    time::Duration,
};

use crossbeam_utils::atomic::AtomicCell;

use super::cpu_time::{Thread, Usage};
use crate::{pid::ProcessId, process_table::busy_time, sync::Mutex};

/// An uninterrupted period in which a thread is busy or idle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Slice(u64);

impl Slice {
    /// The `number`th busy slice, and the idle time that follows it.
    #[cfg(test)]
    pub(super) fn busy(number: u64) -> Slice {
        Slice(2 * number + 1)
    }

    #[cfg(test)]
    pub(super) fn free(number: u64) -> Slice {
        Slice(2 * number + 2)
    }

    pub(crate) fn is_busy(self) -> bool {
        self.0 & 1 == 1
    }

    /// The number of busy slices since `before`.
    pub(super) fn count_since(self, before: Slice) -> u64 {
        self.0.saturating_sub(before.0) / 2
    }
}

/// What a thread is doing.
#[derive(Default)]
pub(crate) struct ThreadActivity {
    /// The number of its [`Slice`]: odd while it is busy.
    slice: AtomicU64,
    /// The process that it runs, or ran last; zero for none.
    process: AtomicU64,
    /// The process runs [`blocking`](super::blocking) code, which is not reported.
    is_blocking_expected: AtomicBool,
    /// When this slice began; zero when busy time is not measured.
    began: AtomicU64,
    /// The message that is being handled, if the process is a server.
    message: AtomicCell<Option<MessageName>>,
    /// Messages that the process has taken and that are still in its [queue
    /// length](crate::mailbox::queue_len).
    taken: AtomicU8,
    thread: OnceLock<Thread>,
}

/// The name of a message in crash reports.
pub(crate) type MessageName = fn() -> &'static str;

static THREADS: Mutex<Vec<Weak<ThreadActivity>>> = Mutex::new(Vec::new());

thread_local! {
    static CURRENT: OnceCell<Arc<ThreadActivity>> = const { OnceCell::new() };
    /// Whether `CURRENT` was used. Its first use allocates, which a signal handler must not.
    static IS_REGISTERED: Cell<bool> = const { Cell::new(false) };
}

/// Runs `work` as a busy slice of this process.
pub(super) fn record<R>(process: ProcessId, work: impl FnOnce() -> R) -> R {
    CURRENT.with(|cell| {
        // Created outside of `get_or_init`: under the model checker all tasks share one thread, and waiting
        // for a lock lets others run.
        let activity = cell.get().unwrap_or_else(|| {
            let new = ThreadActivity::new();
            new.thread.get_or_init(Thread::current);
            let activity = cell.get_or_init(|| new);
            IS_REGISTERED.set(true);
            activity
        });
        activity.record(Some(process), work)
    })
}

/// Runs code that is expected to block: the watchdog does not report it.
pub fn without_report<R>(code: impl FnOnce() -> R) -> R {
    let activity = CURRENT.try_with(|activity| activity.get().cloned()).ok().flatten();
    let Some(activity) = activity else { return code() };
    struct Restore(Arc<ThreadActivity>, bool);
    impl Drop for Restore {
        fn drop(&mut self) {
            self.0.is_blocking_expected.store(self.1, Ordering::Relaxed);
        }
    }
    let was_expected = activity.is_blocking_expected.swap(true, Ordering::Relaxed);
    let _restore = Restore(activity, was_expected);
    code()
}

/// Notes which message the process on this thread handles, and how many it has taken that still count as
/// queued.
#[inline]
pub(crate) fn note_message(name: Option<MessageName>, taken: u8) {
    let _ = CURRENT.try_with(|activity| {
        if let Some(activity) = activity.get() {
            activity.message.store(name);
            activity.taken.store(taken, Ordering::Relaxed);
        }
    });
}

/// Notes how many messages a raw process has taken that still count as queued.
#[inline]
pub(crate) fn note_taken(taken: u8) {
    let _ = CURRENT.try_with(|activity| {
        if let Some(activity) = activity.get() {
            activity.taken.store(taken, Ordering::Relaxed);
        }
    });
}

/// The message that the process on this thread handles. A signal handler may call it.
#[cfg(feature = "stacks")]
pub(crate) fn current_message() -> Option<MessageName> {
    if !IS_REGISTERED.get() {
        return None;
    }
    CURRENT.try_with(|activity| activity.get()?.message_name()).ok().flatten()
}

/// The current slice of this thread, if it runs processes.
pub(crate) fn current_slice() -> Option<Slice> {
    CURRENT.try_with(|activity| activity.get().map(|activity| activity.slice())).ok().flatten()
}

/// This thread, if it runs processes.
pub(super) fn current_thread() -> Option<Thread> {
    CURRENT.try_with(|activity| activity.get()?.thread.get().copied()).ok().flatten()
}

impl ThreadActivity {
    /// Registers a thread until this is dropped.
    pub(super) fn new() -> Arc<ThreadActivity> {
        let activity = Arc::new(ThreadActivity::default());
        THREADS.lock().push(Arc::downgrade(&activity));
        activity
    }

    /// Called by the thread itself when it starts.
    pub(super) fn begin(self: &Arc<ThreadActivity>) {
        self.thread.get_or_init(Thread::current);
        let _ = CURRENT.with(|activity| activity.set(self.clone()));
        IS_REGISTERED.set(true);
    }

    /// The CPU time of the thread, where the system tells.
    pub(super) fn usage(&self) -> Option<Usage> {
        self.thread.get()?.usage()
    }

    pub(crate) fn slice(&self) -> Slice {
        Slice(self.slice.load(Ordering::Acquire))
    }

    /// Runs `work` as a busy slice.
    #[inline]
    pub(super) fn record<R>(&self, process: Option<ProcessId>, work: impl FnOnce() -> R) -> R {
        struct Leave<'a>(&'a ThreadActivity, u64, Option<ProcessId>);
        impl Drop for Leave<'_> {
            fn drop(&mut self) {
                self.0.slice.store(self.1 + 2, Ordering::Release);
                let began = self.0.began.load(Ordering::Relaxed);
                if began != 0
                    && let Some(process) = self.2
                {
                    busy_time::end(process, began);
                }
            }
        }
        let before = self.slice.load(Ordering::Relaxed) & !1;
        self.process.store(process.map_or(0, number), Ordering::Relaxed);
        self.began.store(busy_time::begin(), Ordering::Relaxed);
        self.message.store(None);
        self.taken.store(0, Ordering::Relaxed);
        self.slice.store(before + 1, Ordering::Release);
        let _leave = Leave(self, before, process);
        work()
    }

    /// The process that it runs or ran last, if any.
    pub(crate) fn process(&self) -> Option<ProcessId> {
        process(self.process.load(Ordering::Relaxed))
    }

    pub(super) fn is_blocking_expected(&self) -> bool {
        self.is_blocking_expected.load(Ordering::Relaxed)
    }

    /// The message that its process handles, if that is a server.
    pub(crate) fn message(&self) -> Option<&'static str> {
        self.message_name().map(|name| name())
    }

    pub(crate) fn message_name(&self) -> Option<MessageName> {
        self.message.load()
    }

    /// The thread's id in the operating system.
    #[cfg(all(feature = "stacks", target_os = "linux", target_arch = "x86_64", not(miri)))]
    pub(crate) fn system_id(&self) -> Option<i32> {
        self.thread.get().map(|thread| thread.0.as_raw_pid())
    }
}

/// The threads that are busy now.
pub(crate) fn busy_threads() -> Vec<Arc<ThreadActivity>> {
    let mut busy = Vec::new();
    THREADS.lock().retain(|thread| {
        let thread = thread.upgrade();
        busy.extend(thread.iter().filter(|thread| thread.slice().is_busy()).cloned());
        thread.is_some()
    });
    busy
}

/// For each running process, the messages that it has taken and that still count as queued.
pub(crate) fn taken_counts() -> HashMap<ProcessId, usize> {
    let threads = busy_threads();
    threads
        .iter()
        .filter_map(|thread| Some((thread.process()?, thread.taken.load(Ordering::Relaxed).into())))
        .collect()
}

/// Whether a thread runs this process now.
pub(crate) fn is_running(id: ProcessId) -> bool {
    thread_of(id).is_some()
}

/// The thread that runs this process now.
pub(crate) fn thread_of(id: ProcessId) -> Option<Arc<ThreadActivity>> {
    busy_threads().into_iter().find(|thread| thread.process() == Some(id))
}

/// The busy time of the process on this thread, as far as it was measured.
pub(crate) fn busy_so_far(process: ProcessId) -> Option<Duration> {
    let activity = CURRENT.try_with(|activity| activity.get().cloned()).ok().flatten();
    let began = activity.map(|activity| activity.began.load(Ordering::Relaxed)).filter(|began| *began != 0);
    let (before, now) = (busy_time::of(process), began.map(busy_time::since).unwrap_or_default());
    Some(before + now).filter(|time| !time.is_zero())
}

/// The processes that run now, and for how long. Longer than any other if that was not measured.
pub(crate) fn running() -> Vec<(ProcessId, Duration)> {
    let threads = busy_threads();
    let running = threads.iter().filter_map(|thread| {
        let time = match thread.began.load(Ordering::Relaxed) {
            0 => Duration::MAX / 2,
            began => busy_time::since(began),
        };
        Some((thread.process()?, time))
    });
    running.collect()
}

/// The processes that run now, and the message that each handles if it is a server; without those in
/// [`blocking`](super::blocking) code.
pub(crate) fn blocking_processes() -> Vec<(ProcessId, Option<&'static str>)> {
    let threads = busy_threads();
    let blocking_processes = threads.iter().filter(|thread| !thread.is_blocking_expected());
    blocking_processes.filter_map(|thread| Some((thread.process()?, thread.message()))).collect()
}

fn number(id: ProcessId) -> u64 {
    u64::from(id.index()) << 32 | u64::from(id.generation())
}

fn process(number: u64) -> Option<ProcessId> {
    (number != 0).then(|| ProcessId::new((number >> 32) as u32, number as u32))
}
