//! Parses the command line (pure).

use crate::{peer::PeerName, workload::Workload};

#[derive(Debug, PartialEq)]
pub(crate) enum Command {
    Help,
    Compare(Options),
    /// One measurement, in this process: what a comparison starts again and again.
    Measure {
        peer: PeerName,
        workload: Workload,
        count: u64,
    },
    /// The server of an echo, in this process, until its standard input ends.
    Serve(PeerName),
}

/// What a comparison consists of.
#[derive(Debug, PartialEq)]
pub(crate) struct Options {
    pub(crate) workloads: Vec<Workload>,
    pub(crate) peers: Vec<PeerName>,
    pub(crate) rounds: u32,
    pub(crate) quick: bool,
}

/// What `sight` stands for: what messages and processes cost, and what it is to look at very many.
const SIGHT: [&str; 5] = ["spawn", "pingpong", "flood", "call", "top"];

/// Medians of fewer samples say little.
const DEFAULT_ROUNDS: u32 = 5;
const QUICK_ROUNDS: u32 = 3;

pub(crate) fn help() -> String {
    let mut text = String::from(
        "\
Compares Throng with its peers and prints one Markdown table. Throng runs its processes on threads of its own, and in a column beside
it as tasks of tokio's.

Usage: cargo xtask bench [WORKLOAD]… [--rounds N] [--quick] [--only PEER]…

  --rounds N    measurements of each figure (5); the table shows their median and range
  --quick       a tenth of the work and 3 rounds: to see that all runs, not to be quoted
  --only PEER   this peer, and others that are named so

Workloads (all without a name):
",
    );
    for workload in Workload::ALL {
        text.push_str(&format!("  {:<12}{}\n", workload.word(), workload.label()));
    }
    text.push_str(
        "  sight       what it costs that a program can be looked into: some of these, with and without\n",
    );
    text.push_str("\nPeers: ");
    text.push_str(&PeerName::ALL.map(PeerName::word).join(", "));
    text.push_str(" (the BEAM where `escript` is installed, its registry rows where `elixir` is).\n");
    text.push_str("`cargo xtask bench channels --help` tells of the comparison of channel servers,\n");
    text.push_str("`cargo xtask bench cluster --help` of calls and messages between two nodes,\n");
    text.push_str("`cargo xtask bench durable --help` of durable processes, events, queries and mirrors,\n");
    text.push_str("`cargo xtask bench erlang --help` of calls from an Erlang node,\n");
    text.push_str("`cargo xtask bench ingest --help` of consumers of RabbitMQ,\n");
    text.push_str("`cargo xtask bench instructions --help` of instruction counts,\n");
    text.push_str("`cargo xtask bench jobs --help` of jobs and workflows,\n");
    text.push_str("`cargo xtask bench overload --help` of load beyond the capacity,\n");
    text.push_str("`cargo xtask bench scale --help` of the traffic of large clusters,\n");
    text.push_str(
        "`cargo xtask bench chat --help` and `cargo xtask bench api --help` of whole applications,\n",
    );
    text.push_str("`cargo xtask bench live --help` of live views,\n");
    text.push_str("`cargo xtask bench shards --help` of sharded stores,\n");
    text.push_str(
        "`cargo xtask bench flows --help` of pipelines, `cargo xtask bench tables --help` of tables.\n",
    );
    text.push_str("All of it takes about 45 minutes on 2 cores (6 if it is quick) and up to 9 GB of memory.");
    text
}

/// Reads the command line, given without the program's own name.
///
/// # Errors
///
/// One line that says what was not understood.
pub(crate) fn parse(arguments: impl Iterator<Item = String>) -> Result<Command, String> {
    let arguments: Vec<String> = arguments.collect();
    match arguments.first().map(String::as_str) {
        Some("measure") => parse_measure(&arguments[1..]),
        Some("serve") => parse_peer(arguments.get(1)).map(Command::Serve),
        _ => parse_compare(&arguments),
    }
}

fn parse_compare(arguments: &[String]) -> Result<Command, String> {
    let mut words: Vec<&str> = Vec::new();
    let (mut rounds, mut quick, mut peers) = (None, false, Vec::new());
    let mut rest = arguments.iter();
    while let Some(argument) = rest.next() {
        match argument.as_str() {
            "--help" | "-h" => return Ok(Command::Help),
            "--quick" => quick = true,
            "--rounds" => rounds = Some(parse_rounds(rest.next())?),
            "--only" => peers.push(parse_peer(rest.next())?),
            "sight" => {
                words.extend(SIGHT);
                peers.extend([PeerName::Throng, PeerName::ThrongInSight]);
            }
            word if Workload::ALL.iter().any(|workload| workload.word() == word) => words.push(word),
            unknown => return Err(format!("there is no workload or option `{unknown}`")),
        }
    }
    let wanted = |workload: &Workload| words.is_empty() || words.contains(&workload.word());
    let takes_part =
        |peer: &PeerName| peers.contains(peer) || (peers.is_empty() && *peer != PeerName::ThrongInSight);
    Ok(Command::Compare(Options {
        workloads: Workload::ALL.into_iter().filter(wanted).collect(),
        peers: PeerName::ALL.into_iter().filter(takes_part).collect(),
        rounds: rounds.unwrap_or(if quick { QUICK_ROUNDS } else { DEFAULT_ROUNDS }),
        quick,
    }))
}

pub(crate) fn parse_rounds(word: Option<&String>) -> Result<u32, String> {
    let rounds = word.and_then(|word| word.parse().ok()).filter(|rounds| *rounds > 0);
    rounds.ok_or_else(|| "--rounds needs a number from 1 on".to_owned())
}

fn parse_measure(arguments: &[String]) -> Result<Command, String> {
    let [peer, workload, count] = arguments else {
        return Err("`measure` takes a peer, a workload and a count".to_owned());
    };
    let peer = parse_peer(Some(peer))?;
    let workload = Workload::by_id(workload).ok_or_else(|| format!("there is no row `{workload}`"))?;
    let count = count.parse().map_err(|_| format!("`{count}` is no count"))?;
    Ok(Command::Measure { peer, workload, count })
}

fn parse_peer(word: Option<&String>) -> Result<PeerName, String> {
    let word = word.map_or("", String::as_str);
    PeerName::by_word(word).ok_or_else(|| format!("there is no peer `{word}`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<Command, String> {
        parse(line.split_whitespace().map(str::to_owned))
    }

    #[test]
    fn nothing_asked_for_is_everything_in_five_rounds() {
        let all = Options {
            workloads: Workload::ALL.to_vec(),
            peers: PeerName::ALL.into_iter().filter(|peer| *peer != PeerName::ThrongInSight).collect(),
            rounds: 5,
            quick: false,
        };
        assert_eq!(parsed(""), Ok(Command::Compare(all)));
    }

    #[test]
    fn one_word_can_name_two_rows() {
        let calls = Options {
            workloads: vec![Workload::CallOne, Workload::CallMany],
            peers: vec![PeerName::Throng, PeerName::Beam],
            rounds: 7,
            quick: false,
        };
        assert_eq!(parsed("call --rounds 7 --only beam --only throng"), Ok(Command::Compare(calls)));
    }

    #[test]
    fn sight_is_compared_with_none() {
        let Ok(Command::Compare(options)) = parsed("sight") else { panic!("not a comparison") };
        assert_eq!(options.peers, [PeerName::Throng, PeerName::ThrongInSight]);
        assert!(options.workloads.contains(&Workload::PingBesideLooks));
    }

    #[test]
    fn a_group_of_rows_is_named_by_its_word() {
        let Ok(Command::Compare(options)) = parsed("supervisor") else { panic!("not a comparison") };
        let rows = [Workload::RestartMedian, Workload::RestartTail, Workload::RestartRate];
        assert_eq!(options.workloads, rows);
    }

    #[test]
    fn rows_come_in_the_order_of_the_table() {
        let Ok(Command::Compare(options)) = parsed("ring mem --quick") else { panic!("not a comparison") };
        assert_eq!(options.workloads, [Workload::Memory, Workload::Ring]);
        assert_eq!(options.rounds, QUICK_ROUNDS);
    }

    #[test]
    fn a_measurement_names_peer_row_and_count() {
        let expected = Command::Measure { peer: PeerName::Tokio, workload: Workload::CallMany, count: 6400 };
        assert_eq!(parsed("measure tokio call-64 6400"), Ok(expected));
    }

    #[test]
    fn what_is_not_understood_is_refused() {
        for line in [
            "rings",
            "--rounds",
            "--rounds 0",
            "--rounds many",
            "--only go",
            "measure tokio",
            "measure go ring 1",
            "serve",
        ] {
            assert!(parsed(line).is_err(), "{line}");
        }
    }
}
