//! The watchdog: reports processes that block their thread.
//!
//! The threshold is 10 ms (P38).
//!
//! One thread per program checks the [activity](super::activity) of all threads that run processes. A thread
//! that is in the same slice at two checks is reported, unless it only [waited for a
//! processor](super::cpu_time). The watchdog cannot stop such a process: code that does not return cannot be
//! interrupted.

use std::{
    mem,
    sync::{Arc, Once},
    thread,
    time::{Duration, Instant},
};

use super::{
    activity::{self, Slice, ThreadActivity},
    cpu_time::Suspicion,
};
use crate::{observe::report, sync::Mutex, util::log};

/// A poll that takes longer is reported.
const BOUND: Duration = Duration::from_millis(10);
/// After this many bounds the report also goes to standard error in programs without a `tracing` subscriber.
/// Not earlier: on a loaded machine a poll may well take longer than one bound.
const LOOKS_LONG: u32 = 100;
/// The interval between checks while nothing runs: adds to the delay of a report.
const IDLE_LOOK: Duration = Duration::from_millis(250);

/// Reports that other threads have this one write, because writing a log may block.
static REPORTS: Mutex<Vec<Report>> = Mutex::new(Vec::new());
type Report = Box<dyn FnOnce() + Send>;
/// Further reports are dropped.
const REPORTS_MAX: usize = 100;

/// Has the watchdog's thread write a report, for callers that must not block.
pub(super) fn report(report: impl FnOnce() + Send + 'static) {
    let mut reports = REPORTS.lock();
    if reports.len() < REPORTS_MAX {
        reports.push(Box::new(report));
    }
}

/// Starts the watchdog's thread, once per program.
pub(crate) fn start() {
    static STARTED: Once = Once::new();
    STARTED.call_once(|| {
        let watching = thread::Builder::new().name("throng-watchdog".into()).spawn(look_after_threads);
        if let Err(error) = watching {
            log::warn!(
                %error,
                "cannot start the watchdog thread; blocked worker threads will not be reported"
            );
        }
    });
}

fn look_after_threads() {
    let mut seen: Vec<BusyThread> = Vec::new();
    loop {
        thread::sleep(if seen.is_empty() { IDLE_LOOK } else { BOUND });
        let reports = mem::take(&mut *REPORTS.lock());
        for report in reports {
            report();
        }
        #[cfg(feature = "stacks")]
        crate::observe::stacks::release_idle_symbols();
        seen = activity::busy_threads().into_iter().map(|thread| look(thread, &mut seen)).collect();
    }
}

/// A busy thread at the last check.
struct BusyThread {
    thread: Arc<ThreadActivity>,
    slice: Slice,
    since: Instant,
    suspicion: Suspicion,
    /// The number of checks at which it was blocked in this slice.
    looks: u32,
}

/// Checks a busy thread against the last check, and reports it when it is blocked.
fn look(thread: Arc<ThreadActivity>, seen: &mut [BusyThread]) -> BusyThread {
    let slice = thread.slice();
    let before = seen.iter_mut().find(|seen| Arc::ptr_eq(&seen.thread, &thread) && seen.slice == slice);
    let Some(BusyThread { since, suspicion, looks, .. }) = before else {
        let suspicion = Suspicion::begin(thread.usage());
        return BusyThread { thread, slice, since: Instant::now(), suspicion, looks: 0 };
    };
    // Once a thread is known to be blocked, its CPU time is no longer read.
    let is_kept = *looks > 0
        || (suspicion.is_confirmed(thread.usage(), BOUND) && !suspicion.is_excused(BOUND, since.elapsed()));
    let looks = looks.saturating_add(u32::from(is_kept));
    if let Some(process) = thread.process().filter(|_| is_kept && !thread.is_blocking_expected()) {
        match looks {
            1 => report::blocked_worker(process, &thread, BOUND),
            LOOKS_LONG => report::print_blocked_worker(process, &thread, BOUND * LOOKS_LONG),
            _ => {}
        }
    }
    BusyThread { thread, slice, since: *since, suspicion: *suspicion, looks }
}
