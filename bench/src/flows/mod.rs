//! Pipelines beside rayon, tokio and one thread: throughput, and the latency of a server that runs meanwhile.
//!
//! Each measurement is a process of its own, which checks its result and prints one number.

mod cli;
mod comparison;
mod latency;
mod sales_job;
mod steps;
mod text_file;
mod words;

use std::{path::Path, process::ExitCode, time::Instant};

use throng_runtime::Node;

use self::{
    cli::{Command, Part},
    steps::StepsVariant,
    words::WordsVariant,
};

/// One row of a table.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Case {
    Words(WordsVariant),
    /// With the number of items in a batch.
    Steps(StepsVariant, usize),
}

/// A workload and its rows. The first row is the flow with its defaults, which is compared with the others.
type Group = (&'static str, &'static [Case]);

const PEERS: &[Group] = {
    use {Case::*, StepsVariant as S, WordsVariant as W};
    &[
        ("words of a file", &[Words(W::Flow(64)), Words(W::Rayon), Words(W::Tokio), Words(W::OneThread)]),
        ("words by key", &[Words(W::FlowCount), Words(W::Rayon), Words(W::OneThread)]),
        ("three steps, batches of 512", &[Steps(S::Flow, 512), Steps(S::Tokio, 512)]),
        (
            "three steps, one item at a time",
            &[Steps(S::Flow, 1), Steps(S::Tokio, 1), Steps(S::TokioNumbers, 1)],
        ),
    ]
};

const TUNING: &[Group] = {
    use {Case::*, StepsVariant as S, WordsVariant as W};
    &[
        (
            "words of a file",
            &[Words(W::Flow(64)), Words(W::Flow(1)), Words(W::Flow(256)), Words(W::FlowByKey)],
        ),
        (
            "three steps",
            &[Steps(S::Flow, 512), Steps(S::Flow, 16), Steps(S::Flow, 256), Steps(S::Flow, 1_024)],
        ),
    ]
};

fn cases(groups: &[Group]) -> impl Iterator<Item = Case> {
    groups.iter().flat_map(|(_, cases)| cases.iter().copied())
}

/// The cases that a measurement can name by their index.
fn all_cases() -> impl Iterator<Item = Case> {
    cases(PEERS).chain(cases(TUNING))
}

/// Carries out `bench flows …`.
pub(crate) fn main(arguments: impl Iterator<Item = String>) -> ExitCode {
    let done = match cli::parse(arguments) {
        Ok(Command::Help) => {
            println!("{}", cli::HELP);
            Ok(())
        }
        Ok(Command::Compare { part, rounds, megabytes }) => match part {
            Part::Peers => {
                comparison::run(PEERS, rounds, megabytes).and_then(|()| sales_job::compare(rounds, megabytes))
            }
            Part::Tuning => comparison::run(TUNING, rounds, megabytes),
            Part::Sales => sales_job::compare(rounds, megabytes),
        },
        Ok(Command::MeasureSales { is_flow, folder }) => sales_job::measure(is_flow, &folder)
            .map(|line| println!("{line}"))
            .map_err(|error| error.to_string()),
        Ok(Command::Measure { case, with_calls, file }) => {
            measure(case, with_calls, &file).map(|figure| println!("{figure}"))
        }
        Err(complaint) => {
            eprintln!("error: {complaint}\n\nSee `cargo xtask bench flows --help`.");
            return ExitCode::from(2);
        }
    };
    done.map_or_else(
        |error| {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        },
        |()| ExitCode::SUCCESS,
    )
}

/// Returns bytes or items per second; `with_calls`, the 99th percentile of the calls in seconds.
fn measure(case: Case, with_calls: bool, file: &Path) -> Result<f64, String> {
    let runtime = tokio::runtime::Runtime::new().map_err(|error| error.to_string())?;
    let bytes = file.metadata().map_err(|error| format!("{}: {error}", file.display()))?.len();
    runtime.block_on(async {
        let node = Node::new("bench");
        let caller = if with_calls { Some(latency::Caller::start(&node).await?) } else { None };
        let began = Instant::now();
        let amount = match case {
            Case::Words(variant) => words::count(variant, &node, file).await.map(|()| bytes)?,
            // About as long as the words take.
            Case::Steps(variant, batch) => {
                steps::run(variant, &node, bytes * (batch as u64 + 4) / 516, batch).await?
            }
        };
        let per_second = amount as f64 / began.elapsed().as_secs_f64();
        caller.map_or(Ok(per_second), latency::Caller::p99)
    })
}

impl Case {
    /// The lowest acceptable ratio of this flow's throughput to the throughput of a peer.
    fn must(self, peer: Case) -> Option<f64> {
        use {Case::*, StepsVariant as S, WordsVariant as W};
        match (self, peer) {
            (Words(W::FlowCount), Words(W::OneThread)) => Some(1.2),
            (Words(W::Flow(_)), Words(W::Tokio)) | (Steps(S::Flow, 512), Steps(S::Tokio, _)) => Some(0.95),
            _ => None,
        }
    }

    fn name(self) -> String {
        match self {
            Case::Words(WordsVariant::Flow(kibibytes)) => format!("flow, chunks of {kibibytes} KiB"),
            Case::Words(WordsVariant::FlowByKey) => "flow with `key_by` and `fold`".into(),
            Case::Words(WordsVariant::FlowCount) => "flow with `key_by` and `count`".into(),
            Case::Words(WordsVariant::Rayon) => "rayon".into(),
            Case::Words(WordsVariant::Tokio) => "tokio tasks".into(),
            Case::Words(WordsVariant::OneThread) => "one thread".into(),
            Case::Steps(StepsVariant::Flow, items) => format!("flow, `batch_max({items})`"),
            Case::Steps(StepsVariant::Tokio, _) => "tokio's channels".into(),
            Case::Steps(StepsVariant::TokioNumbers, _) => {
                "tokio's channels, numbers instead of batches".into()
            }
        }
    }
}
