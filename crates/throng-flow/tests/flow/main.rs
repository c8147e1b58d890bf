//! Pipelines through their public interface. Most tests run under a paused clock.
#![allow(clippy::unwrap_used, reason = "tests")]

mod acks;
mod buffers;
mod finite;
mod generated;
mod joins;
mod sources;
mod status;
mod supervision;
mod support;
mod text;
mod windows;
