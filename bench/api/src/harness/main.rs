//! Measures a blog's JSON API in Throng, beside the same API in axum and PostgreSQL.
//!
//! `bench/README.md` has the method, and `--help` the options.

mod blog;
mod connection;
mod cost;
mod load;
mod options;
mod parts;
mod report;
mod route;
mod servers;
#[allow(dead_code, reason = "the other benchmarks use the rest")]
#[path = "../../../src/statistics.rs"]
mod statistics;
#[allow(dead_code, reason = "the other benchmarks use the rest")]
#[path = "../../../src/usage.rs"]
mod usage;

use std::process::ExitCode;

use clap::Parser;

use crate::options::Options;

type Result<T, E = Box<dyn std::error::Error>> = std::result::Result<T, E>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let options = Options::parse();
    if cfg!(debug_assertions) {
        eprintln!("warning: this build is not optimised, so its figures mean nothing");
    }
    match parts::run(&options).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}
