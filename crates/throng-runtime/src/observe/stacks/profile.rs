//! Samples the stacks of all threads for a time.
//!
//! A sample stands for an interval in which a thread has computed, or has slept within a process.

use std::{
    collections::HashMap,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use super::{Frame, SampleError, ThreadSample, symbols, threads::ThreadSampler};
use crate::{observe::introspect, pid::ProcessId, process_table::Origin, scheduler::activity, timer};

/// The time that one sample stands for. No kernel has a longer tick.
pub const SAMPLE_INTERVAL: Duration = Duration::from_millis(10);
/// The pause between two collections of samples.
const COLLECT_INTERVAL: Duration = Duration::from_millis(2);
/// The pause between two searches for new threads.
const THREADS_INTERVAL: Duration = Duration::from_millis(100);
/// Further stacks are counted together, without frames.
const STACKS_MAX: usize = 20_000;

/// The samples of one stack.
#[derive(Debug)]
pub struct StackSamples {
    /// The type of the process. `None` outside of processes.
    pub runs: Option<&'static str>,
    /// The label of the process.
    pub label: Option<Arc<str>>,
    /// The type of the message that it handled.
    pub message: Option<&'static str>,
    /// The frames, innermost first.
    pub frames: Vec<Frame>,
    /// The number of samples.
    pub count: usize,
}

#[derive(Default, PartialEq, Eq, Hash)]
struct StackKey {
    runs: Option<&'static str>,
    label: Option<Arc<str>>,
    message: Option<&'static str>,
    addresses: Vec<usize>,
}

/// Samples for this time, or until `is_cancelled`. `is_wanted` gets each sample's process, with its type.
///
/// # Errors
///
/// If this platform or this program does not allow samples.
pub fn profile(
    time: Duration,
    is_wanted: impl Fn(Option<(ProcessId, &'static str)>) -> bool,
    is_cancelled: impl Fn() -> bool,
) -> Result<Vec<StackSamples>, SampleError> {
    let mut sampler = ThreadSampler::new(SAMPLE_INTERVAL)?;
    let mut counts = HashMap::<StackKey, usize>::new();
    let mut search_at = Instant::now();
    let mut sleepers_at = Instant::now();
    let end = timer::later(Instant::now(), time);
    while Instant::now() < end && !is_cancelled() {
        if Instant::now() >= search_at {
            sampler.watch_all()?;
            search_at = Instant::now() + THREADS_INTERVAL;
        }
        thread::sleep(COLLECT_INTERVAL);
        let mut samples = sampler.take_samples();
        if Instant::now() >= sleepers_at {
            samples.extend(
                activity::busy_threads().iter().filter_map(|thread| sampler.sample_if_asleep(thread)),
            );
            sleepers_at += SAMPLE_INTERVAL;
        }
        for sample in samples {
            let runs = sample.origin.and_then(Origin::initial_call).map(|call| (call.name)());
            let process = sample.process.zip(runs);
            if is_wanted(process) {
                count(&mut counts, sample, process);
            }
        }
    }
    drop(sampler);
    let resolve = |(StackKey { runs, label, message, addresses }, count)| StackSamples {
        runs,
        label,
        message,
        frames: symbols::resolve(&addresses),
        count,
    };
    Ok(counts.into_iter().map(resolve).collect())
}

fn count(
    counts: &mut HashMap<StackKey, usize>,
    sample: ThreadSample,
    process: Option<(ProcessId, &'static str)>,
) {
    let key = StackKey {
        runs: process.map(|(_, runs)| runs),
        label: sample.process.and_then(introspect::label),
        message: sample.message.map(|name| name()),
        addresses: sample.addresses,
    };
    let has_room = counts.len() < STACKS_MAX || counts.contains_key(&key);
    *counts.entry(if has_room { key } else { StackKey::default() }).or_default() += 1;
}
