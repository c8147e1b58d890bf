//! Samples the allocations of [`Allocator`](crate::Allocator), and keeps a sample until its block is freed.
//!
//! Each thread counts down the bytes that it allocates, from a random distance, and samples the allocation
//! that reaches zero. So each byte has the same chance, and a sample stands for a known number of bytes.
//!
//! A free has to learn cheaply that its block has no sample. It reads one counter of a table that is indexed
//! by a hash of the address, and takes a lock only if that counter is not zero.
//!
//! This code runs within the allocator. Its locks are those of the standard library, which need no
//! thread-local, and its own allocations are not sampled.
#![cfg_attr(not(feature = "allocator"), allow(dead_code, reason = "only the allocator takes samples"))]

use std::{
    cell::Cell,
    collections::{BTreeMap, HashMap},
    hash::BuildHasher,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering::Relaxed},
    },
};

use foldhash::fast::FixedState;

use super::{Frame, raw, symbols};
use crate::{
    pid::ProcessId,
    process_table::{self, Origin},
    scheduler::current,
};

/// The mean number of allocated bytes between two samples.
pub const HEAP_SAMPLE_BYTES: usize = 1_000_000;

const COUNTER_BITS: u32 = 18;
const SHARDS: usize = 64;

/// The number of samples for each hash of an address. A counter that has reached its maximum stays there.
static COUNTERS: [AtomicU8; 1 << COUNTER_BITS] = [const { AtomicU8::new(0) }; 1 << COUNTER_BITS];
/// The samples by address. The lock of a shard also orders the changes of its counters.
static SAMPLES: [Mutex<BTreeMap<usize, Arc<Sample>>>; SHARDS] =
    [const { Mutex::new(BTreeMap::new()) }; SHARDS];
static IS_INSTALLED: AtomicBool = AtomicBool::new(false);
/// The threads that have allocated. Each gets other random distances.
static THREADS: AtomicU64 = AtomicU64::new(0);

thread_local! {
    static BYTES_LEFT: Cell<usize> = const { Cell::new(0) };
    /// The state of the random distances. It is zero before the thread's first allocation.
    static RANDOM: Cell<u64> = const { Cell::new(0) };
    static IS_PAUSED: Cell<bool> = const { Cell::new(false) };
    static HAS_LOCK: Cell<bool> = const { Cell::new(false) };
}

struct Sample {
    /// The bytes that it stands for.
    bytes: f64,
    process: Option<(ProcessId, Origin)>,
    addresses: Vec<usize>,
}

/// The estimated bytes that one process has allocated at one place, and that are not freed.
#[derive(Debug)]
pub struct HeapSample {
    /// The estimate.
    pub bytes: f64,
    /// The process, which may have ended, and its type. `None` outside of processes.
    pub process: Option<(ProcessId, &'static str)>,
    /// The [place](super::place_in) of the allocation.
    pub place: Option<Frame>,
}

/// The samples of the heap. `None` if the program has another allocator.
pub fn heap() -> Option<Vec<HeapSample>> {
    if !IS_INSTALLED.load(Relaxed) {
        return None;
    }
    let mut samples = Vec::new();
    for shard in 0..SHARDS {
        // A new list: `samples` could free a sampled block when it grows.
        samples.extend(with_shard(shard, |samples| Vec::from_iter(samples.values().cloned())));
    }
    let mut places = HashMap::new();
    let mut heap = Vec::new();
    for Sample { bytes, process, addresses } in samples.iter().map(|sample| &**sample) {
        let place =
            places.entry(addresses).or_insert_with(|| super::place_in(&symbols::resolve(addresses)).cloned());
        let process = process.and_then(|(id, origin)| Some((id, (origin.initial_call()?.name)())));
        heap.push(HeapSample { bytes: *bytes, process, place: place.clone() });
    }
    Some(heap)
}

/// Is called after an allocation, which has failed if its address is zero.
#[inline]
pub(crate) fn note_allocated(address: usize, bytes: usize) {
    match BYTES_LEFT.get().checked_sub(bytes) {
        Some(left) => BYTES_LEFT.set(left),
        None => take_sample(address, bytes),
    }
}

/// Is called before a block is freed, while no other allocation can get its address.
#[inline]
pub(crate) fn note_freed(address: usize) {
    if COUNTERS[hash(address)].load(Relaxed) != 0 {
        remove_sample(address);
    }
}

/// Runs code of the tools themselves, whose memory is not the program's.
pub(super) fn without_samples<R>(code: impl FnOnce() -> R) -> R {
    struct Resume(bool);
    impl Drop for Resume {
        fn drop(&mut self) {
            IS_PAUSED.set(self.0);
        }
    }
    let _resume = Resume(IS_PAUSED.replace(true));
    code()
}

#[cold]
#[inline(never)]
fn take_sample(address: usize, bytes: usize) {
    let is_first = RANDOM.get() == 0;
    BYTES_LEFT.set(next_distance());
    if is_first {
        IS_INSTALLED.store(true, Relaxed);
        return note_allocated(address, bytes);
    }
    if address == 0 || IS_PAUSED.get() {
        return;
    }
    without_samples(|| {
        let process = current::id().and_then(|id| Some((id, process_table::origin(id)?)));
        let sample = Arc::new(Sample { bytes: weight(bytes), process, addresses: raw::return_addresses() });
        with_shard(hash(address) % SHARDS, |samples| {
            samples.insert(address, sample);
            let counter = &COUNTERS[hash(address)];
            counter.store(counter.load(Relaxed).saturating_add(1), Relaxed);
        });
    });
}

#[cold]
#[inline(never)]
fn remove_sample(address: usize) {
    // Under a lock, only blocks of this module are freed, and those have no samples.
    if HAS_LOCK.get() {
        return;
    }
    with_shard(hash(address) % SHARDS, |samples| {
        let counter = &COUNTERS[hash(address)];
        if samples.remove(&address).is_some() && counter.load(Relaxed) != u8::MAX {
            counter.fetch_sub(1, Relaxed);
        }
    });
}

fn with_shard<R>(shard: usize, change: impl FnOnce(&mut BTreeMap<usize, Arc<Sample>>) -> R) -> R {
    HAS_LOCK.set(true);
    let result =
        without_samples(|| change(&mut SAMPLES[shard].lock().unwrap_or_else(PoisonError::into_inner)));
    HAS_LOCK.set(false);
    result
}

#[inline]
fn hash(address: usize) -> usize {
    ((address as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (64 - COUNTER_BITS)) as usize
}

/// The bytes that the sample of a block stands for: its size, divided by its chance to be sampled.
fn weight(bytes: usize) -> f64 {
    let bytes = bytes as f64;
    bytes / -(-bytes / HEAP_SAMPLE_BYTES as f64).exp_m1()
}

/// Draws from an exponential distribution.
fn next_distance() -> usize {
    let mut random = match RANDOM.get() {
        0 => FixedState::with_seed(0).hash_one(THREADS.fetch_add(1, Relaxed)) | 1,
        random => random,
    };
    // xorshift, which never reaches zero.
    random ^= random << 13;
    random ^= random >> 7;
    random ^= random << 17;
    RANDOM.set(random);
    let uniform = ((random >> 11) + 1) as f64 / (1_u64 << 53) as f64;
    (-uniform.ln() * HEAP_SAMPLE_BYTES as f64) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn y6_samples_estimate_blocks_of_any_size_without_a_bias() {
        const TOTAL: usize = 10_000 * HEAP_SAMPLE_BYTES;
        RANDOM.set(1);
        for bytes in [50_000, HEAP_SAMPLE_BYTES, 20 * HEAP_SAMPLE_BYTES] {
            let sampled = (0..TOTAL / bytes).filter(|_| next_distance() < bytes).count();
            let ratio = sampled as f64 * weight(bytes) / TOTAL as f64;
            assert!((0.97..1.03).contains(&ratio), "blocks of {bytes} bytes: {ratio}");
        }
    }
}
