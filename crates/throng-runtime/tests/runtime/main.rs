//! The runtime through its public API.
//!
//! The test programs beside this one count the heap or all processes, or read all reports of their program.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod agent;
mod application;
mod fairness;
mod fairness_soak;
mod gen_server;
mod hostile;
mod mailbox;
mod panic_abort;
mod process;
mod registry;
mod run;
mod state_machine;
mod supervisor;
mod sys;
mod task;
mod timers;
