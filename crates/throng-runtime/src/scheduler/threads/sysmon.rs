//! Replaces threads that a process blocks.
//!
//! A monitor thread checks all workers every few milliseconds.
//!
//! A worker that is in the same slice at two checks loses the process that it would run next; one that is
//! blocked for about 5 ms loses its permit to another thread, and gets one again when its process returns.
//! While the program is [starved](super::starvation), that needs evidence from the thread's CPU time.
//! The [watchdog](crate::scheduler::watchdog) only reports such processes, on either backend.
//!
//! A worker loses its permit 1.5 ms earlier while other processes wait for a thread, and after about 0.5 ms
//! if another worker has just lost its permit. Blocking processes come in groups, and waiting the full time
//! for each of them would delay all other processes.

use std::{
    panic::Location,
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, Ordering, fence},
    },
    thread,
    time::{Duration, Instant},
};

use super::{
    PoolShared, parker::Parker, priority::ThreadPriority, reactor::Reactor, starvation::Starvation,
    worker_handle::WorkerHandle,
};
use crate::{
    observe::report,
    scheduler::{
        activity::Slice,
        cpu_time::{self, Suspicion, Usage},
        watchdog,
    },
};

/// The interval between checks while no worker is blocked. Each check costs a context switch.
const IDLE_INTERVAL: Duration = Duration::from_micros(2_500);
/// The interval while a worker is blocked.
const BUSY_INTERVAL: Duration = Duration::from_millis(1);
/// How long a process may block a worker after it was found doing so.
const SLICE_LIMIT: Duration = Duration::from_micros(3_500);
/// The same limit while other processes wait for a worker.
const CONTENDED_SLICE_LIMIT: Duration = Duration::from_millis(2);
/// After a worker was blocked for that long, others are likely to follow: for this time checks are more
/// frequent and the limit is shorter.
const ALERT: Duration = Duration::from_millis(5);
const ALERT_INTERVAL: Duration = Duration::from_micros(250);
const ALERT_SLICE_LIMIT: Duration = Duration::from_micros(400);
/// When no other thread could take the permit, the next attempt is made, and reported, after this time.
const RETRY: Duration = Duration::from_secs(1);
/// Tokio tasks that block the reactor for this long are reported; the second report also goes to standard
/// error in programs without a `tracing` subscriber.
const REPORTS: [(Duration, KeptReactor); 2] = [
    (Duration::from_millis(10), report::blocked_reactor),
    (Duration::from_secs(1), report::print_blocked_reactor),
];
type KeptReactor = fn(Option<&'static Location<'static>>, Duration);
/// After this many checks without any work the monitor sleeps as well.
const QUIET_CHECKS_MAX: u32 = 20;

/// Wakes the monitor thread.
#[derive(Default)]
pub(super) struct Sysmon {
    is_asleep: AtomicBool,
    parker: Parker,
}

impl Sysmon {
    /// A worker has work again.
    pub(super) fn wake(&self) {
        fence(Ordering::SeqCst);
        if self.is_asleep.load(Ordering::Relaxed) {
            self.unpark();
        }
    }

    #[cold]
    pub(super) fn unpark(&self) {
        self.parker.unpark();
    }

    /// Sleeps until notified, unless there is work.
    fn sleep(&self, is_quiet: impl FnOnce() -> bool) {
        self.is_asleep.store(true, Ordering::Relaxed);
        fence(Ordering::SeqCst);
        if is_quiet() {
            self.parker.wait();
        }
        self.is_asleep.store(false, Ordering::Relaxed);
        self.parker.reset();
    }
}

/// The main function of the monitor thread.
pub(super) fn watch(shared: Weak<PoolShared>) {
    let mut workers = WorkerStates::default();
    let mut driver = ReactorState::default();
    let mut quiet_checks = 0;
    let mut had_common = false;
    loop {
        thread::sleep(workers.interval());
        let Some(shared) = shared.upgrade().filter(|shared| !shared.is_shut_down()) else { return };
        let is_held_up = workers.check(&shared, Instant::now());
        let has_common = !shared.injector.is_empty();
        if is_held_up || (has_common && had_common) {
            // The thread that should take it may be blocked in the reactor.
            shared.wake_one();
        }
        had_common = has_common;
        driver.check(&shared);
        quiet_checks = if shared.is_quiet() { quiet_checks + 1 } else { 0 };
        if quiet_checks > QUIET_CHECKS_MAX {
            workers.rest(&shared);
            shared.sysmon.sleep(|| shared.is_quiet() && !shared.is_shut_down());
            quiet_checks = 0;
        }
    }
}

/// The state of all workers at the last check.
#[derive(Default)]
struct WorkerStates {
    seen: Vec<Option<Observation>>,
    last_check: Option<Instant>,
    is_any_stuck: bool,
    alert_until: Option<Instant>,
    starvation: Starvation,
}

impl WorkerStates {
    fn interval(&self) -> Duration {
        match self.is_any_stuck {
            _ if self.alert_until.is_some() => ALERT_INTERVAL,
            true => BUSY_INTERVAL,
            false => IDLE_INTERVAL,
        }
    }

    /// Checks all workers. True if processes wait that their own thread does not get to soon.
    fn check(&mut self, shared: &Arc<PoolShared>, now: Instant) -> bool {
        let workers = shared.workers.read().clone();
        let time = self.last_check.replace(now).map(|last_check| now - last_check);
        self.alert_until = self.alert_until.filter(|end| now < *end);
        self.seen.resize(workers.len(), None);
        self.is_any_stuck = false;
        let mut is_held_up = false;
        let mut hogs = 0;
        let is_starved = self.starvation.is_starved(now);
        for (worker, seen) in workers.iter().zip(&mut self.seen) {
            let (slice, before) = (worker.slice(), seen.map(|seen| seen.slice));
            if let (Some(time), Some(before)) = (time, before) {
                worker.note_pace(slice.count_since(before), time);
            }
            is_held_up |= worker.wants_help();
            let is_stuck_in_reactor = worker.is_stuck_in_reactor();
            let seen = Observation::update(seen, slice, slice.is_busy() || is_stuck_in_reactor, now);
            if let Some(stuck_for) = seen.stuck_for(now) {
                self.is_any_stuck = true;
                if is_starved && !worker.is_revoked() && !seen.is_blocked(|| worker.activity.usage()) {
                    continue;
                }
                let delays_others =
                    !worker.is_revoked() && !is_stuck_in_reactor && !shared.injector.is_empty();
                if delays_others && stuck_for >= CONTENDED_SLICE_LIMIT {
                    self.alert_until = Some(now + ALERT);
                }
                // A thread that was woken in the reactor may only wait for a processor.
                let is_alert = self.alert_until.is_some() && !is_stuck_in_reactor;
                if seen.is_hog(stuck_for) {
                    self.alert_until = Some(now + ALERT);
                }
                unblock(
                    shared,
                    worker,
                    seen,
                    stuck_for,
                    if is_alert { ALERT_SLICE_LIMIT } else { SLICE_LIMIT },
                );
                // Not threads in the reactor: all sockets and timers depend on them.
                let is_kept_by_process = worker.is_revoked() && worker.activity.process().is_some();
                hogs += usize::from(is_kept_by_process && seen.competes(stuck_for, &worker.priority));
            }
        }
        match self.is_any_stuck {
            true => self.starvation.stuck(now, cpu_time::of_program),
            false => self.starvation.not_stuck(),
        }
        if hogs > shared.equal_hogs && !is_starved {
            for (worker, seen) in workers.iter().zip(&self.seen) {
                for seen in seen.iter() {
                    seen.lower_priority(worker);
                }
            }
        }
        is_held_up
    }

    /// Resets the estimates before the monitor sleeps.
    fn rest(&mut self, shared: &PoolShared) {
        shared.workers.read().iter().for_each(|worker| worker.note_pace(0, IDLE_INTERVAL));
        *self = Self { starvation: std::mem::take(&mut self.starvation), ..Self::default() };
    }
}

/// Takes the next process of a blocked worker, and its permit if it is blocked for too long.
fn unblock(
    shared: &Arc<PoolShared>,
    worker: &WorkerHandle,
    seen: &mut Observation,
    stuck_for: Duration,
    slice_limit: Duration,
) {
    if let Some(next) = worker.take_next() {
        shared.queue(next);
    }
    if !worker.is_revoked() && seen.should_revoke(stuck_for, slice_limit, shared.permits.has_standby()) {
        shared.revoke(worker);
    }
}

/// The state of a worker at the last check.
#[derive(Clone, Copy, Debug)]
struct Observation {
    slice: Slice,
    /// When it was first found in this slice, and busy.
    since: Instant,
    /// How long it was blocked at the last check.
    stuck_for: Duration,
    /// When to try again to take its permit, by how long it has been blocked.
    retry: Duration,
    /// Whether it used a processor when that was last checked, and when to check again.
    competes: bool,
    check: Duration,
    /// Its CPU time, which is read only while the program is starved, and whether that has shown it to be
    /// blocked.
    suspicion: Option<Suspicion>,
    is_blocked: bool,
}

impl Observation {
    /// Records another check.
    fn update(seen: &mut Option<Observation>, slice: Slice, is_busy: bool, now: Instant) -> &mut Observation {
        let since = now;
        let zero = Duration::ZERO;
        let new = Observation {
            slice,
            since,
            stuck_for: zero,
            retry: zero,
            competes: false,
            check: zero,
            suspicion: None,
            is_blocked: false,
        };
        let same = seen.filter(|seen| is_busy && seen.slice == slice);
        seen.insert(same.unwrap_or(new))
    }

    /// How long it has been blocked, if it was at an earlier check.
    fn stuck_for(&self, now: Instant) -> Option<Duration> {
        (now > self.since).then(|| now - self.since)
    }

    /// Whether it computes or sleeps, and does not just wait for a processor.
    fn is_blocked(&mut self, usage: impl FnOnce() -> Option<Usage>) -> bool {
        match &mut self.suspicion {
            _ if self.is_blocked => {}
            Some(suspicion) => self.is_blocked = suspicion.is_confirmed(usage(), SLICE_LIMIT),
            None => self.suspicion = Some(Suspicion::begin(usage())),
        }
        self.is_blocked
    }

    /// Whether it has just passed the limit; true once.
    fn is_hog(&mut self, stuck_for: Duration) -> bool {
        std::mem::replace(&mut self.stuck_for, stuck_for) < SLICE_LIMIT && stuck_for >= SLICE_LIMIT
    }

    /// Whether its permit should pass to another thread now.
    fn should_revoke(&mut self, stuck_for: Duration, slice_limit: Duration, has_standby: bool) -> bool {
        let is_due = stuck_for >= slice_limit && (has_standby || stuck_for >= self.retry);
        if is_due {
            self.retry = stuck_for + RETRY;
        }
        is_due
    }

    /// Whether it competes with the other threads for the processors. That reads a file, so it is checked
    /// ever more seldom.
    fn competes(&mut self, stuck_for: Duration, priority: &ThreadPriority) -> bool {
        if stuck_for >= self.check {
            (self.competes, self.check) = (priority.competes(), 2 * stuck_for);
        }
        self.competes
    }

    /// Lowers its priority, if it competes and is still blocked.
    fn lower_priority(&self, worker: &WorkerHandle) {
        if self.competes {
            worker.priority.lower(|| self.slice.is_busy() && worker.slice() == self.slice);
        }
    }
}

/// The state of the reactor at the last check.
#[derive(Default)]
struct ReactorState {
    polls: u32,
    /// Since when it has neither been polled nor waited for events.
    kept_since: Option<(Instant, Suspicion)>,
    reports: usize,
}

impl ReactorState {
    fn check(&mut self, shared: &PoolShared) {
        let reactor = &shared.reactor;
        let before = self.polls;
        self.polls = reactor.polls();
        let has_looked = self.polls != before;
        let is_unattended = reactor.is_unattended();
        if !has_looked && !is_unattended && !reactor.is_waiting() {
            // It runs tokio tasks: an interrupt has it polled between two of them.
            reactor.interrupt();
            self.report(reactor);
            return;
        }
        (self.kept_since, self.reports) = (None, 0);
        if is_unattended && shared.idle.count() > 0 {
            // Threads that fell asleep while a busy thread polled the reactor are not in it. One that is
            // woken and finds no work drives it.
            shared.wake_one();
        } else if is_unattended && !has_looked {
            // Busy threads poll it now and then, and have to be told when their slices are long.
            shared.is_poll_due.store(true, Ordering::Relaxed);
        }
    }

    /// Reports a tokio task that blocks the reactor, unless the thread only waits for a processor.
    fn report(&mut self, reactor: &Reactor) {
        let (since, suspicion) =
            self.kept_since.get_or_insert_with(|| (Instant::now(), Suspicion::begin(reactor.usage())));
        if let Some((bound, report)) = REPORTS.get(self.reports)
            && since.elapsed() >= *bound
            && suspicion.is_confirmed(reactor.usage(), *bound)
            && !suspicion.is_excused(*bound, since.elapsed())
        {
            self.reports += 1;
            let task = reactor.task();
            watchdog::report(move || report(task, *bound));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The times, in ms, at which a worker loses its permit, given the slice that it is in at each check.
    fn relieved_at(polls: &[(u64, Slice)], slice_limit: impl Fn(u64) -> Duration) -> Vec<u64> {
        let began = Instant::now();
        let mut seen = None;
        let relieved = polls.iter().filter(|(at, slice)| {
            let now = began + Duration::from_millis(*at);
            let seen = Observation::update(&mut seen, *slice, slice.is_busy(), now);
            seen.stuck_for(now)
                .is_some_and(|stuck_for| seen.should_revoke(stuck_for, slice_limit(*at), false))
        });
        relieved.map(|(at, _)| *at).collect()
    }

    #[test]
    fn a_blocked_thread_loses_its_permit_and_failed_attempts_are_repeated() {
        let polls: Vec<_> = (0..2_500).map(|at| (at, Slice::busy(3))).collect();
        assert_eq!(relieved_at(&polls, |_| SLICE_LIMIT), [4, 1_004, 2_004]);
    }

    #[test]
    fn a_thread_that_makes_progress_or_sleeps_keeps_its_permit() {
        let busy: Vec<_> = (0..100).map(|at| (at, Slice::busy(at / 3))).collect();
        assert_eq!(relieved_at(&busy, |_| SLICE_LIMIT), []);
        let asleep: Vec<_> = (0..100).map(|at| (at, Slice::free(3))).collect();
        assert_eq!(relieved_at(&asleep, |_| SLICE_LIMIT), []);
    }

    /// Regression test: the permit was taken a second late, because the check was missed at which it was due.
    #[test]
    fn a_thread_blocked_before_the_alert_is_found_during_it() {
        let polls: Vec<_> = (0..100).map(|at| (at, Slice::busy(3))).collect();
        let slice_limit = |at| if at < 3 { SLICE_LIMIT } else { ALERT_SLICE_LIMIT };
        assert_eq!(relieved_at(&polls, slice_limit), [3]);
    }
}
