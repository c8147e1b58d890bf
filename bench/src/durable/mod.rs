//! Durable processes on one node, on three nodes ([`replicated`]) and in PostgreSQL ([`postgres`]), beside
//! their peers.
//!
//! On one node, each [`Case`] is measured by a program of its own, in a new folder. The program adds to
//! counters for some time, opens their files again, and compares each counter with its acknowledged calls.
//! Only then does it print its rate.

mod callers;
mod case;
mod cli;
mod comparison;
mod counter;
pub(crate) mod disk;
mod postgres;
mod processes;
mod replicated;
pub(crate) mod row;
pub(crate) mod servers;
mod table;

use std::{path::Path, process::ExitCode, time::Duration};

use throng_runtime::Node;
use tokio::runtime::Runtime;

use self::{
    case::Case,
    cli::{Command, Options, Part},
    processes::Call,
};
pub(crate) use self::{
    postgres::server::Server as PostgresServer, processes::call_in_memory, replicated::Presence,
};

const CALLERS: usize = 64;

pub(crate) type Failure = Box<dyn std::error::Error + Send + Sync>;

/// Carries out `bench durable …`.
pub(crate) fn main(arguments: impl Iterator<Item = String>) -> ExitCode {
    let done = match cli::parse(arguments) {
        Ok(Command::Help) => {
            println!("{}", cli::HELP);
            Ok(())
        }
        Ok(Command::Compare(options)) => compare(&options),
        Ok(Command::Node { name, verify_at_start, folder }) => {
            replicated::run_node(&name, &folder, verify_at_start)
        }
        Ok(Command::FullNode { name, storage, folder }) => postgres::full::node::run(&name, storage, &folder),
        Ok(Command::Measure { case, time, folder }) => {
            measure(case, time, &folder).map(|rate| println!("{rate}"))
        }
        Err(complaint) => {
            eprintln!("error: {complaint}\n\nSee `cargo xtask bench durable --help`.");
            return ExitCode::from(2);
        }
    };
    if let Err(error) = done {
        eprintln!("error: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

/// Prints the table of each part. Progress goes to standard error.
fn compare(options: &Options) -> Result<(), Failure> {
    if !options.parts.contains(&Part::OneNode) {
        comparison::run_syncs(options)?;
    }
    for part in &options.parts {
        match part {
            Part::Full => postgres::full::run(options)?,
            Part::Backups => postgres::full::backups::run(options)?,
            Part::Files => postgres::full::files::run(options)?,
            Part::Growth => postgres::full::growth::run(options)?,
            Part::OneNode => comparison::run(options)?,
            Part::ThreeNodes => replicated::rates::run(options)?,
            Part::Failures => replicated::failures::run(options)?,
            Part::Postgres => postgres::run(options)?,
            Part::Events => postgres::events::run(options)?,
            Part::Queries => postgres::queries::run(options)?,
            Part::Mirrors => postgres::mirrors::run(options)?,
            Part::Singleton => replicated::singleton::run(options)?,
            Part::Transactions => replicated::transactions::run(options)?,
            Part::Large => replicated::large::run(options.megabytes)?,
        }
        println!();
    }
    println!(
        "Figures with a range are medians of {} alternating rounds (lowest to highest). Ratios are those of each round.",
        options.rounds
    );
    Ok(())
}

/// Returns operations per second.
fn measure(case: Case, time: Duration, folder: &Path) -> Result<f64, Failure> {
    Runtime::new()?.block_on(async {
        let node = Node::new("bench");
        let open = async || Ok(throng_store::open(&node, folder).await?);
        let calls = |call, callers, keys| processes::measure(&node, open, time, call, callers, keys);
        match case {
            Case::Syncs => Ok(disk::syncs_per_second(folder, time)?),
            Case::Keys => calls(Call::Add, CALLERS, CALLERS).await,
            Case::OneKey => calls(Call::Add, CALLERS, 1).await,
            Case::OneCaller => calls(Call::Add, 1, 1).await,
            Case::Timers => calls(Call::AddAndSchedule, CALLERS, CALLERS).await,
            Case::Reads => calls(Call::Read, CALLERS, CALLERS).await,
            Case::Table => table::measure(&node, folder, time).await,
            Case::Mnesia | Case::MnesiaSharedSyncs => Err("Mnesia is measured by its escript".into()),
        }
    })
}
