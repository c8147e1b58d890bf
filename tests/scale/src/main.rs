//! `cargo xtask bench scale`: prints what clusters of several sizes send.

use std::{collections::BTreeSet, env, process::ExitCode};

use throng_scale::report::{Measurement, cost_table, home_table, target_table};

const HELP: &str = "\
Counts what the nodes of simulated clusters send, and shows how that grows with the cluster.

Usage: cargo xtask bench scale [home] [NODES]...

  home    measures what nodes with workers, jobs and watches cost the home of a store
  NODES   the size of a cluster, from 4 to 999 (25 50 100)

Each larger size is compared with the smallest. The figures are counts, which do not depend on the machine.
Time and memory grow at least with the square of the nodes.

Examples:
  cargo xtask bench scale              25, 50 and 100 nodes
  cargo xtask bench scale 25 100 300   up to 300 nodes";

const LEGEND: &str = "\
Bytes are those of messages, without frame headers, link heartbeats and TLS. Broadcasts are routed.
The application has ten `Durable`s on a store outside the cluster, a `Distributed` and a presence.
The cost of an event is the traffic of 10 s (30 s with a presence), less that of an equal idle time.";

fn main() -> ExitCode {
    let arguments = Vec::from_iter(env::args().skip(1));
    if arguments.iter().any(|argument| argument == "--help" || argument == "-h") {
        println!("{HELP}");
        return ExitCode::SUCCESS;
    }
    let is_home = arguments.first().is_some_and(|word| word == "home");
    let sizes = match parse_sizes(&arguments[usize::from(is_home)..]) {
        Ok(sizes) => sizes,
        Err(reason) => {
            eprintln!("error: {reason}");
            return ExitCode::FAILURE;
        }
    };
    if is_home {
        println!("{}", home_table(sizes));
        return ExitCode::SUCCESS;
    }
    let measurements = Vec::from_iter(sizes.into_iter().map(Measurement::take));
    println!("{}", cost_table(&measurements));
    for larger in &measurements[1..] {
        println!("{}", target_table(&measurements[0], larger));
    }
    println!("{LEGEND}");
    ExitCode::SUCCESS
}

fn parse_sizes(arguments: &[String]) -> Result<BTreeSet<usize>, String> {
    if arguments.is_empty() {
        return Ok([25, 50, 100].into());
    }
    let parse = |word: &String| {
        let nodes = word.parse().ok().filter(|nodes| (4..=999).contains(nodes));
        nodes.ok_or_else(|| format!("`bench scale` takes numbers of nodes from 4 to 999, not `{word}`"))
    };
    arguments.iter().map(parse).collect()
}
