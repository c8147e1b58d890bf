//! The load generator of `throng load`: thousands of simulated clients of the channel protocol in one thread.
//!
//! ```text
//!   scenario ─► schedule ─ due times ─► run ─ frames ─► net ══► server under test
//!   output ◄─ figures ◄─ now − due ─── run ◄─ messages ─ net ◄══
//! ```
//!
//! The load is *open-loop*: connections and pushes follow a schedule that does not wait for the server.
//! Latencies count from the time at which something was due, so they include the delays of a server that
//! stalls. The generator also measures its own delay, and declares a run invalid whose figures would say
//! nothing about the server.
#![forbid(unsafe_code)]
#![cfg_attr(
    not(feature = "workloads"),
    allow(dead_code, unused_imports, reason = "only the workloads use some of the shared parts")
)]

// The folders of this crate:
// net/       the clients' connections, all polled by one thread
// output/    the results as a table, as JSON and as a page
// run/       runs a scenario, and measures it
// scenario/  reads and checks a scenario
// workload/  the fixed workloads of the benchmarks

mod command;
mod histogram;
mod login;
mod net;
mod outcome;
mod output;
mod page;
mod process;
mod response;
mod run;
mod scenario;
mod schedule;
mod search;
mod target;
mod text;
#[cfg(feature = "workloads")]
mod workload;

pub use crate::command::{Options, run};
#[cfg(feature = "workloads")]
#[doc(hidden)]
pub use crate::workload::{
    cli::{measure as measure_workload, run as run_workload},
    live::ClickingClients,
    trial::{Second, Trial, TrialStage, highest_load, processor_time},
};
