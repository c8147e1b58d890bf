//! `throng jobs`, as people call it (H30).

mod changes;
mod overrides;
mod programs;
mod shop;
mod signals;
mod views;
