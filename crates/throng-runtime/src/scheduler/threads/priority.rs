//! Lowers the priority of threads that a process blocks.
//!
//! This leaves more processor time to the other threads.
//!
//! It costs the process nothing while a processor is free. Otherwise it gets about a tenth of another
//! thread's share, and the others run within a fraction of a millisecond instead of waiting for the end of
//! its time slice. Threads and programs that the process starts in the meantime keep the lower priority, so
//! this is done only with many blocked threads, or on request.

use std::sync::OnceLock;

use parking_lot::Mutex;

use self::system::Thread;

/// The priority of one thread.
#[derive(Default)]
pub(super) struct ThreadPriority {
    thread: OnceLock<Thread>,
    is_lowered: Mutex<bool>,
}

impl ThreadPriority {
    /// Called by the thread itself when it starts.
    pub(super) fn begin(&self) {
        self.thread.get_or_init(Thread::current);
    }

    /// Whether the thread runs or waits for a processor. Reads a file.
    pub(super) fn competes(&self) -> bool {
        self.thread.get().is_some_and(Thread::is_busy)
    }

    /// Lowers it, if `is_kept` still says that a process blocks the thread.
    pub(super) fn lower(&self, is_kept: impl FnOnce() -> bool) {
        let Some(thread) = self.thread.get() else { return };
        let mut is_lowered = self.is_lowered.lock();
        if !*is_lowered && is_kept() {
            *is_lowered = thread.lower();
        }
    }

    /// Called by the thread itself when its process returned. False if the system does not permit it: a
    /// thread without the right to raise priorities cannot undo this, and is not used any more.
    pub(super) fn restore(&self) -> bool {
        let mut is_lowered = self.is_lowered.lock();
        *is_lowered = *is_lowered && !self.thread.get().is_some_and(Thread::restore);
        !*is_lowered
    }
}

#[cfg(target_os = "linux")]
mod system {
    use std::fs;

    use rustix::{
        process::{Pid, getpriority_process, setpriority_process},
        thread::gettid,
    };

    /// About a tenth of a normal thread's share.
    const STEPS_DOWN: i32 = 10;
    const LOWEST: i32 = 19;

    /// A thread of this program. Linux has a priority for each.
    pub(super) struct Thread {
        id: Pid,
        usual: i32,
    }

    impl Thread {
        pub(super) fn current() -> Self {
            let id = gettid();
            Self { id, usual: getpriority_process(Some(id)).unwrap_or_default() }
        }

        /// Whether it runs or waits for a processor.
        pub(super) fn is_busy(&self) -> bool {
            let stat = fs::read_to_string(format!("/proc/self/task/{}/stat", self.id)).unwrap_or_default();
            // Its name, in brackets, may contain anything; its state follows.
            stat.rsplit(") ").next().is_some_and(|rest| rest.starts_with('R'))
        }

        pub(super) fn lower(&self) -> bool {
            setpriority_process(Some(self.id), (self.usual + STEPS_DOWN).min(LOWEST)).is_ok()
        }

        pub(super) fn restore(&self) -> bool {
            setpriority_process(Some(self.id), self.usual).is_ok()
        }
    }
}

/// Other systems: priorities are not changed.
#[cfg(not(target_os = "linux"))]
mod system {
    pub(super) struct Thread;

    impl Thread {
        pub(super) fn current() -> Self {
            Self
        }

        pub(super) fn is_busy(&self) -> bool {
            false
        }

        pub(super) fn lower(&self) -> bool {
            false
        }

        pub(super) fn restore(&self) -> bool {
            true
        }
    }
}

#[cfg(all(test, target_os = "linux", not(miri)))]
mod tests {
    use std::thread;

    use rustix::process::getpriority_process;

    use super::*;

    #[test]
    fn a_lowered_priority_is_restored_or_reported() {
        let done = thread::spawn(|| {
            let priority = ThreadPriority::default();
            priority.begin();
            let nice = || getpriority_process(None).unwrap();
            let usual = nice();
            priority.lower(|| false);
            assert_eq!(nice(), usual, "it was let go before");
            priority.lower(|| true);
            assert!(nice() > usual || usual == 19);
            assert_eq!(priority.restore(), nice() == usual);
        });
        done.join().unwrap();
    }
}
