//! Full calls among a million keys, beside PostgreSQL doing the same in one prepared statement.
//!
//! A *full call* has an idempotency key, writes a state of 256 B to 1 KB, moves an index entry and appends an
//! item. Each key begins with a state, an entry, an item and a reply. During each measurement, both peers
//! remove the replies of the measurement before. Throng runs as new programs each time, so that it does no
//! work while PostgreSQL is measured.

pub(in crate::durable) mod backups;
pub(in crate::durable) mod files;
mod fill;
pub(in crate::durable) mod growth;
mod load;
pub(in crate::durable) mod node;
mod nodes;
mod rows;

use self::{
    load::{Load, Tally},
    node::Request,
    nodes::Nodes,
};
use super::{
    queries::{self, orders::Operation},
    server::Server,
};
use crate::{
    durable::{
        CALLERS, Failure,
        cli::Options,
        row::{self, Row},
    },
    folder::Folder,
    statistics::{Spread, human, target},
};

/// Full calls are measured this many times as long as the other parts' loads: 60 s.
const LONG: u32 = 30;
const SHORT: u32 = 5;
const BUSY: u64 = CALLERS as u64;

struct Setup<'a> {
    options: &'a Options,
    server: Server,
    folder: Folder,
}

/// Measures all cases, and prints their tables.
pub(in crate::durable) fn run(options: &Options) -> Result<(), Failure> {
    let setup = Setup { options, server: Server::start()?, folder: Folder::create()? };
    queries::rows::create(&setup.server, options.keys)?;
    println!("{}", row::HEADER);
    setup.compare_builds()?;
    rows::complete(&setup.server)?;
    Nodes::fill(&setup.folder, options.storage, options.keys)?;
    setup.compare(beside_peer("pages of 50"), Operation::Page, BUSY)?;
    setup.compare(beside_peer("moving an index entry").targets(1.2, 3.0), Operation::Move, BUSY)?;
    setup.compare(beside_peer("appending an item").targets(1.2, 3.0), Operation::Append, BUSY)?;
    setup.compare_with_empty_store()?;
    let full = |label, must, goal, keys| {
        setup.compare(beside_peer(label).targets(must, goal), Operation::Full, keys)
    };
    let busy = full("full calls to 64 busy keys", 1.2, 3.0, BUSY)?;
    full("full calls to 10,000 busy keys", 1.0, 1.5, 10_000)?;
    let random = full("full calls to random keys", 0.6, 1.2, options.keys)?;

    println!("\n| | measured | must | goal |\n|---|---|---|---|");
    let kilobytes =
        |tallies: &[Tally]| Vec::from_iter(tallies.iter().map(|tally| tally.bytes_per_call / 1e3));
    print_at_most("KB written for a full call, 64 keys", &kilobytes(&busy), 12.0, 4.0);
    print_at_most("KB written for a full call, random keys", &kilobytes(&random), 30.0, 20.0);
    let highest = random.iter().map(|tally| tally.per_second).fold(0.0, f64::max);
    let paced = Load { per_second: Some(highest / 2.0), ..setup.load(Operation::Full, options.keys) };
    let longest = (0..options.rounds).map(|_| setup.call(&setup.folder, paced).map(|tally| tally.longest));
    let longest = longest.collect::<Result<Vec<_>, _>>()?;
    print_at_most("seconds of the longest call at half the highest rate, random keys", &longest, 0.25, 0.05);
    Ok(())
}

fn beside_peer(label: &'static str) -> Row<()> {
    Row::new((), label, (), "PostgreSQL")
}

fn print_at_most(label: &str, values: &[f64], must: f64, goal: f64) {
    let median = Spread::of(values).map_or(f64::MAX, |spread| spread.median);
    let [must, goal] = [must, goal].map(|limit| target(limit, median <= limit));
    println!("| {label} | {} | {must} | {goal} |", row::cell(values));
}

impl Setup<'_> {
    fn compare(&self, row: Row<()>, operation: Operation, busy_keys: u64) -> Result<Vec<Tally>, Failure> {
        let load = self.load(operation, busy_keys);
        if operation == Operation::Full {
            let warm_up = Load { time: self.options.time * SHORT, ..load };
            self.call(&self.folder, warm_up)?;
            rows::measure(&self.server, warm_up)?;
        }
        let mut tallies = Vec::new();
        self.alternate(row, || {
            let tally = self.call(&self.folder, load)?;
            tallies.push(tally);
            Ok([tally.per_second, rows::measure(&self.server, load)?])
        })?;
        Ok(tallies)
    }

    fn compare_with_empty_store(&self) -> Result<(), Failure> {
        let load = self.load(Operation::Touch, BUSY);
        self.alternate(Row::new((), "plain calls", (), "an empty store").targets(0.8, 1.0), || {
            Ok([self.call(&self.folder, load)?.per_second, self.call(&Folder::create()?, load)?.per_second])
        })
    }

    fn compare_builds(&self) -> Result<(), Failure> {
        let Options { keys, storage, .. } = *self.options;
        self.alternate(beside_peer("building an index, keys").targets(0.08, 0.2), || {
            let folder = Folder::create()?;
            let rate = Nodes::start(&folder, storage)?.ask(&Request::Build { keys })?;
            Ok([rate, queries::rows::build_index(&self.server, keys)?])
        })
    }

    /// Prints the line of a row. `round` returns both of its rates.
    fn alternate(
        &self,
        row: Row<()>,
        mut round: impl FnMut() -> Result<[f64; 2], Failure>,
    ) -> Result<(), Failure> {
        let mut rates = Vec::new();
        let mut other_rates = Vec::new();
        for number in 1..=self.options.rounds {
            let [rate, other] = round()?;
            eprintln!("  round {number} of {}: {} and {}", self.options.rounds, human(rate), human(other));
            rates.push(rate);
            other_rates.push(other);
        }
        println!("{}", row.line(&rates, &other_rates));
        Ok(())
    }

    fn load(&self, operation: Operation, busy_keys: u64) -> Load {
        let time = self.options.time * if operation == Operation::Full { LONG } else { SHORT };
        Load { operation, keys: self.options.keys, busy_keys, time, per_second: None }
    }

    fn call(&self, folder: &Folder, load: Load) -> Result<Tally, Failure> {
        let mut nodes = Nodes::start(folder, self.options.storage)?;
        nodes.ask::<()>(&Request::Host { memory_bytes_max: None })?;
        let tally: Tally = nodes.ask(&Request::Call(load))?;
        Ok(Tally { bytes_per_call: nodes.stop()? / tally.calls as f64, ..tally })
    }
}
