//! The command line.

use std::{
    fmt::{self, Display, Formatter},
    path::PathBuf,
};

use clap::{Parser, ValueEnum, value_parser};

/// The rooms of each store. They are named by their numbers, from 1.
pub(crate) const ROOMS: usize = 2_000;
/// As in the scenario.
pub(crate) const USERS_PER_ROOM: usize = 10;
/// Each user needs a file descriptor, and many machines allow 20,000.
pub(crate) const USERS_MAX: usize = 19_000;

const EXAMPLES: &str = "\
Examples:
  cargo xtask bench chat                                     all parts, in about half an hour
  cargo xtask bench chat capacity --rounds 1 --users 4000    one search for each side, from 4,000 users
  cargo xtask bench chat quiet --sides throng --program target/optimized/rooms --reuse-stores

It needs Linux and PostgreSQL. The stores of a run are in TMPDIR, which has to be on a disk.
To put this load on another machine, see examples/rooms/README.md.";

/// Measures a chat that saves its messages: the example `rooms`, a peer in axum with PostgreSQL, and `rooms`
/// on commit fd02889f.
///
/// The load is examples/rooms/load/chat.toml. Each user is in a room of ten with presence, posts once a
/// second, and reads the history every 10 s. So 1,000 users are 1,000 messages a second.
#[derive(Debug, Parser)]
#[command(name = "cargo xtask bench chat", bin_name = "cargo xtask bench chat", after_help = EXAMPLES)]
pub(crate) struct Options {
    /// The parts to run. Default: all.
    #[arg(value_name = "PART")]
    parts: Vec<Part>,
    /// The servers of `capacity`, `quiet` and `memory`.
    #[arg(long, value_delimiter = ',', default_value = "throng,peer,baseline")]
    pub(crate) sides: Vec<Side>,
    /// The rounds of `capacity`, `quiet` and `voters`. The sides alternate in each round.
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u64).range(1..=100))]
    pub(crate) rounds: u64,
    /// How long each run of a search lasts after its users have joined. Other runs last a few times as long.
    #[arg(long, default_value_t = 5, value_parser = value_parser!(u64).range(1..=40))]
    pub(crate) seconds: u64,
    /// The users with which a search begins. Without `capacity`, the other parts take them as the capacity.
    #[arg(long, value_parser = value_parser!(u64).range(10..=USERS_MAX as u64))]
    pub(crate) users: Option<u64>,
    /// The messages that each store has at the start.
    #[arg(long, default_value_t = 1_000_000)]
    pub(crate) messages: usize,
    /// Keeps the filled stores of other builds. Otherwise each new build fills its own, which takes minutes.
    #[arg(long)]
    pub(crate) reuse_stores: bool,
    /// A build of `rooms`. Default: xtask builds it with --release.
    #[arg(long, value_name = "PATH")]
    pub(crate) program: Option<PathBuf>,
    /// An earlier build of `rooms`. Default: xtask builds it against fd02889f, in target/baseline.
    #[arg(long, value_name = "PATH")]
    pub(crate) baseline: Option<PathBuf>,
    /// Another peer. It gets PORT and DATABASE_URL, and the tables of bench/chat/src/peer/schema.sql.
    #[arg(long, value_name = "PATH")]
    pub(crate) peer: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Part {
    /// The most users at a p99 below 150 ms, with no message refused or missing.
    Capacity,
    /// The processor time, context switches and written bytes of a message, at 250 messages a second.
    Quiet,
    /// The peak memory of a new server at its capacity, and the cost of a message there.
    Memory,
    /// Three times the capacity: refusals, the longest wait, and the time until the latency is normal.
    Spike,
    /// The capacity of three voters on this machine.
    Voters,
    /// Kills the leader of three voters under load, and fails unless each acknowledged message is there once.
    Failover,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(crate) enum Side {
    Throng,
    Peer,
    Baseline,
}

impl Options {
    /// In the order in which they run.
    pub(crate) fn parts(&self) -> Vec<Part> {
        let is_chosen = |part: &Part| self.parts.is_empty() || self.parts.contains(part);
        Part::value_variants().iter().copied().filter(is_chosen).collect()
    }

    pub(crate) fn messages_per_room(&self) -> usize {
        self.messages / ROOMS
    }
}

impl Display for Side {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Side::Throng => "Throng",
            Side::Peer => "the peer",
            Side::Baseline => "fd02889f",
        })
    }
}
