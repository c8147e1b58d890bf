//! Counts the instructions of common operations under callgrind, and fails if a count has grown by a tenth.
//!
//! Unlike times, the counts hardly depend on what else the machine does.

mod operation;

use std::{
    env, fs,
    process::{Command, ExitCode},
    time::Duration,
};

use self::operation::{OPERATIONS, Operation};
use crate::{child, folder::Folder};

const HELP: &str = "\
Counts the instructions of a cast, a call, a remote cast, a broadcast and a durable call under callgrind, and
prints one Markdown table. It fails if a count is more than a tenth above the recorded count.

Usage: cargo xtask bench instructions

The counts in bench/src/instructions/operation.rs are for Rust 1.95 on x86-64. Replace them after an
intended change. It needs valgrind, and takes about a minute.";

/// The part of its recorded count by which a count may grow.
const GROWTH_MAX: f64 = 0.1;
/// Timers and waits only add instructions, so the lowest count of several runs is used.
const RUNS: usize = 3;
const RUN_TIMEOUT: Duration = Duration::from_secs(300);

/// Carries out `bench instructions …`.
pub(crate) fn main(arguments: impl Iterator<Item = String>) -> ExitCode {
    let arguments = Vec::from_iter(arguments);
    let done = match Vec::from_iter(arguments.iter().map(String::as_str))[..] {
        [] => compare(),
        ["repeat", name, times] => operation::repeat(name, times).map_err(|error| error.to_string()),
        ["--help" | "-h"] => {
            println!("{HELP}");
            Ok(())
        }
        _ => Err("this command takes no arguments; see `cargo xtask bench instructions --help`".to_owned()),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn compare() -> Result<(), String> {
    println!("| operation | instructions | recorded | must |\n|---|---|---|---|");
    let mut grown = Vec::new();
    for operation in &OPERATIONS {
        let count = per_operation(operation)?;
        let limit = (operation.recorded as f64 * (1.0 + GROWTH_MAX)) as u64;
        let verdict = if count > limit { " (**not reached**)" } else { "" };
        println!("| {} | {count} | {} | at most {limit}{verdict} |", operation.name, operation.recorded);
        grown.extend((count > limit).then_some(operation.name));
    }
    if grown.is_empty() {
        return Ok(());
    }
    Err(format!("the instruction count has grown by more than a tenth for: {}", grown.join("; ")))
}

/// The difference between a long and a short run leaves out the start and the end of the program.
fn per_operation(operation: &Operation) -> Result<u64, String> {
    let lowest = |times| {
        (0..RUNS).try_fold(u64::MAX, |lowest, _| Ok::<_, String>(lowest.min(total(operation, times)?)))
    };
    let warm_up = operation.times / 10;
    let difference = lowest(warm_up + operation.times)?.checked_sub(lowest(warm_up)?);
    Ok(difference.ok_or("the long run had fewer instructions than the short run")? / operation.times)
}

/// Returns the instructions of all threads of a program that repeats the operation.
fn total(operation: &Operation, times: u64) -> Result<u64, String> {
    let folder = Folder::create()?;
    let profile = folder.path().join("callgrind.out");
    let mut valgrind = Command::new("valgrind");
    valgrind
        .args(["--quiet", "--tool=callgrind", &format!("--callgrind-out-file={}", profile.display())])
        .arg(env::current_exe().map_err(|error| format!("cannot find this program: {error}"))?)
        .args(["instructions", "repeat", operation.name, &times.to_string()])
        // The nodes of a cluster find each other there.
        .env("XDG_RUNTIME_DIR", folder.path());
    let (status, _) = child::run(&mut valgrind, RUN_TIMEOUT).map_err(|error| format!("valgrind: {error}"))?;
    if !status.success() {
        return Err(format!("`{}` has failed under valgrind: {status}", operation.name));
    }
    let text = fs::read_to_string(&profile).map_err(|error| format!("{}: {error}", profile.display()))?;
    let total = text.lines().find_map(|line| line.strip_prefix("totals: ")?.parse().ok());
    total.ok_or_else(|| "the profile of callgrind has no total".to_owned())
}
