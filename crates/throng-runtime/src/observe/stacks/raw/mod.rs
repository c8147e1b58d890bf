//! The unsafe code of stacks: the probe's waker, backtraces without a lock, and [signals](signal).
//!
//! # Why this is sound
//!
//! The probe's waker points to a [`Probe`] on the stack of [`with_probe`], which lends the waker only by
//! reference, for the time of one call. A clone of it is a clone of the real waker, so no value that outlives
//! the call has that address. Nobody owns the probe's waker, so its `wake` and `drop` are never called. The
//! `Probe` is only read, and is `Sync`, so the reference may be used by other threads.
//!
//! `backtrace::trace_unsynchronized` needs a lock only on Windows, whose library for stacks is not
//! thread-safe. There the function with the lock is used. Elsewhere that lock would make a worker wait for a
//! thread that resolves symbols, and an allocation of that thread wait for itself.

#[cfg(all(target_os = "linux", target_arch = "x86_64", not(miri)))]
pub(super) mod signal;

use std::{
    mem::ManuallyDrop,
    ptr,
    task::{Context, RawWaker, RawWakerVTable, Waker},
};

use super::FRAMES_MAX;

static PROBE: RawWakerVTable = RawWakerVTable::new(clone, wake, wake, |_| ());

struct Probe<'a> {
    waker: &'a Waker,
    on_clone: fn(),
}

/// Calls `poll` with a waker that acts as `waker`, and calls `on_clone` when it is cloned.
pub(super) fn with_probe<R>(waker: &Waker, on_clone: fn(), poll: impl FnOnce(&mut Context<'_>) -> R) -> R {
    let probe = Probe { waker, on_clone };
    // SAFETY: the functions of the table take the address of a `Probe`, which outlives this waker.
    let lent = ManuallyDrop::new(unsafe { Waker::new(ptr::from_ref(&probe).cast(), &PROBE) });
    poll(&mut Context::from_waker(&lent))
}

#[inline]
pub(super) fn is_probe(waker: &Waker) -> bool {
    ptr::eq(waker.vtable(), &PROBE)
}

/// # Safety
///
/// `probe` is the address of a live `Probe`.
unsafe fn clone(probe: *const ()) -> RawWaker {
    // SAFETY: the caller passes the address of a live `Probe`.
    let probe = unsafe { &*probe.cast::<Probe<'_>>() };
    (probe.on_clone)();
    let clone = ManuallyDrop::new(probe.waker.clone());
    RawWaker::new(clone.data(), clone.vtable())
}

/// # Safety
///
/// `probe` is the address of a live `Probe`.
unsafe fn wake(probe: *const ()) {
    // SAFETY: the caller passes the address of a live `Probe`.
    unsafe { &*probe.cast::<Probe<'_>>() }.waker.wake_by_ref();
}

/// The return addresses of this thread's stack, innermost first.
pub(super) fn return_addresses() -> Vec<usize> {
    let mut addresses = Vec::new();
    let add = |frame: &backtrace::Frame| {
        addresses.push(frame.ip().addr());
        addresses.len() < FRAMES_MAX
    };
    if cfg!(windows) {
        backtrace::trace(add);
    } else {
        // SAFETY: the unwinder of other systems is thread-safe, as panics use it too.
        unsafe { backtrace::trace_unsynchronized(add) };
    }
    addresses
}

#[cfg(test)]
mod tests {
    use std::{
        sync::{
            Arc,
            atomic::{AtomicUsize, Ordering::Relaxed},
        },
        task::Wake,
    };

    use super::*;

    #[derive(Default)]
    struct Wakes(AtomicUsize);

    impl Wake for Wakes {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Relaxed);
        }
    }

    #[test]
    fn y4_a_probe_forwards_wake_ups_and_its_clones_outlive_it() {
        static CLONES: AtomicUsize = AtomicUsize::new(0);
        let count_clone = || {
            CLONES.fetch_add(1, Relaxed);
        };
        let wakes = Arc::new(Wakes::default());
        let waker = Waker::from(wakes.clone());
        let kept = with_probe(&waker, count_clone, |outer| {
            assert!(is_probe(outer.waker()));
            outer.waker().wake_by_ref();
            with_probe(outer.waker(), count_clone, |inner| inner.waker().clone())
        });
        drop(waker);
        assert!(!is_probe(&kept));
        kept.wake();
        assert_eq!((wakes.0.load(Relaxed), CLONES.load(Relaxed), Arc::strong_count(&wakes)), (2, 2, 1));
    }
}
