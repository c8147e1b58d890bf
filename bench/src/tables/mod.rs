//! Tables: reads beside ETS, and awaited writes of many processes beside those of one.
//!
//! Each measurement is a process of its own, which prints one number.

mod workloads;

use std::{
    env,
    path::Path,
    process::{Command, ExitCode},
    time::Duration,
};

use throng_runtime::Node;

use crate::{
    child,
    statistics::{Spread, human},
};

const HELP: &str = "\
Compares the reads of a table with those of Erlang's ETS, and the awaited writes of 64 processes with those of one. Prints one
Markdown table. The table on disk is in the temporary folder: set TMPDIR to measure another disk.

Usage: cargo xtask bench tables [--rounds N]

  --rounds N   measurements of each figure (10); the table shows their median and range

A round takes 10 seconds.";

const LIMIT: Duration = Duration::from_secs(120);

/// Each workload with its two cases.
const ROWS: [(&str, [&str; 2]); 2] = [
    ("two processes read 100,000 keys", ["table", "ETS"]),
    ("writes that are awaited", ["64 writers", "1 writer"]),
];

/// Carries out `bench tables …`.
pub(crate) fn main(arguments: impl Iterator<Item = String>) -> ExitCode {
    let arguments: Vec<String> = arguments.collect();
    let done = match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [] => compare(10),
        ["--rounds", rounds] => match rounds.parse() {
            Ok(rounds @ 1..) => compare(rounds),
            _ => Err("--rounds needs a number from 1 on".to_owned()),
        },
        ["measure", case] => measure(case).map(|figure| println!("{figure}")),
        ["--help" | "-h"] => {
            println!("{HELP}");
            Ok(())
        }
        _ => Err("unknown arguments; see `cargo xtask bench tables --help`".to_owned()),
    };
    if let Err(error) = done {
        eprintln!("error: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

fn compare(rounds: u32) -> Result<(), String> {
    let mut samples: [[Vec<f64>; 2]; 2] = Default::default();
    for round in 1..=rounds {
        eprintln!("round {round} of {rounds}");
        for ((_, cases), samples) in ROWS.iter().zip(&mut samples) {
            for index in if round % 2 == 0 { [1, 0] } else { [0, 1] } {
                samples[index].push(run_case(cases[index])?);
            }
        }
    }
    println!("Medians of {rounds} alternating rounds, range in brackets. Ratios are those of each round.\n");
    println!("| workload | per second | compared with | ratio |\n|---|---|---|---|");
    for ((workload, [first_name, second_name]), [first, second]) in ROWS.iter().zip(&samples) {
        let ratios = Vec::from_iter(first.iter().zip(second).map(|(first, second)| first / second));
        let [first, second, ratio] = [first, second, &ratios].map(|values| cell(values));
        println!("| {workload} | {first_name}: {first} | {second_name}: {second} | {ratio} |");
    }
    Ok(())
}

fn cell(values: &[f64]) -> String {
    let text = |Spread { median, min, max }| format!("{} ({}–{})", human(median), human(min), human(max));
    Spread::of(values).map_or_else(String::new, text)
}

fn run_case(case: &str) -> Result<f64, String> {
    let mut command;
    if case == "ETS" {
        command = Command::new("escript");
        command.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("src/tables/ets.escript"));
        command.args([workloads::KEYS, workloads::DURATION.as_secs()].map(|number| number.to_string()));
    } else {
        command = Command::new(env::current_exe().map_err(|error| error.to_string())?);
        command.args(["tables", "measure", case]);
    }
    let (status, output) = child::run(&mut command, LIMIT)?;
    output.trim().parse().map_err(|_| format!("`{case}` gave no figure: {status}"))
}

fn measure(case: &str) -> Result<f64, String> {
    let runtime = tokio::runtime::Runtime::new().map_err(|error| error.to_string())?;
    let figure = runtime.block_on(async {
        let node = Node::new("bench");
        match case {
            "table" => workloads::reads(&node).await,
            "64 writers" => workloads::awaited_writes(&node, 64).await,
            "1 writer" => workloads::awaited_writes(&node, 1).await,
            _ => Err(format!("there is no case `{case}`").into()),
        }
    });
    figure.map_err(|error| error.to_string())
}
