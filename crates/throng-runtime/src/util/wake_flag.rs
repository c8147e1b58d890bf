//! Wake flag: a notification for one task.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    task::{Context, Poll},
};

use atomic_waker::AtomicWaker;

/// A flag that any task may set and one task waits for: the last that polled it.
///
/// If no task waits, the flag stays set for the next poll.
#[derive(Debug, Default)]
pub struct WakeFlag {
    waker: AtomicWaker,
    is_set: AtomicBool,
}

impl WakeFlag {
    /// Sets the flag and wakes the task that waits for it.
    #[inline]
    pub fn wake(&self) {
        self.is_set.store(true, Ordering::Release);
        self.waker.wake();
    }

    /// Ready if the flag was set, and clears it.
    #[inline]
    pub fn poll_woken(&self, cx: &mut Context<'_>) -> Poll<()> {
        if self.take() {
            return Poll::Ready(());
        }
        self.waker.register(cx.waker());
        // The flag may have been set before there was a waker to wake.
        if self.take() { Poll::Ready(()) } else { Poll::Pending }
    }

    /// Registers the task's waker without reading the flag.
    ///
    /// The task has to check its condition after this call and after each wake-up.
    #[inline]
    pub fn register(&self, cx: &mut Context<'_>) {
        self.waker.register(cx.waker());
    }

    #[inline]
    fn take(&self) -> bool {
        self.is_set.load(Ordering::Relaxed) && self.is_set.swap(false, Ordering::Acquire)
    }
}

#[cfg(test)]
mod tests {
    use std::{
        sync::Arc,
        task::{Wake, Waker},
        thread,
    };

    use super::*;

    #[test]
    fn a_flag_that_is_set_twice_is_found_once() {
        let flag = WakeFlag::default();
        let is_woken = || flag.poll_woken(&mut Context::from_waker(Waker::noop())).is_ready();
        assert!(!is_woken());
        flag.wake();
        flag.wake();
        assert!(is_woken());
        assert!(!is_woken());
    }

    #[test]
    fn no_wake_up_is_lost_on_a_task_that_begins_to_wait() {
        struct Unpark(thread::Thread);
        impl Wake for Unpark {
            fn wake(self: Arc<Self>) {
                self.0.unpark();
            }
        }
        const ROUNDS: usize = 20_000;
        let (flag, answer) = (WakeFlag::default(), WakeFlag::default());
        let wait = |flag: &WakeFlag| {
            let waker = Waker::from(Arc::new(Unpark(thread::current())));
            while flag.poll_woken(&mut Context::from_waker(&waker)).is_pending() {
                thread::park();
            }
        };
        thread::scope(|scope| {
            scope.spawn(|| {
                for _ in 0..ROUNDS {
                    wait(&flag);
                    answer.wake();
                }
            });
            for _ in 0..ROUNDS {
                flag.wake();
                wait(&answer);
            }
        });
    }
}
