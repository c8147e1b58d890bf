//! Pipelines beside rayon, tokio and one thread: throughput, and the latency of a server that runs meanwhile.
//!
//! Each measurement is a process of its own, which checks its result and prints one number.

mod cli;
mod comparison;
mod latency;
mod steps;
mod text_file;
mod words;

use std::{path::Path, process::ExitCode, time::Instant};

use throng_runtime::Node;

use self::cli::Command;

/// One workload with one peer.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Case {
    Words(words::Peer),
    /// With the number of items in a batch.
    Steps(steps::Peer, usize),
}

/// The rows of the table, in groups. The first of a group is the flow, and the second the peer that it is compared with.
const GROUPS: [(&str, &[Case]); 3] = {
    use {Case::*, steps::Peer as S, words::Peer as W};
    [
        ("words of a file", &[Words(W::Flow), Words(W::Rayon), Words(W::Tokio), Words(W::OneThread)]),
        ("three steps, batches of 512", &[Steps(S::Flow, 512), Steps(S::Tokio, 512)]),
        (
            "three steps, one item at a time",
            &[Steps(S::Flow, 1), Steps(S::Tokio, 1), Steps(S::TokioNumbers, 1)],
        ),
    ]
};

fn cases() -> impl Iterator<Item = Case> {
    GROUPS.iter().flat_map(|(_, cases)| cases.iter().copied())
}

/// Carries out `bench flows …`.
pub(crate) fn main(arguments: impl Iterator<Item = String>) -> ExitCode {
    let done = match cli::parse(arguments) {
        Ok(Command::Help) => {
            println!("{}", cli::HELP);
            Ok(())
        }
        Ok(Command::Compare { rounds, megabytes }) => comparison::run(rounds, megabytes),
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
            Case::Words(peer) => words::count(peer, &node, file).await.map(|()| bytes)?,
            // About as long as the words take.
            Case::Steps(peer, batch) => {
                steps::run(peer, &node, if batch == 1 { bytes / 100 } else { bytes }, batch).await?
            }
        };
        let per_second = amount as f64 / began.elapsed().as_secs_f64();
        caller.map_or(Ok(per_second), latency::Caller::p99)
    })
}

impl Case {
    fn peer(self) -> &'static str {
        match self {
            Case::Words(words::Peer::Flow) | Case::Steps(steps::Peer::Flow, _) => "flow",
            Case::Words(words::Peer::Rayon) => "rayon",
            Case::Words(words::Peer::Tokio) => "tokio tasks",
            Case::Words(words::Peer::OneThread) => "one thread",
            Case::Steps(steps::Peer::Tokio, _) => "tokio's channels",
            Case::Steps(steps::Peer::TokioNumbers, _) => "tokio's channels, numbers instead of batches",
        }
    }
}
