//! `cargo xtask bench chat`: the example `rooms` beside its peer, and beside release 0.1.4.
//!
//! ```text
//! scenario ─► throng-load ══► server ◄─ a copy of a filled store
//! table ◄─ capacity, cost, spike, failover ◄─ usage ◄─ /proc
//! ```

mod bench;
mod capacity;
mod client;
mod console;
mod cost;
mod failover;
mod ledger;
mod node;
mod options;
mod server;
mod spike;
mod store;
mod table;
mod usage;

use std::{error::Error, process::ExitCode};

use clap::Parser;

use crate::{
    bench::Bench,
    options::{Options, Part},
    table::Table,
};

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

fn main() -> ExitCode {
    let mut table = Table::default();
    let result = run(Options::parse(), &mut table);
    // The rows before a failure have taken minutes.
    print!("{table}");
    if let Err(error) = result {
        eprintln!("error: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

fn run(options: Options, table: &mut Table) -> Result<()> {
    rlimit::increase_nofile_limit(u64::MAX)?;
    let mut bench = Bench::new(options)?;
    for part in bench.options.parts() {
        match part {
            Part::Capacity => capacity::compare(&mut bench, table)?,
            Part::Quiet => cost::quiet(&bench, table)?,
            Part::Memory => cost::at_capacity(&mut bench, table)?,
            Part::Spike => spike::run(&mut bench, table)?,
            Part::Voters => capacity::on_three_voters(&bench, table)?,
            Part::Failover => failover::run(&bench, table)?,
        }
    }
    Ok(())
}
