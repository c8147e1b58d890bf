//! Parses the arguments of `bench durable` (pure).

use std::{path::PathBuf, time::Duration};

use super::case::Case;

pub(super) const HELP: &str = "\
Measures calls to durable processes on one node, beside Mnesia and a table on disk. Prints the disk's syncs per second, and one
Markdown table with the medians, their ratios and the targets. All files are in the temporary folder: set TMPDIR to measure
another disk, and if that folder is in memory.

Usage: cargo xtask bench durable [--rounds N] [--quick]

  --rounds N   measurements of each figure (5); the table shows their median and range
  --quick      a tenth of the time: shows that everything works, not how fast it is

It needs Erlang/OTP 25 or later with Mnesia, and takes about two minutes.";

const DEFAULT_ROUNDS: u32 = 5;
const TIME: Duration = Duration::from_secs(2);
const QUICK_TIME: Duration = Duration::from_millis(200);

#[derive(Debug, PartialEq)]
pub(super) enum Command {
    Help,
    Compare(Options),
    /// One measurement in this process, with its files in an empty folder.
    Measure {
        case: Case,
        time: Duration,
        folder: PathBuf,
    },
}

/// Options of a comparison.
#[derive(Debug, PartialEq)]
pub(super) struct Options {
    pub(super) rounds: u32,
    /// The time of each measurement.
    pub(super) time: Duration,
}

/// # Errors
///
/// One line that says which argument is wrong.
pub(super) fn parse(arguments: impl Iterator<Item = String>) -> Result<Command, String> {
    let arguments: Vec<String> = arguments.collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["measure", case, milliseconds, folder] => Ok(Command::Measure {
            case: Case::by_word(case).ok_or_else(|| format!("there is no case `{case}`"))?,
            time: Duration::from_millis(
                milliseconds.parse().map_err(|_| format!("`{milliseconds}` is no number of milliseconds"))?,
            ),
            folder: folder.into(),
        }),
        _ => parse_options(&arguments),
    }
}

fn parse_options(arguments: &[String]) -> Result<Command, String> {
    let mut options = Options { rounds: DEFAULT_ROUNDS, time: TIME };
    let mut rest = arguments.iter();
    while let Some(argument) = rest.next() {
        match argument.as_str() {
            "--help" | "-h" => return Ok(Command::Help),
            "--quick" => options.time = QUICK_TIME,
            "--rounds" => {
                let number = rest.next().and_then(|word| word.parse().ok()).filter(|number| *number > 0);
                options.rounds = number.ok_or("--rounds needs a number from 1 on")?;
            }
            word => return Err(format!("there is no option `{word}`")),
        }
    }
    Ok(Command::Compare(options))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<Command, String> {
        parse(line.split_whitespace().map(str::to_owned))
    }

    #[test]
    fn rounds_and_time_can_be_chosen() {
        assert_eq!(parsed(""), Ok(Command::Compare(Options { rounds: 5, time: TIME })));
        let quick = Options { rounds: 3, time: QUICK_TIME };
        assert_eq!(parsed("--quick --rounds 3"), Ok(Command::Compare(quick)));
    }

    #[test]
    fn every_case_can_be_measured_by_its_word() {
        for case in Case::ALL {
            let expected = Command::Measure { case, time: TIME, folder: "data".into() };
            assert_eq!(parsed(&format!("measure {} 2000 data", case.word())), Ok(expected));
        }
    }

    #[test]
    fn wrong_arguments_are_refused() {
        for line in ["bogus", "--rounds", "--rounds 0", "measure", "measure go 1 data", "measure keys x data"]
        {
            assert!(parsed(line).is_err(), "{line}");
        }
    }
}
