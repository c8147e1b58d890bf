//! Two pipelines: the most frequent words of a file ([`count`]), and live counts of visits ([`live`]).
#![forbid(unsafe_code)]

mod count;
mod keys;
mod live;
mod progress;
mod sites;

use std::{path::PathBuf, process::ExitCode};

use clap::Parser;

/// Prints the twenty most frequent words of a text file, or counts simulated visits until it is stopped.
#[derive(Parser)]
#[command(
    after_help = "Examples:\n  words book.txt\n  zcat logs.gz | words /dev/stdin\n  PORT=8080 words --live"
)]
struct Arguments {
    /// A UTF-8 file of any size. Case and punctuation are ignored
    #[arg(required_unless_present = "live", conflicts_with = "live")]
    file: Option<PathBuf>,
    /// Count the visits to ten simulated sites per page and minute, with a dashboard on port 4002 or PORT
    #[arg(long)]
    live: bool,
}

#[tokio::main]
async fn main() -> ExitCode {
    let result = match Arguments::parse().file {
        Some(file) => count::run(&file).await,
        None => live::run().await,
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            eprintln!("words: {failure}");
            ExitCode::FAILURE
        }
    }
}
