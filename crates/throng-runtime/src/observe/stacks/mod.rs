//! Finds where processes wait, compute and allocate, for `throng stack`, `flame` and `memory` (Y4 to Y7).
//!
//! ```text
//!   process   the stack of one process, by one of:
//!     probe     polls a waiting process with a waker that captures a backtrace when it is cloned
//!     threads   copies the stack of a running thread, and unwinds the copy
//!   profile   samples the stacks of all threads
//!   heap      samples allocations
//!   symbols   turns addresses into frames; `frame` chooses those that a reader needs
//!   raw       the unsafe code of them all
//! ```
//!
//! A worker thread only collects addresses. Symbols are resolved by the thread that asks, so the public
//! functions block.

mod frame;
mod heap;
pub(crate) mod probe;
mod process;
mod profile;
#[allow(unsafe_code, reason = "a waker, backtraces and a signal handler: see its proof")]
mod raw;
mod symbols;
#[cfg(all(target_os = "linux", target_arch = "x86_64", not(miri)))]
mod threads;
#[cfg(not(all(target_os = "linux", target_arch = "x86_64", not(miri))))]
#[path = "threads/unsupported.rs"]
mod threads;

use std::io;

#[cfg(feature = "allocator")]
pub(crate) use self::heap::{note_allocated, note_freed};
pub use self::{
    frame::{Frame, Owner, place_in, relevant_frames},
    heap::{HEAP_SAMPLE_BYTES, HeapSample, heap},
    probe::Callee,
    process::{ProcessStack, stack},
    profile::{SAMPLE_INTERVAL, StackSamples, profile},
};
pub(crate) use self::{
    process::{place_of_process, place_of_thread},
    symbols::release_idle_symbols,
};
use crate::{pid::ProcessId, process_table::Origin, scheduler::activity::MessageName};

/// The innermost frames of a deeper stack are kept.
const FRAMES_MAX: usize = 256;

/// Why the stacks of running threads cannot be sampled.
#[derive(Debug, thiserror::Error)]
pub enum SampleError {
    /// The platform is not supported.
    #[error("the stacks of running code can be sampled only on Linux for x86-64")]
    Unsupported,
    /// The signal is not free.
    #[error(
        "the stacks of running code cannot be sampled, because the program has its own handler of SIGURG"
    )]
    SignalTaken,
    /// A thread has sent no sample.
    #[error("its thread does not answer: it blocks SIGURG, or gets no processor")]
    NoAnswer,
    /// The system has refused.
    #[error("the stacks of running code cannot be sampled without /proc and timers of CPU time: {0}")]
    Io(io::Error),
}

impl From<io::Error> for SampleError {
    fn from(error: io::Error) -> SampleError {
        SampleError::Io(error)
    }
}

/// The stack of a thread at one moment.
struct ThreadSample {
    process: Option<ProcessId>,
    /// It is read with the stack, because the process may end right afterwards.
    origin: Option<Origin>,
    message: Option<MessageName>,
    /// Return addresses, innermost first.
    addresses: Vec<usize>,
    is_asleep: bool,
}
