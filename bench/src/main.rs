//! Side-by-side workloads for Throng and its peers, printed as one Markdown table with ratios.
//!
//! What each workload does stands in [`workload`], how each peer does it in a file of its own under [`peer`];
//! what is up to the [`scheduler`] alone is written once for all of them: [`fairness`] and [`echo`].
//!
//! Every measurement runs in a fresh process of the operating system, so that no one inherits another's heap;
//! the peers take turns within each round, so that a busy machine disturbs all of them alike. Compare ratios
//! of one table, never figures of two.
//!
//! [`channels`] compares servers of channels in the same way, from outside, [`cluster`] connected nodes,
//! [`flows`] pipelines, [`ingest`] consumers of RabbitMQ, [`tables`] tables, [`durable`] durable processes,
//! and [`jobs`] jobs and workflows. [`overload`] offers more than the capacity, and [`instructions`] guards
//! against regressions.

mod channels;
mod child;
mod cli;
mod cluster;
mod comparison;
mod durable;
mod echo;
mod erlang;
mod fairness;
mod flows;
mod folder;
mod ingest;
mod instructions;
mod jobs;
mod measure;
mod memory;
mod observability;
mod overload;
mod peer;
mod priority;
mod program;
mod quiet_logs;
mod restarts;
mod scheduler;
mod server;
mod statistics;
mod table;
mod tables;
mod usage;
mod workload;

use std::{env, process::ExitCode};

use cli::Command;

/// One allocator for every Rust peer.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let mut arguments = env::args().skip(1).peekable();
    if arguments.next_if(|word| word == "channels").is_some() {
        return channels::main(arguments);
    }
    if arguments.next_if(|word| word == "cluster").is_some() {
        return cluster::main(arguments);
    }
    // These are parts of `durable`, so the word stays an argument.
    if arguments.peek().is_some_and(|word| ["events", "mirrors", "queries"].contains(&word.as_str()))
        || arguments.next_if(|word| word == "durable").is_some()
    {
        return durable::main(arguments);
    }
    if arguments.next_if(|word| word == "erlang").is_some() {
        return erlang::main(arguments);
    }
    if arguments.next_if(|word| word == "flows").is_some() {
        return flows::main(arguments);
    }
    if arguments.next_if(|word| word == "ingest").is_some() {
        return ingest::main(arguments);
    }
    if arguments.next_if(|word| word == "instructions").is_some() {
        return instructions::main(arguments);
    }
    if arguments.next_if(|word| word == "jobs").is_some() {
        return jobs::main(arguments);
    }
    if arguments.next_if(|word| word == "overload").is_some() {
        return overload::main(arguments);
    }
    if arguments.next_if(|word| word == "tables").is_some() {
        return tables::main(arguments);
    }
    match cli::parse(arguments) {
        Ok(Command::Help) => {
            println!("{}", cli::help());
            ExitCode::SUCCESS
        }
        Ok(Command::Compare(options)) => comparison::run(&options),
        Ok(Command::Measure { peer, workload, count }) => measure::run(peer, workload, count),
        Ok(Command::Serve(peer)) => echo::serve(peer),
        Err(complaint) => {
            eprintln!("error: {complaint}\n\nSee `cargo xtask bench --help`.");
            ExitCode::from(2)
        }
    }
}
