//! Parses the arguments of `bench cluster` (pure).

use std::time::Duration;

use super::{drain, measurement::Measurement, peer::Role, row::ROWS};

#[derive(Debug, PartialEq)]
pub(super) enum Command {
    Help,
    Compare(Options),
    /// Runs a node of Throng in this process, until its standard input ends.
    Node {
        role: Role,
        cluster: String,
    },
    /// The same for a node of the drain.
    DrainNode {
        role: Role,
        cluster: String,
    },
}

/// Options of a comparison.
#[derive(Debug, PartialEq)]
pub(super) struct Options {
    pub(super) measurements: Vec<Measurement>,
    /// The number of processes in the drain, if that is measured.
    pub(super) drained: Option<u32>,
    pub(super) rounds: u32,
    /// The time of each measurement.
    pub(super) time: Duration,
}

const DEFAULT_ROUNDS: u32 = 5;
const TIME: Duration = Duration::from_secs(2);
const QUICK_TIME: Duration = Duration::from_millis(200);

pub(super) fn help() -> String {
    let mut text = String::from(
        "\
Measures calls and messages between two nodes of Throng, which encrypt their connection (mutual TLS), and between two nodes of
Erlang/OTP, which do not. Prints one Markdown table with the medians, their ratio and the ratio that is required.
A second table has the starts and moves of distributed processes.

Usage: cargo xtask bench cluster [MEASUREMENT]… [--rounds N] [--quick]

  --rounds N    measurements of each value (5), Throng and Erlang in turn
  --quick       a tenth of the time and of the processes: shows that everything works, not how fast it is

Measurements (all by default):
",
    );
    for measurement in Measurement::ALL {
        let rows = ROWS.iter().filter(|row| row.measurement == measurement);
        let labels: Vec<&str> = rows.map(|row| row.label).collect();
        text.push_str(&format!("  {:<14}{}\n", measurement.word(), labels.join("; ")));
    }
    let (word, processes) = (drain::WORD, drain::PROCESSES);
    text.push_str(&format!("  {word:<14}starts and moves of {processes} distributed processes, /s\n"));
    text.push_str(
        "\nAll nodes run on this machine. It needs Erlang/OTP 25 or later, and takes about three minutes.",
    );
    text
}

/// # Errors
///
/// One line that says which argument is wrong.
pub(super) fn parse(arguments: impl Iterator<Item = String>) -> Result<Command, String> {
    let arguments: Vec<String> = arguments.collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [word @ ("node" | drain::NODE_WORD), role, cluster] => {
            let role = Role::by_word(role).ok_or_else(|| format!("there is no role `{role}`"))?;
            let cluster = cluster.to_owned();
            Ok(if word == drain::NODE_WORD {
                Command::DrainNode { role, cluster }
            } else {
                Command::Node { role, cluster }
            })
        }
        _ => parse_options(&arguments),
    }
}

fn parse_options(arguments: &[String]) -> Result<Command, String> {
    let mut named = Vec::new();
    let (mut rounds, mut time, mut processes) = (DEFAULT_ROUNDS, TIME, drain::PROCESSES);
    let mut names_drain = false;
    let mut rest = arguments.iter();
    while let Some(argument) = rest.next() {
        match argument.as_str() {
            "--help" | "-h" => return Ok(Command::Help),
            "--quick" => (time, processes) = (QUICK_TIME, drain::PROCESSES / 10),
            drain::WORD => names_drain = true,
            "--rounds" => {
                let number = rest.next().and_then(|word| word.parse().ok()).filter(|number| *number > 0);
                rounds = number.ok_or("--rounds needs a number from 1 on")?;
            }
            word => {
                let measurement = Measurement::by_word(word);
                named.push(measurement.ok_or_else(|| format!("there is no measurement or option `{word}`"))?);
            }
        }
    }
    let wants_all = named.is_empty() && !names_drain;
    let is_wanted = |measurement: &Measurement| wants_all || named.contains(measurement);
    let measurements = Measurement::ALL.into_iter().filter(is_wanted).collect();
    let drained = (wants_all || names_drain).then_some(processes);
    Ok(Command::Compare(Options { measurements, drained, rounds, time }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<Command, String> {
        parse(line.split_whitespace().map(str::to_owned))
    }

    #[test]
    fn by_default_everything_is_measured_in_five_rounds() {
        let all =
            Options { measurements: Measurement::ALL.to_vec(), drained: Some(30_000), rounds: 5, time: TIME };
        assert_eq!(parsed(""), Ok(Command::Compare(all)));
    }

    #[test]
    fn measurements_and_rounds_can_be_chosen() {
        let measurements = vec![Measurement::Messages, Measurement::Callers];
        let some = Options { measurements, drained: None, rounds: 3, time: QUICK_TIME };
        assert_eq!(parsed("callers messages --rounds 3 --quick"), Ok(Command::Compare(some)));
    }

    #[test]
    fn the_drain_can_be_measured_alone() {
        let drain = Options { measurements: Vec::new(), drained: Some(30_000), rounds: 5, time: TIME };
        assert_eq!(parsed("drain"), Ok(Command::Compare(drain)));
    }

    #[test]
    fn a_node_has_a_role_and_a_cluster() {
        let node = Command::Node { role: Role::Sender, cluster: "bench-1".to_owned() };
        assert_eq!(parsed("node sender bench-1"), Ok(node));
    }

    #[test]
    fn the_help_names_every_measurement() {
        assert_eq!(parsed("call --help"), Ok(Command::Help));
        for measurement in Measurement::ALL {
            assert!(help().contains(&format!("\n  {} ", measurement.word())));
        }
    }

    #[test]
    fn wrong_arguments_are_refused() {
        for line in ["bogus", "--rounds", "--rounds 0", "--rounds many", "node", "node boss bench-1"] {
            assert!(parsed(line).is_err(), "{line}");
        }
    }
}
