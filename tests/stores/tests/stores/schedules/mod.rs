//! The rules of schedules: on each back end, and their timing on a paused clock.

mod back_ends;
mod clock_changes;
mod expressions;
mod stuck_jobs;
mod support;
mod ticks;
