//! Pipelines through their public interface. Most tests run under a paused clock.
#![allow(clippy::unwrap_used, reason = "tests")]

mod acks;
mod aggregation;
mod bad_items;
mod buffers;
mod calendar;
mod csv_files;
mod files;
mod finite;
mod generated;
mod generated_windows;
mod joins;
mod many_files;
mod output_files;
#[cfg(unix)]
mod pipes;
mod rejected;
mod retries;
mod round_trips;
mod sources;
mod status;
mod supervision;
mod support;
mod text;
mod watermarks;
mod windows;
