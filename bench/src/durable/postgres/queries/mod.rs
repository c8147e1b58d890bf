//! Indexes and collections on a folder, beside tables of PostgreSQL with equivalent covering indexes.
//!
//! The data is made once, and each index is built once. The other measurements alternate. Each caller and
//! each client of pgbench writes a key of its own, and their keys are spread evenly.

pub(super) mod orders;
pub(super) mod rows;
mod watches;

use std::time::Duration;

use throng_durable::Durable;
use throng_runtime::Node;
use throng_sql::Database;
use tokio::runtime::Runtime;

use self::{
    Case::*,
    orders::{Built, Client, Operation, Order},
};
use super::{pgbench, server::Server};
use crate::{
    durable::{
        CALLERS, Failure, callers,
        cli::Options,
        row::{self, Row},
    },
    statistics::human,
};

const ROWS: [Row<Case>; 9] = [
    Row::new(Moves, "calls that move one entry", PeerMoves, "pgbench, indexed update"),
    Row::new(Touches, "calls that change no entry", PlainTouches, "no index").targets(0.8, 0.95),
    Row::new(Pages, "pages of 50", PeerPages, "pgbench").targets(0.5, 1.5),
    Row::new(Pages, "pages of 50", SmallPages, "a tenth of the keys"),
    Row::new(DatabasePages, "pages of 50, stored in PostgreSQL", PeerPages, "pgbench").targets(0.25, 0.6),
    Row::new(Counts, "counting 10,000 entries", PeerCounts, "pgbench").targets(0.25, 1.0),
    Row::new(Appends, "appending to 64 collections", PeerAppends, "pgbench, insert"),
    Row::new(Build, "building an index, keys", PeerBuild, "`CREATE INDEX CONCURRENTLY`"),
    Row::new(MovesInRepair, "calls during a repair", Moves, "no repair").targets(0.5, 0.8),
];
const ALTERNATING: [Case; 13] = [
    SmallPages,
    Pages,
    PeerPages,
    DatabasePages,
    Counts,
    PeerCounts,
    Touches,
    PlainTouches,
    Appends,
    PeerAppends,
    PeerMoves,
    Moves,
    MovesInRepair,
];

#[derive(Clone, Copy, Debug)]
enum Case {
    Moves,
    PeerMoves,
    MovesInRepair,
    Touches,
    PlainTouches,
    Pages,
    SmallPages,
    DatabasePages,
    PeerPages,
    Counts,
    PeerCounts,
    Appends,
    PeerAppends,
    Build,
    PeerBuild,
}

struct Setup {
    node: Node,
    small: Built,
    large: Built,
    /// The same data in a store without the index.
    plain: Durable<Order<false>>,
    in_database: Durable<Order<true>>,
    key_step: u64,
    time: Duration,
}

/// Measures all cases, and prints their table.
pub(in crate::durable) fn run(options: &Options) -> Result<(), Failure> {
    let server = Server::start()?;
    let runtime = Runtime::new()?;
    let mut rates = vec![Vec::new(); PeerBuild as usize + 1];
    rates[PeerBuild as usize].push(rows::create(&server, options.keys)?);
    let setup = runtime.block_on(Setup::new(&server, options))?;
    rates[Build as usize].push(setup.large.keys_per_second);
    let mut order = ALTERNATING;
    for round in 1..=options.rounds {
        eprintln!("Queries, round {round} of {}", options.rounds);
        // Otherwise PostgreSQL would do this during a measurement, and its pages would read dead rows.
        server.query("VACUUM ANALYZE")?;
        server.query("CHECKPOINT")?;
        for case in order {
            let rate = runtime
                .block_on(setup.measure(case, &server))
                .map_err(|error| format!("{case:?}: {error}"))?;
            eprintln!("  {case:?}: {}", human(rate));
            rates[case as usize].push(rate);
        }
        let (reads, writes) = order.split_at_mut(6);
        reads.reverse();
        writes.reverse();
    }
    println!("{}", row::HEADER);
    for row in &ROWS {
        println!("{}", row.line(&rates[row.case as usize], &rates[row.other as usize]));
    }
    let [small, large] = [&setup.small, &setup.large].map(|built| built.peak_bytes / 1e6);
    println!(
        "\nThe program's memory peaked at {small:.0} MB while it indexed {} keys, and at {large:.0} MB \
         while it indexed {} more in a second store. That includes the caches of the stores.",
        options.keys / 10,
        options.keys
    );
    runtime.block_on(watches::run(&server, &setup.in_database))
}

impl Setup {
    async fn new(server: &Server, options: &Options) -> Result<Setup, Failure> {
        let node = Node::new("bench");
        let small = Built::new(&node, &server.folder().join("small"), options.keys / 10).await?;
        let large = Built::new(&node, &server.folder().join("large"), options.keys).await?;
        let plain = orders::without_index(&node, &server.folder().join("plain"), options.keys).await?;
        eprintln!("Copying the store into PostgreSQL");
        let database = Database::builder(server.url()).open(&node).await?;
        let store = throng_sql::open_store(&node, &database).await?;
        store.import(large.store.export().await?).await?;
        let in_database = orders::start(&node, &store).await?;
        Ok(Setup {
            node,
            small,
            large,
            plain,
            in_database,
            key_step: options.keys / CALLERS as u64,
            time: options.time,
        })
    }

    /// Returns the operations per second.
    async fn measure(&self, case: Case, server: &Server) -> Result<f64, Failure> {
        let peer =
            |operation| pgbench::rate(server, &rows::script(operation, self.key_step), CALLERS, self.time);
        let large = &self.large.orders;
        match case {
            Moves => self.call(large, Operation::Move).await,
            MovesInRepair => self.call_during_repair().await,
            Touches => self.call(large, Operation::Touch).await,
            PlainTouches => self.call(&self.plain, Operation::Touch).await,
            Pages => self.call(large, Operation::Page).await,
            SmallPages => self.call(&self.small.orders, Operation::Page).await,
            DatabasePages => self.call(&self.in_database, Operation::Page).await,
            Counts => self.call(large, Operation::Count).await,
            Appends => self.call(large, Operation::Append).await,
            PeerMoves => peer(Operation::Move),
            PeerPages => peer(Operation::Page),
            PeerCounts => peer(Operation::Count),
            PeerAppends => peer(Operation::Append),
            Build | PeerBuild => unreachable!("an index is built once"),
        }
    }

    async fn call<const IS_INDEXED: bool>(
        &self,
        orders: &Durable<Order<IS_INDEXED>>,
        operation: Operation,
    ) -> Result<f64, Failure> {
        let client = |number| Client { orders: orders.clone(), key: number * self.key_step, operation };
        let clients = Vec::from_iter((0..CALLERS as u64).map(client));
        Ok(callers::run(&self.node, &clients, self.time).await?.per_second)
    }

    /// The repair is that of `throng store reindex`, which finds no differences.
    async fn call_during_repair(&self) -> Result<f64, Failure> {
        let repairs = async {
            loop {
                self.large.repair().await?;
            }
        };
        let rate = tokio::select! {
            failed = repairs => failed,
            rate = self.call(&self.large.orders, Operation::Move) => rate,
        };
        self.large.wait_for_repair().await?;
        rate
    }
}
