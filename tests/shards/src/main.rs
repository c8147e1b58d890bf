//! `cargo xtask bench shards`: shows whether the shards of a store have a bottleneck in common.

mod application;
mod counter;
mod databases;
mod memory;
mod overhead;
mod pauses;
mod rates;
mod report;
mod slow_link;
mod traffic;

use std::{env, error::Error, process::ExitCode};

use tokio::runtime::{Builder, Runtime};

use crate::report::Row;

const HELP: &str = "\
Measures how a sharded store scales, with the same callers for each number of shards.

Usage: cargo xtask bench shards [ROW]... [--quick] [--callers N]

  traffic   the network bytes of the busiest voter for a commit, with 1, 2 and 4 simulated Raft groups
  calls     calls a second on 1, 2 and 4 PostgreSQL servers, each behind a proxy of 60 KB/s
  posts     the same on 4 and 8 servers, when each call posts to a random key
  home      a home without further shards, against a plain store of this build
  pause     the longest call while 100,000 keys are spread from one server over four
  memory    the peak memory of a program that moves a million keys, against 100,000 keys (Linux only)

  --quick       small sizes, to try the benchmark itself
  --callers N   the number of callers (128). More callers share the fixed cost of each batch

Without a row it measures all, which takes a few minutes. Standard error shows where the bytes go.";

const LEGEND: &str = "\
All shards run on this machine. The figures reveal a bottleneck that the shards have in common, and do not
measure several machines. The plain store is that of this build, not that of an earlier release.";

const ROWS: [&str; 6] = ["traffic", "calls", "posts", "home", "pause", "memory"];

type Failure = Box<dyn Error + Send + Sync>;

/// How much work each measurement has.
#[derive(Clone, Copy, Debug)]
struct Sizes {
    /// It is the same for each number of shards: more callers alone would raise a rate.
    callers: usize,
    /// The calls of each caller. Measurements multiply it by what suits their speed.
    calls: usize,
    rounds: usize,
    /// The keys of a store that is rebalanced.
    keys: usize,
}

// With 192 callers, a batch can take longer through the proxy than a store may hold its locks.
const FULL: Sizes = Sizes { callers: 128, calls: 8, rounds: 5, keys: 100_000 };
const QUICK: Sizes = Sizes { callers: 128, calls: 3, rounds: 1, keys: 5_000 };

fn main() -> ExitCode {
    let arguments = Vec::from_iter(env::args().skip(1));
    if let Err(error) = run(&Vec::from_iter(arguments.iter().map(String::as_str))) {
        eprintln!("error: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

fn run(arguments: &[&str]) -> Result<(), Failure> {
    if let [memory::MOVER, urls @ ..] = arguments {
        return Runtime::new()?.block_on(memory::run_mover(urls));
    }
    let mut sizes = FULL;
    let mut names = Vec::new();
    let mut arguments = arguments.iter();
    while let Some(argument) = arguments.next() {
        match *argument {
            "--help" | "-h" => {
                println!("{HELP}");
                return Ok(());
            }
            "--quick" => sizes = Sizes { callers: sizes.callers, ..QUICK },
            "--callers" => {
                let number = arguments.next().and_then(|word| word.parse().ok());
                sizes.callers =
                    number.filter(|number| *number >= 8).ok_or("`--callers` takes a number from 8 on")?;
            }
            name if ROWS.contains(&name) => names.push(name),
            other => return Err(format!("there is no row `{other}`; choose from {}", ROWS.join(", ")).into()),
        }
    }
    if names.is_empty() {
        names.extend(ROWS);
    }
    let mut rows = Vec::new();
    // A failure keeps the rows that were measured before it.
    let outcome = names.into_iter().try_for_each(|name| {
        rows.extend(measure(name, sizes).map_err(|error| format!("{name}: {error}"))?);
        Ok(())
    });
    println!("{}\nThere are {} callers.\n{LEGEND}", report::table(&rows), sizes.callers);
    outcome
}

fn measure(name: &str, sizes: Sizes) -> Result<Vec<Row>, Failure> {
    Ok(match name {
        "traffic" => {
            let simulation = Builder::new_current_thread().enable_time().start_paused(true).build()?;
            vec![simulation.block_on(traffic::measure(sizes))?]
        }
        "calls" => vec![rates::of_calls(sizes)?],
        "posts" => vec![rates::of_posts(sizes)?],
        "home" => vec![
            Runtime::new()?.block_on(overhead::in_folder(sizes))?,
            Runtime::new()?.block_on(overhead::in_postgres(sizes))?,
        ],
        "pause" => vec![Runtime::new()?.block_on(pauses::measure(sizes))?],
        "memory" => vec![Runtime::new()?.block_on(memory::measure(sizes))?],
        other => unreachable!("`{other}` is not a row"),
    })
}
