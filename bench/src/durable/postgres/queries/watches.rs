//! Different watches on three nodes, whose store is in PostgreSQL. The server counts the rows that they read.

use std::time::{Duration, Instant};

use throng_durable::{
    Durable, DurableAddress,
    queries::{Page, Row, Watch},
};
use throng_runtime::Node;
use throng_sql::Database;
use tokio::time::sleep;

use super::orders::{self, Change, Order, STAGES, VALUES};
use crate::{
    durable::{Failure, postgres::server::Server},
    statistics::{Spread, human, target},
};

const NODES: usize = 3;
const PAGE_ROWS: usize = 5;
const WRITES: u64 = 200;
/// Its JSON sorts first, so it is on the first page of its value.
const WRITTEN_KEY: u64 = 0;
const IDLE_TIME: Duration = Duration::from_secs(180);
/// Release 0.1.3 read each page and the row after it twice a second.
const POLLED_ROWS_PER_SECOND: f64 = 2.0 * (PAGE_ROWS + 1) as f64;

type Pages = Watch<Page<Row<u64, (u64, u64), u64>>>;

pub(super) async fn run(server: &Server, writer: &Durable<Order<true>>) -> Result<(), Failure> {
    let mut nodes = Vec::new();
    for number in 1..=NODES {
        eprintln!("Starting {} watches on node {number}", 2 * VALUES);
        nodes.push(start_watches(server, number).await?);
    }
    // The first check of a watch comes early, to spread the later checks.
    eprintln!("Watching without writes for four minutes");
    sleep(IDLE_TIME / 3).await;
    let before = rows_read(server)?;
    sleep(IDLE_TIME).await;
    let watches = nodes.iter().map(Vec::len).sum::<usize>() as f64;
    let idle = (rows_read(server)? - before) / IDLE_TIME.as_secs_f64() / watches;

    let mut delays = Vec::new();
    for value in (1..=WRITES).map(|number| number * (VALUES / (WRITES + 1))) {
        let began = Instant::now();
        writer.via(WRITTEN_KEY).call(Change::Move(value)).await?;
        for watches in &mut nodes {
            while next(&mut watches[2 * value as usize]).await? != Some(WRITTEN_KEY) {}
            delays.push(began.elapsed().as_secs_f64() * 1e3);
        }
    }
    let delay = Spread::of(&delays).ok_or("no write was seen")?;
    let share = idle / POLLED_ROWS_PER_SECOND;
    println!("\n| {watches} watches on {NODES} nodes | measured | must be at most |\n|---|---|---|");
    println!(
        "| rows read without writes, as a share of polling | {share:.4} | {} |",
        target(0.01, share <= 0.01)
    );
    println!(
        "| from a call to a watch, median in ms | {} (at most {}) | {} |",
        human(delay.median),
        human(delay.max),
        target(100.0, delay.median <= 100.0)
    );
    Ok(())
}

/// Each value has a watch of its first rows, and a watch of its last rows.
async fn start_watches(server: &Server, number: usize) -> Result<Vec<Pages>, Failure> {
    let node = Node::new(format!("watcher-{number}"));
    let database = Database::builder(server.url()).open(&node).await?;
    let orders = orders::start(&node, &throng_sql::open_store(&node, &database).await?).await?;
    let mut watches = Vec::new();
    for value in 0..VALUES {
        let query = orders.query(&Order::BOARD).eq((value % STAGES, value)).limit(PAGE_ROWS);
        watches.extend([query.watch(), query.rev().watch()]);
    }
    for watch in &mut watches {
        next(watch).await?;
    }
    Ok(watches)
}

/// The first key of the next page.
async fn next(watch: &mut Pages) -> Result<Option<u64>, Failure> {
    Ok(watch.next().await.ok_or("a watch has ended")??.rows.first().map(|row| row.key))
}

fn rows_read(server: &Server) -> Result<f64, Failure> {
    Ok(server.query("SELECT sum(idx_tup_fetch + seq_tup_read) FROM pg_stat_user_tables")?.trim().parse()?)
}
