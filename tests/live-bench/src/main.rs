//! `cargo xtask bench live`: the memory, the bytes and the processor time of live views.

mod measure;
mod server;
mod views;

use std::{env, error::Error, process::ExitCode};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const PARTS: [&str; 4] = ["memory", "bytes", "click", "elements"];
const USAGE: &str = "\
Usage: cargo xtask bench live [memory] [bytes] [click] [elements]

Measures live views in a server process of their own, over WebSockets on loopback. It needs Linux.

  memory    growth of the server's resident memory for each connected view, with its connection
  bytes     the whole reply to a click that renames one of 1,000 keyed rows
  click     the server's processor time for a click, and for an echo on a channel, in alternating rounds
  elements  the elements that Chromium compares for a click beside 1,000 unchanged rows";

/// A measurement with its upper bounds.
struct Row {
    measurement: String,
    figures: String,
    result: f64,
    unit: &'static str,
    must: f64,
    goal: f64,
}

impl Row {
    fn print(&self) {
        let Row { measurement, figures, result, unit, .. } = self;
        let [must, goal] = [self.must, self.goal].map(|bound| {
            let remark = if *result <= bound { "" } else { " (**not reached**)" };
            format!("{bound} {unit}{remark}")
        });
        let result = (result * 100.0).round() / 100.0;
        println!("| {measurement} | {figures} | {result} {unit} | {must} | {goal} |");
    }
}

fn main() -> ExitCode {
    let arguments = Vec::from_iter(env::args().skip(1));
    let outcome = match Vec::from_iter(arguments.iter().map(String::as_str)).as_slice() {
        ["--help" | "-h"] => {
            println!("{USAGE}");
            Ok(())
        }
        [server::SERVE] => server::serve(),
        [] => run(&PARTS),
        parts => run(parts),
    };
    if let Err(error) = outcome {
        eprintln!("error: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

fn run(parts: &[&str]) -> Result<()> {
    if let Some(unknown) = parts.iter().find(|part| !PARTS.contains(part)) {
        return Err(format!("unknown part `{unknown}`\n\n{USAGE}").into());
    }
    rlimit::increase_nofile_limit(u64::MAX)?;
    println!("| measurement | figures | result | must | goal |\n|---|---|---|---|---|");
    if parts.contains(&"memory") {
        measure::memory("a connected counter", "/counter", 2_000, [10.0, 6.0])?.print();
        measure::memory("a view with 100 keyed rows", "/list/100", 1_000, [45.0, 15.0])?.print();
        measure::memory("a view with 1,000 keyed rows", "/list/1000", 300, [300.0, 80.0])?.print();
    }
    if parts.contains(&"bytes") {
        measure::bytes()?.print();
    }
    if parts.contains(&"click") {
        measure::click()?.print();
    }
    if parts.contains(&"elements") {
        measure::elements()?.print();
    }
    Ok(())
}
