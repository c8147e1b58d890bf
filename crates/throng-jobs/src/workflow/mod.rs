//! Workflows: jobs whose steps are recorded (H19 to H26).
//!
//! Each attempt runs the job's function from its beginning. A step does not return when it is polled: it
//! waits for its *turn*. The driver polls the function until it is idle, and then gives one turn, to the
//! awaited step that was recorded first. So `select!` never sees two steps ready, and each replay takes the
//! same branches.

mod cache;
mod children;
mod compensations;
mod continuation;
mod ctx;
mod driver;
mod inbound;
mod journal;
mod linger;
mod loading;
mod step;
mod step_changes;
mod storage;
mod turns;
mod waits;

pub use self::ctx::JobCtx;
pub(crate) use self::{driver::drive, step_changes::StepChanges};
