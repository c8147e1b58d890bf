//! The root of the unit tests: only the pure cores, which are a third of this crate.
//!
//! The library has no test harness, which would compile all of it again. Declare here each module that has
//! tests, with those that it uses. The rules of jobs are tested in `tests/stores`.
#![allow(dead_code, unreachable_pub, unused_imports, reason = "the other modules use the rest")]
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod dispatcher {
    mod index_cache;
    mod model;
    mod rate;
    mod slots;
}
mod error;
mod format;
mod lifecycle;
mod limits;
mod milliseconds;
mod options;
mod planted_fault;
mod queue;
mod signal;
mod state;
mod workflow {
    mod inbound;
    mod journal;
    mod linger;
    mod step_changes;
    mod turns;
}

use self::{
    error::{JobError, JobsError},
    planted_fault::PlantedFault,
    state::JobState,
};
