//! Aggregates on the store in PostgreSQL, beside a table of events that pgbench fills.
//!
//! Each measurement has a new [`Server`]. Afterwards a projection counts the events, which have to be the
//! acknowledged ones.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use throng_durable::{
    SharedTable,
    events::{Aggregate, Aggregates, Commands, Decide, Projector},
};
use throng_runtime::{Exit, Node, Supervisor};
use throng_sql::Database;
use tokio::runtime::Runtime;

use super::{
    pgbench::{self, Workload},
    server::Server,
};
use crate::{
    durable::{
        Failure,
        callers::{self, Caller},
        cli::Options,
        counter::STATE_BYTES,
        row::{self, Row},
    },
    statistics::human,
};

const PGBENCH: &str = "pgbench, 16 connections, one event per transaction";
const ROWS: [Row<Peer>; 4] = [
    Row::new(Peer::Few, "16 callers, one event per command", Peer::Pgbench, PGBENCH),
    Row::new(Peer::Usual, "64 callers, one event per command", Peer::Pgbench, PGBENCH).targets(1.0, 2.0),
    Row::new(Peer::Many, "512 callers, one event per command", Peer::Pgbench, PGBENCH),
    Row::new(Peer::Lists, "64 callers, ten events per command", Peer::Pgbench, PGBENCH),
];
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Clone, Copy, Debug)]
enum Peer {
    Few,
    Usual,
    Many,
    Lists,
    Pgbench,
}

#[derive(Default, Serialize, Deserialize)]
struct Journal;

#[derive(Serialize, Deserialize)]
struct Noted(String);

/// Makes this number of events.
#[derive(Serialize, Deserialize)]
struct Note(u64);

#[derive(Clone)]
struct Writer {
    journals: Aggregates<Journal>,
    id: String,
    events: u64,
}

/// Measures all peers, and prints their table.
pub(in crate::durable) fn run(options: &Options) -> Result<(), Failure> {
    let mut order = [Peer::Few, Peer::Usual, Peer::Pgbench, Peer::Many, Peer::Lists];
    let mut rates = order.map(|_| Vec::new());
    for round in 1..=options.rounds {
        eprintln!("Events, round {round} of {}", options.rounds);
        for peer in order {
            let rate = peer
                .measure(&Server::start()?, options.time)
                .map_err(|error| format!("{peer:?}: {error}"))?;
            eprintln!("  {peer:?}: {}", human(rate));
            rates[peer as usize].push(rate);
        }
        order.reverse();
    }
    println!("{}", row::HEADER);
    for row in &ROWS {
        println!("{}", row.line(&rates[row.case as usize], &rates[row.other as usize]));
    }
    Ok(())
}

impl Peer {
    /// Returns the events per second.
    fn measure(self, server: &Server, time: Duration) -> Result<f64, Failure> {
        let (writers, events) = match self {
            Peer::Few => (16, 1),
            Peer::Usual => (64, 1),
            Peer::Many => (512, 1),
            Peer::Lists => (64, 10),
            Peer::Pgbench => return pgbench::measure(server, &event_rows(), time),
        };
        Runtime::new()?.block_on(measure_aggregates(server, time, writers, events))
    }
}

/// Its positions come from a sequence, so a reader that follows them can miss events.
fn event_rows() -> Workload {
    Workload {
        clients: 16,
        schema: "CREATE TABLE events (position bigserial PRIMARY KEY, stream integer NOT NULL, version bigint NOT NULL,
                 time timestamptz NOT NULL DEFAULT now(), body bytea NOT NULL, UNIQUE (stream, version))"
            .to_owned(),
        script: "INSERT INTO events (stream, version, body) VALUES (:client_id, :version, :state);\n\
                 \\set version :version + 1\n",
        writes: "count(*) FROM events",
        started: "SELECT count(*) FROM events WHERE version = 0",
    }
}

async fn measure_aggregates(
    server: &Server,
    time: Duration,
    writers: usize,
    events: u64,
) -> Result<f64, Failure> {
    let node = Node::new("bench");
    let store = throng_sql::open_store(&node, &Database::builder(server.url()).open(&node).await?).await?;
    let journals = Aggregates::<Journal>::new(&store);
    let tree = node.start(Supervisor::rest_for_one("bench").child(&store).child(&journals)).await?;
    let writer = |id: usize| Writer { journals: journals.clone(), id: id.to_string(), events };
    let tally = callers::run(&node, &Vec::from_iter((0..writers).map(writer)), time).await?;

    let counts = SharedTable::<String, u64>::builder("counts").open(&store).await?;
    let projector = Projector::tables("counts", &journals, &counts, |recorded, counts| {
        counts.update(recorded.id.clone(), |count| *count.get_or_insert(0) += 1);
        Ok(())
    });
    let projecting = node.start(&projector).await?;
    projector.catch_up(CATCH_UP_TIMEOUT).await?;
    if (0..writers).any(|id| counts.get(&id.to_string()) != Some(tally.calls[id] * events)) {
        return Err("the stored events are not those that were acknowledged".into());
    }
    for supervisor in [projecting, tree] {
        node.stop(supervisor.id(), Exit::Shutdown, None).await?;
    }
    Ok(tally.per_second * events as f64)
}

impl Caller for Writer {
    async fn call(&self, _: u64) -> Result<(), Failure> {
        self.journals.dispatch(&self.id, Note(self.events)).await??;
        Ok(())
    }
}

impl Aggregate for Journal {
    const KIND: &'static str = "journal";
    type Event = Noted;

    fn apply(&mut self, _: &Noted) {}

    fn commands(commands: &mut Commands<'_, Self>) {
        commands.add::<Note>();
    }
}

impl Decide<Note> for Journal {
    const NAME: &'static str = "note";
    type Rejection = String;

    fn decide(&self, Note(events): Note) -> Result<Vec<Noted>, String> {
        Ok((0..events).map(|_| Noted("x".repeat(STATE_BYTES))).collect())
    }
}
