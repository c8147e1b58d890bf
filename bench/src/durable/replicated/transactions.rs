//! Transactions over two tables on three nodes, beside three nodes of Mnesia.
//!
//! A transaction takes 1 from a random row of one table, and adds 1 to a random row of the other.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use super::{NODES, mnesia::MnesiaNodes, throng::Nodes};
use crate::{
    durable::{CALLERS, Failure, cli::Options, row::Row},
    folder::Folder,
    statistics::human,
};

const HEADER: &str = "\
| table transactions on three nodes, 64 callers | per second | compared with | per second | ratio | must | goal |
|---|---|---|---|---|---|---|";

const MNESIA: &str = "Mnesia with `sync_log`";

/// A peer, and the rows of each table.
type Case = (Peer, u32);

const ROWS: [Row<Case>; 2] = [
    Row::new((Peer::Throng, 10_000), "two tables of 10,000 rows", (Peer::Mnesia, 10_000), MNESIA)
        .targets(1.0, 3.0),
    Row::new((Peer::Throng, 50), "two tables of 50 rows", (Peer::Mnesia, 50), MNESIA),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Peer {
    Throng,
    Mnesia,
}

/// Three running nodes, each with a copy of both tables.
pub(super) trait Tables {
    /// Creates both tables with this many rows each, and balances of 0.
    fn fill(&mut self, rows: u32) -> Result<(), Failure>;

    /// Runs the callers of all nodes for `time`, and returns the number of acknowledged transactions.
    fn transfer(&mut self, time: Duration) -> Result<u64, Failure>;

    /// The sums of the payers and of the payees, in the copy of each node.
    fn sums(&mut self) -> Result<Vec<[i64; 2]>, Failure>;
}

/// Measures both rows, and prints their table.
pub(in crate::durable) fn run(options: &Options) -> Result<(), Failure> {
    let mut rates: BTreeMap<Case, Vec<f64>> = BTreeMap::new();
    let mut order = ROWS.map(|row| [row.case, row.other]).concat();
    for round in 1..=options.rounds {
        eprintln!("transactions, round {round} of {}", options.rounds);
        for &(peer, rows) in &order {
            let case = format!("{peer:?}, {rows} rows");
            let rate = measure(peer, rows, options.time).map_err(|error| format!("{case}: {error}"))?;
            eprintln!("  {case}: {}", human(rate));
            rates.entry((peer, rows)).or_default().push(rate);
        }
        order.reverse();
    }
    println!("{HEADER}");
    for row in ROWS {
        println!("{}", row.line(&rates[&row.case], &rates[&row.other]));
    }
    Ok(())
}

/// The share of the callers that runs on a node.
pub(super) fn callers_of(node: usize) -> usize {
    (node..CALLERS).step_by(NODES).len()
}

/// Returns the transactions per second, until the last caller has its last answer.
fn measure(peer: Peer, rows: u32, time: Duration) -> Result<f64, Failure> {
    let folder = Folder::create()?;
    let mut tables: Box<dyn Tables> = match peer {
        Peer::Throng => Box::new(Nodes::start(&folder, &[])?),
        Peer::Mnesia => Box::new(MnesiaNodes::start(&folder)?),
    };
    tables.fill(rows)?;
    let warm_up = tables.transfer(time / 2)?;
    let began = Instant::now();
    let measured = tables.transfer(time)?;
    let per_second = measured as f64 / began.elapsed().as_secs_f64();
    verify(&tables.sums()?, (warm_up + measured).try_into()?)?;
    Ok(per_second)
}

/// Checks that each copy has the unchanged total of 0, and each acknowledged transaction exactly once.
fn verify(copies: &[[i64; 2]], acknowledged: i64) -> Result<(), String> {
    if copies.iter().all(|sums| *sums == [-acknowledged, acknowledged]) {
        return Ok(());
    }
    Err(format!("the nodes have the sums {copies:?} after {acknowledged} acknowledged transactions"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_sum_or_a_lost_transaction_fails_the_measurement() {
        assert_eq!(verify(&[[-5, 5], [-5, 5]], 5), Ok(()));
        assert!(verify(&[[-5, 5], [-5, 4]], 5).is_err());
        assert!(verify(&[[-4, 4], [-4, 4]], 5).is_err());
    }

    #[test]
    fn the_nodes_share_all_callers() {
        assert_eq!([0, 1, 2].map(callers_of), [22, 21, 21]);
    }
}
