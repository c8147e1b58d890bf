//! The project's own commands, run as `cargo xtask …`.
//!
//! `check` needs only Rust, `test` is what continuous integration runs, `release-check` has what that leaves
//! out, `soak` has the long tests, and `bench` compares Throng with its peers. [`cli`], [`plan`], [`tally`]
//! and [`summary`] decide and are pure; the other modules run programs.
//!
//! Every child process runs in a process group of its own, and none outlives this command, also after Ctrl-C.
//! A step may take any time while its tests or its build advance. Only Unix is supported.
#![forbid(unsafe_code)]

mod autobahn;
mod bench;
mod cli;
mod e2e;
mod macos;
mod markdown;
mod new_project;
mod npm;
mod panics;
mod plan;
mod process;
mod released;
mod run;
mod server;
mod shell;
mod side_by_side;
mod site;
mod status_line;
mod summary;
mod tally;
mod tools;
mod workspace;

use std::{env, process::ExitCode};

use cli::Command;

fn main() -> ExitCode {
    let command = match cli::parse(env::args().skip(1)) {
        Ok(command) => command,
        Err(complaint) => {
            eprintln!("error: {complaint}\n\nSee `cargo xtask help`.");
            return ExitCode::from(2);
        }
    };
    if let Err(error) = process::end_children_on_interrupt() {
        eprintln!("error: cannot listen for Ctrl-C: {error}");
        return ExitCode::FAILURE;
    }
    match command {
        Command::Help => {
            println!("{}", cli::HELP);
            ExitCode::SUCCESS
        }
        Command::SuiteHelp(suite) => {
            println!("{}", cli::suite_help(suite));
            ExitCode::SUCCESS
        }
        Command::Run { suite, only, verbosity } => run::all(&suite.plan().select(&only), verbosity),
        Command::Bench { arguments } => bench::run(&arguments),
    }
}
