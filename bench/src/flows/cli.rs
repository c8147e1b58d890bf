//! Parses the command line of `bench flows` (pure).

use std::path::PathBuf;

use super::{Case, all_cases};

pub(super) const HELP: &str = "\
Compares pipelines with rayon, tokio and one thread, and prints one Markdown table: a word count, three steps with buffers between
them, and the latency of a server that is called 1,000 times a second while each of them runs. A second table has the example
`sales` beside one thread with the crate `csv`.

Usage: cargo xtask bench flows [--tuning | --sales] [--rounds N] [--megabytes N]

  --tuning        compare sizes of chunks and batches, and `key_by` with `merge`, instead of peers
  --sales         only the second table
  --rounds N      measurements of each figure (10); the table shows their median and range
  --megabytes N   size of the generated text (300); the number of items and files grows with it

It takes about 7 minutes on 2 cores.";

#[derive(Debug, PartialEq)]
pub(super) enum Command {
    Help,
    Compare {
        part: Part,
        rounds: u64,
        megabytes: u64,
    },
    /// One measurement, in this process.
    Measure {
        case: Case,
        with_calls: bool,
        file: PathBuf,
    },
    /// One run of `sales` or its peer, in this process.
    MeasureSales {
        is_flow: bool,
        folder: PathBuf,
    },
}

#[derive(Debug, PartialEq)]
pub(super) enum Part {
    Peers,
    Tuning,
    Sales,
}

pub(super) fn parse(arguments: impl Iterator<Item = String>) -> Result<Command, String> {
    let arguments: Vec<String> = arguments.collect();
    if let [word, index, figure, file] = &arguments[..]
        && word == "measure"
    {
        let case = index
            .parse()
            .ok()
            .and_then(|index| all_cases().nth(index))
            .ok_or(format!("there is no row {index}"))?;
        return Ok(Command::Measure { case, with_calls: figure == "latency", file: file.into() });
    }
    if let [word, side, folder] = &arguments[..]
        && word == "measure-sales"
    {
        return Ok(Command::MeasureSales { is_flow: side == "flow", folder: folder.into() });
    }
    let (mut part, mut rounds, mut megabytes, mut rest) = (Part::Peers, 10, 300, arguments.iter());
    while let Some(option) = rest.next() {
        let value = match option.as_str() {
            "--help" | "-h" => return Ok(Command::Help),
            "--tuning" | "--sales" => {
                part = if option == "--sales" { Part::Sales } else { Part::Tuning };
                continue;
            }
            "--rounds" => &mut rounds,
            "--megabytes" => &mut megabytes,
            _ => return Err(format!("there is no option `{option}`")),
        };
        let number = rest.next().and_then(|word| word.parse().ok()).filter(|number| *number > 0);
        *value = number.ok_or(format!("{option} needs a number from 1 on"))?;
    }
    Ok(Command::Compare { part, rounds, megabytes })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_have_defaults_and_mistakes_are_refused() {
        let parsed = |line: &str| parse(line.split_whitespace().map(str::to_owned));
        assert_eq!(
            parsed("--rounds 3"),
            Ok(Command::Compare { part: Part::Peers, rounds: 3, megabytes: 300 })
        );
        for line in ["--rounds", "--megabytes 0", "words", "measure 99 latency text"] {
            assert!(parsed(line).is_err(), "{line}");
        }
    }
}
