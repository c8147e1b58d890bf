//! The list of free slots.
//!
//! Each thread caches some, so that starting and ending processes takes no lock.
//!
//! ```text
//!   a thread that starts processes                     a thread that ends processes
//!   ─────► takes from its cache ◄──a batch── shared ◄──a batch── adds to its cache ◄─────
//! ```
//!
//! If one thread starts processes that another ends, they lock the shared list once per batch. Linking takes
//! no memory: a free slot stores the next one [in place of its origin](origin::link).
//!
//! A thread that finds no free slot takes a new one, though other threads may cache up to two batches each.

use std::{
    cell::Cell,
    iter,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU32, Ordering},
    },
};

use parking_lot::Mutex;

use super::origin;

/// The number of slots that are moved at once.
const BATCH: u32 = 32;

/// The first slot of the shared list.
static SHARED: Mutex<Option<u32>> = Mutex::new(None);
/// Whether the shared list has slots, readable without the lock.
static HAS_SHARED: AtomicBool = AtomicBool::new(false);
static COUNTS: Mutex<FreedCounts> = Mutex::new(FreedCounts { ended_threads: 0, threads: Vec::new() });

/// For each thread, the slots that it freed minus those that it took. Each counter wraps; only the sum is
/// meaningful.
struct FreedCounts {
    /// The sum for threads that have ended.
    ended_threads: u32,
    threads: Vec<Arc<AtomicU32>>,
}

/// The cache of a thread.
struct LocalSlots {
    current: Cell<SlotList>,
    /// A full batch, or empty: a thread that starts and ends processes in turn needs no lock.
    reserve: Cell<SlotList>,
    /// Written by this thread only.
    freed: Arc<AtomicU32>,
}

/// A linked list of free slots.
#[derive(Clone, Copy, Default)]
struct SlotList {
    count: u32,
    first: u32,
    last: u32,
}

thread_local! {
    static LOCAL: LocalSlots = LocalSlots::new();
}

impl LocalSlots {
    fn new() -> Self {
        let freed = Arc::new(AtomicU32::new(0));
        COUNTS.lock().threads.push(freed.clone());
        Self { current: Cell::default(), reserve: Cell::default(), freed }
    }

    fn take(&self) -> Option<u32> {
        let mut slots = Some(self.current.get()).filter(|slots| slots.count > 0).or_else(|| {
            let reserve = self.reserve.take();
            if reserve.count > 0 { Some(reserve) } else { take_shared() }
        })?;
        let slot = slots.first;
        slots.count -= 1;
        slots.first = origin::linked(slot).unwrap_or(slot);
        self.current.set(slots);
        self.add(1_u32.wrapping_neg());
        Some(slot)
    }

    fn put(&self, slot: u32) {
        let mut slots = self.current.get();
        if slots.count == BATCH {
            put_shared(self.reserve.replace(slots));
            slots = SlotList::default();
        }
        origin::link(slot, (slots.count > 0).then_some(slots.first));
        let last = if slots.count == 0 { slot } else { slots.last };
        self.current.set(SlotList { count: slots.count + 1, first: slot, last });
    }

    fn add(&self, by: u32) {
        self.freed.store(self.freed.load(Ordering::Relaxed).wrapping_add(by), Ordering::Relaxed);
    }
}

impl Drop for LocalSlots {
    fn drop(&mut self) {
        put_shared(self.current.take());
        put_shared(self.reserve.take());
        let mut counts = COUNTS.lock();
        counts.ended_threads = counts.ended_threads.wrapping_add(self.freed.load(Ordering::Relaxed));
        counts.threads.retain(|freed| !Arc::ptr_eq(freed, &self.freed));
    }
}

/// A thread that is ending has no cache any more: it returns slots at once.
fn with_local<R>(f: impl Fn(&LocalSlots) -> R) -> R {
    LOCAL.try_with(&f).unwrap_or_else(|_| f(&LocalSlots::new()))
}

fn take_shared() -> Option<SlotList> {
    if !HAS_SHARED.load(Ordering::Relaxed) {
        return None;
    }
    let mut shared = SHARED.lock();
    let first = (*shared)?;
    let batch = iter::successors(Some(first), |&slot| origin::linked(slot)).take(BATCH as usize);
    let (count, last) = batch.fold((0, first), |(count, _), slot| (count + 1, slot));
    *shared = origin::linked(last);
    HAS_SHARED.store(shared.is_some(), Ordering::Relaxed);
    Some(SlotList { count, first, last })
}

fn put_shared(slots: SlotList) {
    if slots.count > 0 {
        let mut shared = SHARED.lock();
        origin::link(slots.last, *shared);
        *shared = Some(slots.first);
        HAS_SHARED.store(true, Ordering::Relaxed);
    }
}

/// Takes a free slot.
pub(super) fn take() -> Option<u32> {
    with_local(LocalSlots::take)
}

/// Counts a process that has ended; [`put_back`] follows when its future is dropped.
pub(super) fn count_freed() {
    with_local(|own| own.add(1));
}

/// Returns a slot to the free list.
pub(super) fn put_back(slot: u32) {
    with_local(|own| own.put(slot));
}

/// The number of free slots; approximate while it changes.
pub(super) fn count() -> u32 {
    let counts = COUNTS.lock();
    let each = counts.threads.iter().map(|freed| freed.load(Ordering::Relaxed));
    // The counters are not read at one instant, so the sum may be negative.
    each.fold(counts.ended_threads, u32::wrapping_add).cast_signed().max(0).cast_unsigned()
}

#[cfg(test)]
mod tests {
    use std::{collections::HashSet, sync::mpsc, thread};

    use crate::{
        pid::ProcessId,
        process_table::{InitialCall, Origin, acquire, slot},
    };

    #[test]
    fn freed_slots_are_reused_by_other_threads_and_never_given_out_twice() {
        let (rounds, batch) = if cfg!(miri) { (10, 5) } else { (3_000, 50) };
        let (hand_over, taken) = mpsc::sync_channel::<Vec<ProcessId>>(4);
        let ends = thread::spawn(move || {
            for id in taken.into_iter().flatten() {
                assert!(slot(id).is(id), "another process has the slot of {id}");
                slot(id).clear(id);
            }
        });
        let starts = [hand_over.clone(), hand_over].map(|hand_over| {
            thread::spawn(move || {
                let mut used = HashSet::new();
                for _ in 0..rounds {
                    let call = InitialCall { name: || "test", bytes: 0 };
                    let ids: Vec<_> = (0..batch).map(|_| acquire(Origin::new(1, call))).collect();
                    let distinct: HashSet<_> = ids.iter().map(|id| id.index()).collect();
                    assert_eq!(distinct.len(), batch, "a slot was given out twice");
                    used.extend(distinct);
                    hand_over.send(ids).unwrap();
                }
                used
            })
        });
        let used: HashSet<_> = starts.into_iter().flat_map(|starts| starts.join().unwrap()).collect();
        ends.join().unwrap();
        // At most seven batches are in transit; the rest is for other tests that run at the same time.
        assert!(cfg!(miri) || used.len() < rounds * batch / 10, "{} slots were used", used.len());
    }
}
