//! Durable processes on the store in PostgreSQL, beside pgbench.
//!
//! Each round starts a new [`Server`], and both peers use it in turn.

pub(super) mod events;
pub(super) mod full;
pub(super) mod mirrors;
mod pgbench;
pub(super) mod queries;
pub(super) mod server;

use std::time::Duration;

use throng_runtime::Node;
use throng_sql::Database;
use tokio::runtime::Runtime;

use self::{pgbench::Workload, server::Server};
use super::{
    CALLERS, Failure,
    cli::Options,
    processes::{self, Call},
    row::{self, Row},
};
use crate::statistics::human;

const ROW: Row<Peer> = Row::new(
    Peer::Throng,
    "PostgreSQL, 64 callers with a key each",
    Peer::Pgbench,
    "pgbench, one conditional update per transaction",
)
.targets(1.0, 3.0);

#[derive(Clone, Copy, Debug)]
enum Peer {
    Throng,
    Pgbench,
}

/// Measures both peers, and prints their table.
pub(super) fn run(options: &Options) -> Result<(), Failure> {
    let (mut rates, mut order) = ([Vec::new(), Vec::new()], [Peer::Throng, Peer::Pgbench]);
    for round in 1..=options.rounds {
        eprintln!("PostgreSQL, round {round} of {}", options.rounds);
        let server = Server::start()?;
        for peer in order {
            let rate = peer.measure(&server, options.time).map_err(|error| format!("{peer:?}: {error}"))?;
            eprintln!("  {peer:?}: {}", human(rate));
            rates[peer as usize].push(rate);
        }
        order.reverse();
    }
    println!("{}\n{}", row::HEADER, ROW.line(&rates[ROW.case as usize], &rates[ROW.other as usize]));
    Ok(())
}

impl Peer {
    /// Returns the calls per second.
    fn measure(self, server: &Server, time: Duration) -> Result<f64, Failure> {
        match self {
            Peer::Throng => Runtime::new()?.block_on(measure_processes(server, time)),
            Peer::Pgbench => pgbench::measure(server, &counter_rows(), time),
        }
    }
}

/// The counters as rows of a table. Each client knows the version of its row.
fn counter_rows() -> Workload {
    Workload {
        clients: CALLERS,
        schema: format!(
            "CREATE TABLE counters (key integer PRIMARY KEY, version bigint NOT NULL, state bytea NOT NULL);
             INSERT INTO counters SELECT key, 0, '' FROM generate_series(0, {CALLERS} - 1) AS key"
        ),
        script: "UPDATE counters SET version = version + 1, state = :state WHERE key = :client_id AND version = :version;\n\
                 \\set version :version + 1\n",
        writes: "sum(version) FROM counters",
        started: "SELECT count(*) FROM counters WHERE version > 0",
    }
}

async fn measure_processes(server: &Server, time: Duration) -> Result<f64, Failure> {
    let node = Node::new("bench");
    let database = Database::builder(server.url()).open(&node).await?;
    let open = async || Ok(throng_sql::open_store(&node, &database).await?);
    processes::measure(&node, open, time, Call::Add, CALLERS, CALLERS).await
}
