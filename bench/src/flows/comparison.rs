//! Runs the rounds, and prints the table.

use std::{env, path::Path, process::Command, ptr, time::Duration};

use super::{Case, Group, all_cases, cases, text_file::GeneratedText};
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

pub(super) fn run(groups: &[Group], rounds: u64, megabytes: u64) -> Result<(), String> {
    eprintln!("writing {megabytes} MB of text");
    let text = GeneratedText::write(megabytes).map_err(|error| format!("cannot write the text: {error}"))?;
    let mut samples = vec![Samples::default(); cases(groups).count()];
    for round in 1..=rounds {
        eprintln!("round {round} of {rounds}");
        let mut order: Vec<_> = cases(groups).zip(&mut samples).collect();
        if round % 2 == 0 {
            order.reverse();
        }
        for (case, samples) in order {
            samples.throughput.push(measure(case, "throughput", &text.path)?);
            samples.latency.push(measure(case, "latency", &text.path)?);
        }
    }
    println!(
        "{megabytes} MB, medians of {rounds} alternating rounds, range in brackets. Ratios are those of each round.\n"
    );
    println!(
        "| workload | with | per second | first row ÷ this | must | p99 of calls meanwhile, ms | first row ÷ this |\n|---|---|---|---|---|---|---|"
    );
    let mut rest = &samples[..];
    for (workload, cases) in groups {
        let group;
        (group, rest) = rest.split_at(cases.len());
        for (case, samples) in cases.iter().zip(group) {
            print_row(workload, *case, samples, &group[0], cases[0].must(*case));
        }
    }
    Ok(())
}

fn measure(case: Case, figure: &str, file: &Path) -> Result<f64, String> {
    let index = all_cases().take_while(|other| *other != case).count();
    let mut command = Command::new(env::current_exe().map_err(|error| error.to_string())?);
    command.args(["flows", "measure", &index.to_string(), figure]).arg(file);
    let (status, output) = child::run(&mut command, LIMIT)?;
    output.trim().parse().map_err(|_| format!("`{}` gave no {figure}: {status}", case.name()))
}

fn print_row(workload: &str, case: Case, samples: &Samples, flow: &Samples, must: Option<f64>) {
    let is_first = ptr::eq(samples, flow);
    let cell = |values: &[f64], unit: &str| {
        let text =
            |Spread { median, min, max }| format!("{}{unit} ({}–{})", human(median), human(min), human(max));
        Spread::of(values).map_or_else(String::new, text)
    };
    let ratio = |flow: &[f64], peer: &[f64]| {
        if is_first { String::new() } else { cell(&ratios(flow, peer), "") }
    };
    let verdict = match must.zip(Spread::of(&ratios(&flow.throughput, &samples.throughput))) {
        Some((must, ratio)) if ratio.median < must => format!("{must} (**not reached**)"),
        Some((must, _)) => must.to_string(),
        None => String::new(),
    };
    println!(
        "| {workload} | {} | {} | {} | {verdict} | {} | {} |",
        case.name(),
        cell(&samples.throughput, if matches!(case, Case::Words(_)) { "B" } else { "" }),
        ratio(&flow.throughput, &samples.throughput),
        cell(&Vec::from_iter(samples.latency.iter().map(|seconds| seconds * 1e3)), ""),
        ratio(&flow.latency, &samples.latency),
    );
}

fn ratios(flow: &[f64], peer: &[f64]) -> Vec<f64> {
    flow.iter().zip(peer).map(|(flow, peer)| flow / peer).collect()
}
