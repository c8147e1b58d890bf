//! The command line.

use std::{
    env,
    path::{Path, PathBuf},
    time::Duration,
};

use clap::{Parser, ValueEnum, value_parser};

use crate::{Result, route::Route};

const EXAMPLES: &str = "\
Examples:
  cargo xtask bench api                                    all parts
  cargo xtask bench api routes --routes comment,favorite   two routes on one node
  cargo xtask bench api routes --articles 2000 --rounds 1  a quick look
  cargo xtask bench api routes --no-peer --seconds 30      a long run of Throng, for a profiler

The tables go to the standard output, and the progress, with the servers' process ids, to the standard error.
The servers inherit the environment, so BLOG__LOG=debug changes a setting of Throng's blog. Their files are in
TMPDIR, which has to be on a disk. The figures \"on the disk\" include the writes of all other programs.
It needs Linux, and the programs of PostgreSQL for the peer.

The run fails if a request fails or an acknowledged write is missing, but not for a missed target.";

/// Measures a blog's JSON API in Throng, beside the same API in axum and PostgreSQL.
#[derive(Parser)]
#[command(name = "bench-api", after_help = EXAMPLES)]
pub(crate) struct Options {
    /// The parts to run. Default: all.
    parts: Vec<Part>,
    /// The routes of the parts `routes` and `voters`, with commas. Default: all.
    #[arg(long, value_delimiter = ',')]
    routes: Vec<Route>,
    /// The number of rounds. The two sides take turns, and the tables have the medians.
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u32).range(1..))]
    pub(crate) rounds: u32,
    /// The length of a round, for each route and side.
    #[arg(long, default_value_t = 4, value_parser = value_parser!(u64).range(1..=3600))]
    seconds: u64,
    /// The number of connections. Each has one request in flight.
    #[arg(long, default_value_t = 64, value_parser = value_parser!(u16).range(1..))]
    pub(crate) clients: u16,
    /// The number of articles before the first round. A tenth of them has five comments.
    #[arg(long, default_value_t = 20_000, value_parser = value_parser!(u64).range(10..=1_000_000))]
    pub(crate) articles: u64,
    /// The number of articles that the part `memory` creates and reads.
    #[arg(long, default_value_t = 50_000, value_parser = value_parser!(u64).range(10..=1_000_000))]
    pub(crate) touched: u64,
    /// Measures only Throng.
    #[arg(long)]
    pub(crate) no_peer: bool,
    /// The blog in Throng. Default: `blog-throng` beside this program.
    #[arg(long, value_name = "PATH")]
    throng: Option<PathBuf>,
    /// The blog in axum. Default: `blog-axum` beside this program.
    #[arg(long, value_name = "PATH")]
    peer: Option<PathBuf>,
    /// `bench/api/baseline/main.rs`, built against commit fd02889f. Without it, `memory` has no ratio.
    #[arg(long, value_name = "PATH")]
    baseline: Option<PathBuf>,
}

#[derive(Clone, Copy, PartialEq, ValueEnum)]
pub(crate) enum Part {
    /// The blog's routes on one node, beside axum and PostgreSQL.
    Routes,
    /// A route that returns a constant, beside bare axum.
    Constant,
    /// The resident memory after touching many records, beside commit fd02889f.
    Memory,
    /// The blog's routes on three voters, beside axum and one PostgreSQL.
    Voters,
}

impl Options {
    pub(crate) fn parts(&self) -> &[Part] {
        if self.parts.is_empty() { Part::value_variants() } else { &self.parts }
    }

    pub(crate) fn routes(&self) -> &[Route] {
        if self.routes.is_empty() { Route::value_variants() } else { &self.routes }
    }

    pub(crate) fn round_length(&self) -> Duration {
        Duration::from_secs(self.seconds)
    }

    pub(crate) fn throng(&self) -> Result<PathBuf> {
        existing(self.throng.as_ref().unwrap_or(&env::current_exe()?.with_file_name("blog-throng")))
    }

    pub(crate) fn peer(&self) -> Result<PathBuf> {
        existing(self.peer.as_ref().unwrap_or(&env::current_exe()?.with_file_name("blog-axum")))
    }

    pub(crate) fn baseline(&self) -> Result<Option<PathBuf>> {
        self.baseline.as_deref().map(existing).transpose()
    }
}

/// The absolute path of a program, because servers run in folders of their own.
fn existing(path: &Path) -> Result<PathBuf> {
    path.canonicalize().map_err(|error| format!("cannot find the program {}: {error}", path.display()).into())
}
