//! Parks and wakes an idle thread.
//!
//! The thread sleeps on a condition variable or in the reactor.
//!
//! A notification is kept until the thread [resets](Parker::reset) it, so one that comes before the thread
//! sleeps wakes it as well. While all threads sleep, one of them is in the reactor: a thread that finds it
//! occupied sleeps on its condition variable, and the thread that leaves it is awake and will return.

use std::{sync::PoisonError, time::Duration};

use crate::sync::{
    AtomicBool, Ordering,
    modelled::{Condvar, Mutex, MutexGuard},
};

#[derive(Default)]
pub(super) struct Parker {
    is_notified: Mutex<bool>,
    unpark: Condvar,
    /// It sleeps in the reactor, or is about to.
    is_driving: AtomicBool,
}

impl Parker {
    /// Sleeps until notified. `sleep_in_reactor` does so in the reactor, and checks
    /// [`is_notified`](Parker::is_notified) at each interrupt; it returns false at once if another thread is
    /// there.
    pub(super) fn park(&self, sleep_in_reactor: impl FnOnce() -> bool) {
        self.is_driving.store(true, Ordering::Relaxed);
        let has_driven = sleep_in_reactor();
        self.is_driving.store(false, Ordering::Relaxed);
        if !has_driven {
            self.wait();
        }
    }

    /// Sleeps until notified, on the condition variable.
    pub(super) fn wait(&self) {
        let mut is_notified = self.lock();
        while !*is_notified {
            is_notified = self.unpark.wait(is_notified).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// As [`wait`](Parker::wait), for at most `time`, perhaps less. False if it was not notified.
    pub(super) fn wait_timeout(&self, time: Duration) -> bool {
        let mut is_notified = self.lock();
        if !*is_notified {
            is_notified =
                self.unpark.wait_timeout(is_notified, time).unwrap_or_else(PoisonError::into_inner).0;
        }
        *is_notified
    }

    /// Notifies the thread. True if the caller has to [interrupt](super::Reactor::interrupt) the reactor for
    /// that.
    pub(super) fn unpark(&self) -> bool {
        let mut is_notified = self.lock();
        *is_notified = true;
        // Under the lock: a thread that enters the reactor later checks for a notification after it has set
        // the flag.
        let is_driving = self.is_driving();
        drop(is_notified);
        if !is_driving {
            self.unpark.notify_one();
        }
        is_driving
    }

    pub(super) fn is_notified(&self) -> bool {
        *self.lock()
    }

    /// Clears the notification; called by the thread before it checks for work.
    pub(super) fn reset(&self) {
        *self.lock() = false;
    }

    /// Whether the thread is in the reactor, or about to be.
    pub(super) fn is_driving(&self) -> bool {
        self.is_driving.load(Ordering::Relaxed)
    }

    fn lock(&self) -> MutexGuard<'_, bool> {
        // A panic while the lock was held leaves the flag intact.
        self.is_notified.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    #[cfg(not(throng_loom))]
    use std::{sync::Arc, thread};

    #[cfg(throng_loom)]
    use loom::{sync::Arc, thread};

    use super::*;
    use crate::sync::check;

    /// Without loom.
    const ROUNDS: usize = 2_000;

    /// As the real one: one thread at a time is in there, and looks up when it rings. What happens outside is
    /// a flag.
    #[derive(Default)]
    struct Reactor {
        driver: Mutex<()>,
        has_rung: Mutex<bool>,
        interrupt: Condvar,
        has_happened: AtomicBool,
    }

    impl Reactor {
        fn sleep_in_reactor(&self, is_shut_down: impl Fn() -> bool) -> bool {
            let Ok(_held) = self.driver.try_lock() else { return false };
            while !is_shut_down() && !self.has_happened.load(Ordering::Acquire) {
                let mut has_rung = self.has_rung.lock().unwrap();
                while !*has_rung {
                    has_rung = self.interrupt.wait(has_rung).unwrap();
                }
                *has_rung = false;
            }
            true
        }

        fn interrupt(&self) {
            *self.has_rung.lock().unwrap() = true;
            self.interrupt.notify_one();
        }
    }

    #[derive(Default)]
    struct World {
        parkers: [Parker; 2],
        reactor: Reactor,
    }

    impl World {
        fn unpark(&self, thread: usize) {
            if self.parkers[thread].unpark() {
                self.reactor.interrupt();
            }
        }

        fn sleep(&self, thread: usize) {
            let parker = &self.parkers[thread];
            parker.park(|| self.reactor.sleep_in_reactor(|| parker.is_notified()));
            parker.reset();
        }
    }

    /// Where a call were lost, all would wait for ever, which loom reports.
    #[test]
    fn a_notification_wakes_a_thread_on_its_condvar_or_in_the_reactor() {
        check(ROUNDS, || {
            let world = Arc::new(World::default());
            let threads = [0, 1].map(|thread| {
                let world = world.clone();
                thread::spawn(move || world.sleep(thread))
            });
            world.unpark(0);
            world.unpark(1);
            for thread in threads {
                thread.join().unwrap();
            }
        });
    }

    /// One thread leaves it for something else and comes back, while another falls asleep.
    #[test]
    fn one_thread_stays_in_the_reactor_while_all_sleep() {
        check(ROUNDS, || {
            let world = Arc::new(World::default());
            let threads = [0, 1].map(|thread| {
                let world = world.clone();
                thread::spawn(move || {
                    while !world.reactor.has_happened.load(Ordering::Acquire) {
                        world.sleep(thread);
                    }
                    // The thread that was in the reactor wakes the other one, as it would for work.
                    world.unpark(1 - thread);
                })
            });
            world.unpark(0);
            world.reactor.has_happened.store(true, Ordering::Release);
            world.reactor.interrupt();
            for thread in threads {
                thread.join().unwrap();
            }
        });
    }
}
