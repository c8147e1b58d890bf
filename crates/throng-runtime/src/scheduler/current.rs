//! The process that runs on this thread.

use std::{cell::Cell, task::Waker};

use crate::{pid::ProcessId, sync::thread_local};

/// The state of a thread that runs processes.
struct CurrentProcess {
    /// The bits of its id, or zero. One word, because reading two halves that were just written stalls the
    /// processor.
    process: Cell<u64>,
    /// The address in the process' own waker.
    polled_by: Cell<usize>,
    /// The process woke itself: it yields.
    has_yielded: Cell<bool>,
    /// The slot that this thread has sent most to while its process was awake, and its lead over all others
    /// (Boyer-Moore majority).
    busiest_receiver: Cell<(u32, u32)>,
    /// The messages that this thread has sent to processes that were awake.
    sends: Cell<u32>,
}

thread_local! {
    static CURRENT: CurrentProcess = const {
        CurrentProcess {
            process: Cell::new(0),
            polled_by: Cell::new(0),
            has_yielded: Cell::new(false),
            busiest_receiver: Cell::new((0, 0)),
            sends: Cell::new(0),
        }
    };
}

/// Runs `code` as this process, which `waker` wakes.
#[inline]
pub(crate) fn enter<R>(process: ProcessId, waker: &Waker, code: impl FnOnce() -> R) -> R {
    struct Leave(u64, usize);
    impl Drop for Leave {
        fn drop(&mut self) {
            CURRENT.with(|current| {
                current.process.set(self.0);
                current.polled_by.set(self.1);
            });
        }
    }
    let _before = CURRENT.with(|current| {
        Leave(current.process.replace(process.to_bits()), current.polled_by.replace(waker.data().addr()))
    });
    code()
}

/// Notes a wake-up of a process that is awake already.
pub(crate) fn note_wake(process: ProcessId) {
    let _ = CURRENT.try_with(|current| {
        if current.process.get() == process.to_bits() {
            current.has_yielded.set(true);
        }
    });
}

/// Whether the last process of this thread yielded: it woke itself and could go on. Resets the flag.
pub(crate) fn take_yielded() -> bool {
    CURRENT.with(|current| current.has_yielded.take())
}

/// Notes messages to the process in this slot, which is busy. `weight` is their cost between cores, counted
/// in single messages.
#[inline]
pub(crate) fn note_sends(receiver: u32, messages: u32, weight: u32) {
    let _ = CURRENT.try_with(|current| {
        current.sends.set(current.sends.get().wrapping_add(messages));
        current.busiest_receiver.set(match current.busiest_receiver.get() {
            (busiest, lead) if busiest == receiver => (busiest, lead.wrapping_add(weight)),
            (busiest, lead) if lead >= weight => (busiest, lead - weight),
            (_, lead) => (receiver, weight - lead),
        });
    });
}

/// The number of messages that were [noted](note_sends) in this slice. Only worker threads reset it after
/// each.
#[inline]
pub(crate) fn sends() -> u32 {
    CURRENT.try_with(|current| current.sends.get()).unwrap_or(0)
}

/// As [`sends`], and resets the number.
#[inline]
pub(crate) fn take_sends() -> u32 {
    CURRENT.try_with(|current| current.sends.take()).unwrap_or(0)
}

/// The slot that this thread has [sent](note_sends) most to since the last call, and how many messages more
/// than to all others.
pub(super) fn take_busiest_receiver() -> (u32, u32) {
    CURRENT.with(|current| current.busiest_receiver.take())
}

/// The process that runs on this thread.
#[inline]
pub(crate) fn id() -> Option<ProcessId> {
    ProcessId::from_bits(CURRENT.try_with(|current| current.process.get()).ok()?)
}

/// Whether this waker is the running process' own, and not one of a nested executor such as
/// `FuturesUnordered`.
pub(crate) fn is_polled_by(waker: &Waker) -> bool {
    let is_its_own = |current: &CurrentProcess| {
        current.process.get() != 0 && current.polled_by.get() == waker.data().addr()
    };
    CURRENT.try_with(is_its_own).unwrap_or(false)
}
