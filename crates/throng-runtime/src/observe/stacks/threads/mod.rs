//! Samples the stacks of threads, on Linux for x86-64.
//!
//! A thread that computes [copies its own stack](signal) when a timer signals it. A thread that sleeps gets
//! no signal, which could interrupt its system call: its stack is copied from outside.

mod unwind;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io,
    os::unix::fs::FileExt,
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

use parking_lot::Mutex;
use rustix::{io::Errno, thread::gettid};

use self::unwind::{Stack, Unwinder};
use super::{
    SampleError, ThreadSample,
    raw::signal::{self, CpuTimer, STACK_WORDS, Shared},
};
use crate::{process_table, scheduler::activity::ThreadActivity};

/// The tags of the samplers that exist.
static TAGS: Mutex<BTreeSet<u64>> = Mutex::new(BTreeSet::new());

pub(super) struct ThreadSampler {
    shared: &'static Shared,
    unwinder: Unwinder,
    /// The CPU time between two samples of a thread.
    interval: Duration,
    tag: u64,
    timers: BTreeMap<i32, CpuTimer>,
}

impl ThreadSampler {
    pub(super) fn new(interval: Duration) -> Result<ThreadSampler, SampleError> {
        static NEXT_TAG: AtomicU64 = AtomicU64::new(1);
        let shared = signal::install()?;
        let unwinder = Unwinder::new(&shared.memory);
        let tag = NEXT_TAG.fetch_add(1, Ordering::Relaxed);
        TAGS.lock().insert(tag);
        let mut sampler = ThreadSampler { shared, unwinder, interval, tag, timers: BTreeMap::new() };
        // This frees the buffers that late signals of earlier samplers have filled.
        sampler.take_samples();
        Ok(sampler)
    }

    /// Samples this thread from now on, while it computes.
    pub(super) fn watch(&mut self, thread: &ThreadActivity) -> Result<(), SampleError> {
        thread.system_id().map_or(Ok(()), |id| self.start_timer(id))
    }

    /// Samples all other threads that the program has now, while they compute.
    pub(super) fn watch_all(&mut self) -> Result<(), SampleError> {
        let mut threads = BTreeSet::new();
        for entry in fs::read_dir("/proc/self/task")? {
            threads.extend(entry?.file_name().to_str().and_then(|name| name.parse::<i32>().ok()));
        }
        threads.remove(&gettid().as_raw_pid());
        self.timers.retain(|id, _| threads.contains(id));
        threads.into_iter().try_for_each(|id| self.start_timer(id))
    }

    /// The samples of computing threads since the last call.
    pub(super) fn take_samples(&mut self) -> Vec<ThreadSample> {
        let copies = self.shared.take_copies(self.tag, |tag| TAGS.lock().contains(&tag));
        let samples = copies.into_iter().map(|copy| {
            let stack = Stack { start: copy.stack_pointer, words: copy.words };
            let addresses = self.unwinder.unwind(&stack, copy.instruction_pointer, Some(copy.frame_pointer));
            ThreadSample {
                process: copy.process,
                origin: copy.origin,
                message: copy.message,
                addresses,
                is_asleep: false,
            }
        });
        samples.collect()
    }

    /// Samples a thread if it sleeps within a process.
    pub(super) fn sample_if_asleep(&mut self, thread: &ThreadActivity) -> Option<ThreadSample> {
        let slice = thread.slice();
        let process = thread.process()?;
        let origin = process_table::origin(process);
        let message = thread.message_name();
        let id = thread.system_id()?;
        let (stack_pointer, instruction_pointer) = sleeps_at(id)?;
        let bytes = read_memory(&self.shared.memory, stack_pointer, STACK_WORDS * 8).ok()?;
        let has_stayed =
            thread.slice() == slice && sleeps_at(id) == Some((stack_pointer, instruction_pointer));
        if !slice.is_busy() || !has_stayed {
            return None;
        }
        let words = bytes.as_chunks().0.iter().copied().map(u64::from_ne_bytes).collect();
        let addresses =
            self.unwinder.unwind(&Stack { start: stack_pointer, words }, instruction_pointer, None);
        Some(ThreadSample { process: Some(process), origin, message, addresses, is_asleep: true })
    }

    fn start_timer(&mut self, thread: i32) -> Result<(), SampleError> {
        if self.timers.contains_key(&thread) {
            return Ok(());
        }
        match CpuTimer::start(thread, self.interval, self.tag) {
            Ok(timer) => drop(self.timers.insert(thread, timer)),
            // The thread has ended.
            Err(error) if matches!(Errno::from_io_error(&error), Some(Errno::INVAL | Errno::SRCH)) => {}
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }
}

impl Drop for ThreadSampler {
    fn drop(&mut self) {
        TAGS.lock().remove(&self.tag);
    }
}

/// The stack pointer and the instruction pointer of a thread that sleeps in the kernel.
fn sleeps_at(thread: i32) -> Option<(u64, u64)> {
    // The line is `running`, or ends with these two numbers.
    let line = fs::read_to_string(format!("/proc/self/task/{thread}/syscall")).ok()?;
    let mut numbers =
        line.split_whitespace().rev().map(|word| u64::from_str_radix(word.strip_prefix("0x")?, 16).ok());
    let instruction_pointer = numbers.next()??;
    Some((numbers.next()??, instruction_pointer))
}

/// Reads fewer bytes where the memory ends.
fn read_memory(memory: &File, address: u64, bytes_max: usize) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; bytes_max];
    let length = memory.read_at(&mut bytes, address)?;
    bytes.truncate(length);
    Ok(bytes)
}
