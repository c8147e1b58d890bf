//! Where processes wait, compute and allocate, for `throng stack`, `flame` and `memory`.
//!
//! The results name functions, files and types, and have no values. `docs/reference/stacks.md` has their
//! methods and limits.

mod chain;
mod functions;
mod memory;
mod selection;

use std::{fmt, panic};

use serde::{Deserialize, Serialize};
use throng_runtime::{__private::stacks::Frame, ProcessInfo};
use tokio::task::spawn_blocking;

pub(crate) use self::memory::HeapLook;
pub use self::{
    chain::{CallChain, ProcessStack},
    functions::{FunctionProfile, FunctionShare},
    memory::{Cache, Heap, HeapUser, LongMailbox, MemoryReport},
    selection::Selection,
};
use crate::display_name;

/// What a program without line tables is told.
const NO_LINES: &str = "The program has no line tables, so lines and inlined functions are missing. Build it \
    with `debug = \"limited\"` in `[profile.release]`, and do not strip it.";

/// A function on a stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct StackFrame {
    /// Its name.
    pub function: String,
    /// Its file and line, such as `src/orders.rs:31`, if the program has line tables for it.
    pub place: Option<String>,
}

/// A process, as tools name it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct NamedProcess {
    /// Its id.
    pub id: String,
    /// Its name, else its label, else its type without the path.
    pub called: String,
}

impl StackFrame {
    fn of(frame: &Frame) -> StackFrame {
        let place = frame.place.as_ref().map(|(file, line)| format!("{file}:{line}"));
        StackFrame { function: frame.function.clone(), place }
    }
}

impl NamedProcess {
    fn of(info: &ProcessInfo) -> NamedProcess {
        NamedProcess { id: info.id.to_string(), called: display_name(info).to_owned() }
    }
}

impl fmt::Display for NamedProcess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.called, self.id)
    }
}

/// The type of a process without its closures, or words for code outside of processes.
fn kind_name(runs: Option<&str>) -> &str {
    runs.map_or("(outside of processes)", |runs| runs.trim_end_matches("::{{closure}}"))
}

/// Starts work that resolves symbols, which may take a second. `None` if the runtime shuts down.
fn off_thread<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> impl Future<Output = Option<T>> {
    let work = spawn_blocking(work);
    async move {
        match work.await {
            Ok(result) => Some(result),
            Err(error) => error.try_into_panic().ok().map(|payload| panic::resume_unwind(payload)),
        }
    }
}
