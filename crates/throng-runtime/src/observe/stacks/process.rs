//! The stack of one process: the `.await`s at which it waits, or the stack of the thread that runs it.

use std::{
    collections::BTreeMap,
    sync::mpsc::RecvTimeoutError,
    thread,
    time::{Duration, Instant},
};

use super::{
    Frame, Owner, SampleError, ThreadSample, place_in,
    probe::{self, Answer, Callee, Waits},
    relevant_frames, symbols,
    threads::ThreadSampler,
};
use crate::{
    observe::introspect::ProcessStatus,
    pid::ProcessId,
    process_table,
    scheduler::activity::{self, ThreadActivity},
};

/// How long a process may take to get a thread.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// The thread of a process that has not answered for this long is sampled.
const PROBE_TIMEOUT: Duration = Duration::from_millis(20);
/// How long a thread may take to get a processor for its sample.
const SAMPLE_TIMEOUT: Duration = Duration::from_secs(1);
/// The kernel rounds this up to its tick.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(1);

/// Where a process is.
#[derive(Debug)]
pub struct ProcessStack {
    /// Its status at that moment.
    pub status: ProcessStatus,
    /// Whether it runs, and its thread sleeps in a system call.
    pub is_blocked: bool,
    /// The type of the message that it handles.
    pub message: Option<&'static str>,
    /// The [relevant frames](relevant_frames) of its thread, or of each future that it awaits.
    pub stacks: Vec<Vec<Frame>>,
    /// The receivers of the calls that it awaits.
    pub callees: Vec<Callee>,
    /// The number of waiting messages of each type, as far as they could be read.
    pub messages: BTreeMap<&'static str, usize>,
    /// Why the stack of a running process is missing.
    pub error: Option<SampleError>,
}

/// Finds where a process is, and blocks for up to ten seconds. `None` if it has ended, or is a proxy.
pub fn stack(process: ProcessId) -> Option<ProcessStack> {
    let began = Instant::now();
    let answers = probe::request(process)?;
    let mut stack = ProcessStack::new();
    while began.elapsed() < ANSWER_TIMEOUT {
        match answers.recv_timeout(PROBE_TIMEOUT) {
            Ok(Answer::Messages(messages)) => stack.messages = messages,
            Ok(Answer::Waits(waits)) => return Some(stack.waiting(waits)),
            Err(_) if !process_table::slot(process).is_alive(process) => return None,
            Err(RecvTimeoutError::Disconnected) => {
                return Some(ProcessStack { status: ProcessStatus::Awaiting, ..stack });
            }
            Err(RecvTimeoutError::Timeout) => {
                let Some(thread) = activity::thread_of(process) else { continue };
                match sample(&thread, process) {
                    Ok(Some(sample)) => return Some(stack.running(&sample)),
                    Ok(None) => {}
                    // It may be about to answer the probe.
                    Err(_) if began.elapsed() < SAMPLE_TIMEOUT => {}
                    Err(error) => return Some(stack.running_without_sample(&thread, error)),
                }
            }
        }
    }
    Some(stack)
}

/// The place of a process, for a warning.
pub(crate) fn place_of_process(process: ProcessId) -> Option<String> {
    let stack = stack(process)?;
    place_in(stack.stacks.first()?).map(Frame::to_string)
}

/// The place at which a process keeps a thread, for a warning.
pub(crate) fn place_of_thread(thread: &ThreadActivity, process: ProcessId) -> Option<String> {
    let sample = sample(thread, process).ok()??;
    place_in(&symbols::resolve(&sample.addresses)).map(Frame::to_string)
}

/// `None` if the process leaves the thread first.
fn sample(thread: &ThreadActivity, process: ProcessId) -> Result<Option<ThreadSample>, SampleError> {
    let slice = thread.slice();
    let mut sampler = ThreadSampler::new(SAMPLE_INTERVAL)?;
    sampler.watch(thread)?;
    let deadline = Instant::now() + SAMPLE_TIMEOUT;
    loop {
        let has_left = thread.slice() != slice;
        let mut samples = sampler.take_samples().into_iter().chain(sampler.sample_if_asleep(thread));
        let sample = samples.find(|sample| sample.process == Some(process));
        if sample.is_some() || has_left {
            return Ok(sample);
        }
        if Instant::now() >= deadline {
            return Err(SampleError::NoAnswer);
        }
        thread::sleep(SAMPLE_INTERVAL);
    }
}

impl ProcessStack {
    fn new() -> ProcessStack {
        ProcessStack {
            status: ProcessStatus::Runnable,
            is_blocked: false,
            message: None,
            stacks: Vec::new(),
            callees: Vec::new(),
            messages: BTreeMap::new(),
            error: None,
        }
    }

    fn running(self, sample: &ThreadSample) -> ProcessStack {
        let frames = relevant_frames(&symbols::resolve(&sample.addresses));
        ProcessStack {
            status: ProcessStatus::Running,
            is_blocked: sample.is_asleep,
            message: sample.message.map(|name| name()),
            stacks: if frames.is_empty() { Vec::new() } else { vec![frames] },
            ..self
        }
    }

    fn running_without_sample(self, thread: &ThreadActivity, error: SampleError) -> ProcessStack {
        ProcessStack { status: ProcessStatus::Running, message: thread.message(), error: Some(error), ..self }
    }

    fn waiting(self, Waits { status, message, captures }: Waits) -> ProcessStack {
        let backtraces = captures.backtraces.iter().map(|addresses| symbols::resolve(addresses));
        ProcessStack {
            status,
            message: message.map(|name| name()),
            stacks: distinct_waits(backtraces.map(|frames| relevant_frames(&frames)).collect()),
            callees: captures.callees,
            ..self
        }
    }
}

/// Leaves out the waits of Throng around those of the program, and further clones of one future.
fn distinct_waits(stacks: Vec<Vec<Frame>>) -> Vec<Vec<Frame>> {
    let owner_of = |stack: &[Frame]| place_in(stack).map(|place| place.owner);
    let Some(best) = stacks.iter().filter_map(|stack| owner_of(stack)).max() else { return Vec::new() };
    let mut distinct: Vec<Vec<Frame>> = Vec::new();
    for stack in stacks.iter().filter(|stack| owner_of(stack) == Some(best)) {
        let is_known = distinct.iter().any(|known| is_same_wait(known, stack));
        if !is_known && !stacks.iter().any(|other| waits_beside(stack, other)) {
            distinct.push(stack.clone());
        }
    }
    distinct
}

/// Whether `stack` is a library's own wait beside code of the program that it runs, as a step's timeout is.
fn waits_beside(stack: &[Frame], other: &[Frame]) -> bool {
    let shared = stack.iter().rev().zip(other.iter().rev()).take_while(|(one, other)| one == other).count();
    let has_own_code = |frames: &[Frame]| frames.iter().any(|frame| frame.owner == Owner::Program);
    let (inner, outer) = stack.split_at(stack.len() - shared);
    let is_within_library = outer.first().is_some_and(|frame| frame.owner == Owner::Library);
    is_within_library && !has_own_code(inner) && has_own_code(&other[..other.len() - shared])
}

/// A future may clone the waker at several of its lines, and a call does so for its timeout too.
fn is_same_wait(known: &[Frame], stack: &[Frame]) -> bool {
    let Some((called, callers)) = stack.split_first() else { return false };
    if called.owner != Owner::Platform {
        return known == stack;
    }
    let is_timeout = called.function.starts_with("throng_runtime::timer::");
    let is_same_future = known.first().is_some_and(|first| first.function == called.function);
    known.ends_with(callers) && (is_timeout || is_same_future)
}
