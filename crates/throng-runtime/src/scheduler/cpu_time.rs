//! CPU time of a thread.
//!
//! It distinguishes a blocked thread from one that waits for a processor.
//!
//! A thread that makes no progress is either kept busy by its process, or waits for a processor: on a loaded
//! machine, or because of a CPU quota.

use std::time::Duration;

pub(super) use self::system::{Thread, of_program};

/// On a busy machine, a thread can sleep this long on a lock whose holder waits for a processor.
const BUSY_SLEEP_MAX: Duration = Duration::from_millis(250);

/// The CPU time of a thread, and whether it sleeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Usage {
    pub(super) ran: Duration,
    /// It waits for something other than a processor.
    pub(super) is_asleep: bool,
}

/// Decides whether a thread without progress is blocked by its process.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Suspicion {
    /// Its CPU time at the first check, and at the last one.
    first: Option<Duration>,
    last: Option<Duration>,
}

impl Suspicion {
    /// The first check.
    pub(super) fn begin(usage: Option<Usage>) -> Self {
        let ran = usage.map(|usage| usage.ran);
        Self { first: ran, last: ran }
    }

    /// Whether the thread has computed for `bound` since the first check, or has slept since the last one.
    /// True where the system does not tell.
    pub(super) fn is_confirmed(&mut self, usage: Option<Usage>, bound: Duration) -> bool {
        let (Some(first), Some(last), Some(now)) = (self.first, self.last, usage) else { return true };
        self.last = Some(now.ran);
        now.ran.saturating_sub(first) >= bound || (now.is_asleep && now.ran == last)
    }

    /// Whether a confirmed thread has only slept for a time that a busy machine explains. It needs a
    /// replacement, but its code should not be blamed.
    pub(super) fn is_excused(&self, bound: Duration, elapsed: Duration) -> bool {
        let has_slept =
            self.first.zip(self.last).is_some_and(|(first, last)| last.saturating_sub(first) < bound);
        has_slept && elapsed < BUSY_SLEEP_MAX && system::is_busy()
    }
}

#[cfg(all(target_os = "linux", not(miri)))]
mod system {
    use std::{fs, time::Duration};

    use rustix::{
        process::Pid,
        thread::{gettid, sched_getaffinity},
        time::{ClockId, clock_gettime},
    };

    use super::Usage;

    /// The CPU time of all threads of this program.
    pub(crate) fn of_program() -> Option<Duration> {
        clock_gettime(ClockId::ProcessCPUTime).try_into().ok()
    }

    /// Whether the machine has a runnable thread for each processor of this program, besides the caller.
    pub(super) fn is_busy() -> bool {
        // The line is like `0.20 0.18 0.12 3/80 11206`, with 3 runnable threads.
        let line = fs::read_to_string("/proc/loadavg").unwrap_or_default();
        let runnable = line.split([' ', '/']).nth(3).and_then(|count| count.parse().ok()).unwrap_or(0);
        sched_getaffinity(None).is_ok_and(|processors| runnable > processors.count())
    }

    /// A thread of this program.
    #[derive(Clone, Copy, Debug)]
    pub(crate) struct Thread(pub(crate) Pid);

    impl Thread {
        pub(crate) fn current() -> Self {
            Self(gettid())
        }

        /// `None` if the thread has ended or the system does not measure.
        pub(crate) fn usage(self) -> Option<Usage> {
            let read = |file| fs::read_to_string(format!("/proc/self/task/{}/{file}", self.0)).ok();
            let ran = read("schedstat")?.split(' ').next()?.parse().ok().filter(|ran| *ran > 0)?;
            // The thread's name, in brackets, may contain anything; its state follows.
            let is_asleep = !read("stat")?.rsplit(") ").next()?.starts_with('R');
            Some(Usage { ran: Duration::from_nanos(ran), is_asleep })
        }
    }
}

/// Other systems do not tell.
#[cfg(not(all(target_os = "linux", not(miri))))]
mod system {
    use std::time::Duration;

    use super::Usage;

    pub(crate) fn of_program() -> Option<Duration> {
        None
    }

    pub(super) fn is_busy() -> bool {
        false
    }

    #[derive(Clone, Copy, Debug)]
    pub(crate) struct Thread;

    impl Thread {
        pub(crate) fn current() -> Self {
            Self
        }

        pub(crate) fn usage(self) -> Option<Usage> {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BOUND: Duration = Duration::from_millis(10);

    /// The check at which a thread is found to be blocked, by its CPU time in ms at each, and whether it
    /// slept then.
    fn confirmed_at(looks: &[(u64, bool)]) -> Option<usize> {
        let usage =
            |&(ran, is_asleep): &(u64, bool)| Some(Usage { ran: Duration::from_millis(ran), is_asleep });
        let mut suspicion = Suspicion::begin(usage(&looks[0]));
        (1..looks.len()).find(|look| suspicion.is_confirmed(usage(&looks[*look]), BOUND))
    }

    #[test]
    fn a_thread_that_waits_for_a_processor_is_not_blocked() {
        assert_eq!(confirmed_at(&[(100, false); 50]), None);
        // It gets a little now and then.
        assert_eq!(confirmed_at(&[(100, false), (101, false), (101, false), (103, false)]), None);
        // It was about to sleep when it was suspended, and is awake by now.
        assert_eq!(confirmed_at(&[(100, false), (101, true), (102, false), (103, true)]), None);
    }

    #[test]
    fn a_thread_that_computes_or_sleeps_is_blocked() {
        assert_eq!(confirmed_at(&[(100, false), (110, false)]), Some(1));
        assert_eq!(confirmed_at(&[(100, false), (104, false), (108, false), (112, false)]), Some(3));
        assert_eq!(confirmed_at(&[(100, true), (100, true)]), Some(1));
        assert_eq!(confirmed_at(&[(100, false), (101, true), (101, true)]), Some(2));
    }

    #[test]
    fn without_cpu_times_a_thread_counts_as_blocked() {
        assert!(Suspicion::begin(None).is_confirmed(None, BOUND));
    }
}
