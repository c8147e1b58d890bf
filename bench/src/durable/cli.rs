//! Parses the arguments of `bench durable` (pure).

use std::{path::PathBuf, time::Duration};

use super::case::Case;

pub(super) const HELP: &str = "\
Measures durable processes, singletons and table transactions. Prints the disk's syncs per second, and Markdown tables with
the medians, their ratios and the targets. All files are in the temporary folder: set TMPDIR to measure another disk, and if
that folder is in memory.

Usage: cargo xtask bench durable [PART]… [--rounds N] [--megabytes N] [--store KIND] [--quick]

  full           calls as applications make them, among a million keys, beside PostgreSQL (12 minutes a round)
  growth         those calls and a start after kill -9, with ten times the keys; needs 25 GB on disk (20 minutes)
  backups        those calls with and without a continuous backup to a folder (6 minutes a round)
  files          memory and calls during ten uploads of 100 MB, once (3 minutes)
  one-node       beside Mnesia and a table on disk; needs Erlang/OTP 25 or later with Mnesia (2 minutes)
  three-nodes    writes, reads, large states and latency beside etcd; needs etcd 3.4 or later (4 minutes)
  failures       the longest call while a node is killed or freezes, beside etcd (5 minutes)
  postgres       the store in PostgreSQL, beside pgbench; needs PostgreSQL 14 or later (1 minute)
  events         aggregates on PostgreSQL, beside pgbench; `cargo xtask bench events` is the same (3 minutes)
  queries        indexes and collections of a million keys, beside pgbench; or `cargo xtask bench queries` (15 minutes)
  mirrors        SQL over a million tickets, beside PostgreSQL; or `cargo xtask bench mirrors` (15 minutes)
  singleton      the time until a singleton runs again after its node is killed, beside a lease of etcd (3 minutes)
  transactions   transactions over two tables on three nodes, beside three nodes of Mnesia (2 minutes)
  large          restarts and replaces a voter with much data, once; needs about eight times the data on disk

  --rounds N     measurements of each figure (5); the tables show their median and range
  --megabytes N  the data of `large` (2000)
  --store KIND   the store of the first four: `voter` as in new projects (the default), `voters` or `folder`
  --quick        a tenth of the time and the keys, and 50 MB: shows that everything works, not how fast it is

Without a part, it measures all.";

const DEFAULT_ROUNDS: u32 = 5;
const TIME: Duration = Duration::from_secs(2);
const QUICK_TIME: Duration = Duration::from_millis(200);
const MEGABYTES: u64 = 2_000;
const KEYS: u64 = 1_000_000;
const QUICK_MEGABYTES: u64 = 50;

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
    /// Runs a node of `full` or `growth` in this process, until its standard input ends.
    FullNode {
        name: String,
        storage: Storage,
        folder: PathBuf,
    },
    /// Runs one of three nodes in this process, until its standard input ends.
    Node {
        name: String,
        verify_at_start: bool,
        folder: PathBuf,
    },
}

/// A part of the comparison, which has a table of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Part {
    Full,
    Growth,
    Backups,
    Files,
    OneNode,
    ThreeNodes,
    Failures,
    Postgres,
    Events,
    Queries,
    Mirrors,
    Singleton,
    Transactions,
    Large,
}

const PARTS: [(&str, Part); 14] = [
    ("full", Part::Full),
    ("growth", Part::Growth),
    ("backups", Part::Backups),
    ("files", Part::Files),
    ("one-node", Part::OneNode),
    ("three-nodes", Part::ThreeNodes),
    ("failures", Part::Failures),
    ("postgres", Part::Postgres),
    ("events", Part::Events),
    ("queries", Part::Queries),
    ("mirrors", Part::Mirrors),
    ("singleton", Part::Singleton),
    ("transactions", Part::Transactions),
    ("large", Part::Large),
];

/// Options of a comparison.
#[derive(Debug, PartialEq)]
pub(super) struct Options {
    pub(super) parts: Vec<Part>,
    pub(super) rounds: u32,
    /// The time of each measurement.
    pub(super) time: Duration,
    /// The data of the large store.
    pub(super) megabytes: u64,
    /// The keys of `full` and `queries`.
    pub(super) keys: u64,
    pub(super) storage: Storage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Storage {
    Folder,
    Voter,
    Voters,
}

impl Storage {
    pub(super) fn word(self) -> &'static str {
        match self {
            Storage::Folder => "folder",
            Storage::Voter => "voter",
            Storage::Voters => "voters",
        }
    }

    pub(super) fn voters(self) -> usize {
        match self {
            Storage::Folder => 0,
            Storage::Voter => 1,
            Storage::Voters => 3,
        }
    }

    fn by_word(word: &str) -> Result<Storage, String> {
        let found =
            [Storage::Folder, Storage::Voter, Storage::Voters].into_iter().find(|one| one.word() == word);
        found.ok_or_else(|| "--store needs `voter`, `voters` or `folder`".to_owned())
    }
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
        ["node", name, verify_at_start, folder] => Ok(Command::Node {
            name: name.to_owned(),
            verify_at_start: verify_at_start
                .parse()
                .map_err(|_| format!("`{verify_at_start}` is not true or false"))?,
            folder: folder.into(),
        }),
        ["full-node", name, storage, folder] => Ok(Command::FullNode {
            name: name.to_owned(),
            storage: Storage::by_word(storage)?,
            folder: folder.into(),
        }),
        _ => parse_options(&arguments),
    }
}

fn parse_options(arguments: &[String]) -> Result<Command, String> {
    let (mut words, mut rounds, mut megabytes, mut is_quick) = (Vec::new(), DEFAULT_ROUNDS, None, false);
    let mut storage = Storage::Voter;
    let mut rest = arguments.iter();
    while let Some(argument) = rest.next() {
        match argument.as_str() {
            "--help" | "-h" => return Ok(Command::Help),
            "--quick" => is_quick = true,
            "--store" => storage = Storage::by_word(rest.next().map_or("", String::as_str))?,
            "--rounds" => rounds = number(argument, rest.next())?,
            "--megabytes" => megabytes = Some(number(argument, rest.next())?.into()),
            word if PARTS.iter().any(|(name, _)| *name == word) => words.push(word),
            word => return Err(format!("there is no part or option `{word}`")),
        }
    }
    let chosen = PARTS.into_iter().filter(|(name, _)| words.is_empty() || words.contains(name));
    let parts = chosen.map(|(_, part)| part).collect();
    let (time, default_megabytes) = if is_quick { (QUICK_TIME, QUICK_MEGABYTES) } else { (TIME, MEGABYTES) };
    let keys = if is_quick { KEYS / 10 } else { KEYS };
    Ok(Command::Compare(Options {
        parts,
        rounds,
        time,
        keys,
        storage,
        megabytes: megabytes.unwrap_or(default_megabytes),
    }))
}

fn number(option: &str, word: Option<&String>) -> Result<u32, String> {
    let number = word.and_then(|word| word.parse().ok()).filter(|number| *number > 0);
    number.ok_or_else(|| format!("{option} needs a number from 1 on"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<Command, String> {
        parse(line.split_whitespace().map(str::to_owned))
    }

    #[test]
    fn parts_rounds_time_and_data_can_be_chosen() {
        let all = Options {
            parts: PARTS.map(|(_, part)| part).into(),
            rounds: 5,
            time: TIME,
            megabytes: 2_000,
            keys: KEYS,
            storage: Storage::Voter,
        };
        assert_eq!(parsed(""), Ok(Command::Compare(all)));
        let quick = Options {
            parts: vec![Part::Failures, Part::Large],
            rounds: 3,
            time: QUICK_TIME,
            megabytes: 7,
            keys: KEYS / 10,
            storage: Storage::Voter,
        };
        assert_eq!(parsed("large --megabytes 7 --quick failures --rounds 3"), Ok(Command::Compare(quick)));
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
