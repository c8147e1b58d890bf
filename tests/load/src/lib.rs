//! A load generator for servers that speak the channels protocol: thousands of simulated clients in one thread.
//!
//! ```text
//!   schedule ─ due times ─► workload ─ pre-encoded frames ─► net ══ loopback ══► server under test
//!   histogram ◄─ now − due ─ workload ◄─ messages, scanned ── net ◄════════════      │
//!                                                                  /proc/<pid> ◄─────┘ CPU, memory
//! ```
//!
//! The load is *open-loop*: messages are sent on a fixed schedule that does not wait for replies. Latencies count from the time at which a
//! message was due, so they include the delays of a server that stalls. The report also has the generator's own delay: if its
//! `generator.saturated` is true, the figures say nothing about the server.
//!
//! A run prints one line of JSON. It connects to loopback addresses only, and always ends by itself.
#![forbid(unsafe_code)]

mod arrivals;
mod cli;
mod histogram;
mod net;
mod process;
mod report;
mod schedule;
mod stamp;
mod target;
mod workload;

use std::process::ExitCode;

use cli::Command;

/// Runs a workload, given by the command line without the program's name, and prints one line of JSON.
///
/// The exit code is 0 if no message was lost, 1 if one was or the run failed, and 2 if the command line is invalid.
pub fn run(arguments: impl Iterator<Item = String>) -> ExitCode {
    match cli::parse(arguments) {
        Ok(Command::Help(text)) => {
            println!("{text}");
            ExitCode::SUCCESS
        }
        Ok(Command::Run(plan)) => match workload::run(&plan) {
            Ok(report) => {
                println!("{report}");
                if report.is_success() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
            }
            Err(error) => {
                eprintln!("error: {error}");
                ExitCode::FAILURE
            }
        },
        Err(complaint) => {
            eprintln!("error: {complaint}\n\nSee `throng-load --help`.");
            ExitCode::from(2)
        }
    }
}
