//! The function and the line in a warning about a process. Only a program with the feature `stacks` has them.

use tracing::{Level, dispatcher};

#[cfg(feature = "stacks")]
use crate::observe::stacks::{place_of_process, place_of_thread};
use crate::{node::Node, pid::ProcessId, scheduler::activity::ThreadActivity};

/// Symbols take memory, so the filter `throng_runtime::place=off` leaves the places out.
const TARGET: &str = "throng_runtime::place";

/// Where a process keeps its thread.
pub(super) fn of_thread(thread: &ThreadActivity, process: ProcessId) -> Option<String> {
    if is_wanted() { place_of_thread(thread, process) } else { None }
}

/// Where a process is. It blocks until the process has answered.
pub(super) fn of_process(process: ProcessId) -> Option<String> {
    place_of_process(process)
}

/// Whether another thread is to look for the place. It would disturb the order of a current-thread runtime,
/// which tests rely on.
pub(super) fn is_wanted_of(process: ProcessId) -> bool {
    is_wanted() && Node::of(process).is_some_and(|node| node.backend().pausable_runtime().is_none())
}

fn is_wanted() -> bool {
    cfg!(feature = "stacks")
        && (!dispatcher::has_been_set() || tracing::enabled!(target: TARGET, Level::WARN))
}

#[cfg(not(feature = "stacks"))]
fn place_of_process(_: ProcessId) -> Option<String> {
    None
}

#[cfg(not(feature = "stacks"))]
fn place_of_thread(_: &ThreadActivity, _: ProcessId) -> Option<String> {
    None
}
