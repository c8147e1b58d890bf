//! Runs the rounds, and prints the table.

use std::{env, path::Path, process::Command, time::Duration};

use super::{Case, GROUPS, cases, text_file::GeneratedText};
use crate::{
    child,
    statistics::{Spread, human},
};

const LIMIT: Duration = Duration::from_secs(600);

/// The measurements of one case, one for each round.
#[derive(Clone, Default)]
struct Samples {
    throughput: Vec<f64>,
    latency: Vec<f64>,
}

pub(super) fn run(rounds: u64, megabytes: u64) -> Result<(), String> {
    eprintln!("writing {megabytes} MB of text");
    let text = GeneratedText::write(megabytes).map_err(|error| format!("cannot write the text: {error}"))?;
    let mut samples = vec![Samples::default(); cases().count()];
    for round in 1..=rounds {
        eprintln!("round {round} of {rounds}");
        let mut order: Vec<_> = samples.iter_mut().enumerate().collect();
        if round % 2 == 0 {
            order.reverse();
        }
        for (index, samples) in order {
            samples.throughput.push(measure(index, "throughput", &text.path)?);
            samples.latency.push(measure(index, "latency", &text.path)?);
        }
    }
    println!(
        "{megabytes} MB, medians of {rounds} alternating rounds, range in brackets. Ratios are those of each round.\n"
    );
    println!(
        "| workload | peer | per second | flow ÷ peer | p99 of calls meanwhile, ms | flow ÷ peer |\n|---|---|---|---|---|---|"
    );
    let mut rest = &samples[..];
    for (workload, cases) in GROUPS {
        let group;
        (group, rest) = rest.split_at(cases.len());
        cases.iter().zip(group).for_each(|(case, samples)| print_row(workload, *case, samples, &group[0]));
    }
    Ok(())
}

fn measure(index: usize, figure: &str, file: &Path) -> Result<f64, String> {
    let mut command = Command::new(env::current_exe().map_err(|error| error.to_string())?);
    command.args(["flows", "measure", &index.to_string(), figure]).arg(file);
    let (status, output) = child::run(&mut command, LIMIT)?;
    output.trim().parse().map_err(|_| format!("row {index} gave no {figure}: {status}"))
}

fn print_row(workload: &str, case: Case, samples: &Samples, flow: &Samples) {
    let cell = |values: &[f64], unit: &str| {
        let text =
            |Spread { median, min, max }| format!("{}{unit} ({}–{})", human(median), human(min), human(max));
        Spread::of(values).map_or_else(String::new, text)
    };
    let ratio = |flow: &[f64], peer: &[f64]| match case.peer() {
        "flow" => String::new(),
        _ => cell(&Vec::from_iter(flow.iter().zip(peer).map(|(flow, peer)| flow / peer)), ""),
    };
    println!(
        "| {workload} | {} | {} | {} | {} | {} |",
        case.peer(),
        cell(&samples.throughput, if matches!(case, Case::Words(_)) { "B" } else { "" }),
        ratio(&flow.throughput, &samples.throughput),
        cell(&Vec::from_iter(samples.latency.iter().map(|seconds| seconds * 1e3)), ""),
        ratio(&flow.latency, &samples.latency),
    );
}
