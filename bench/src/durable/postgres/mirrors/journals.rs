//! What a journal and its reader cost the calls, without SQLite; and the delay of a watch.

use std::{
    convert::Infallible,
    path::Path,
    time::{Duration, Instant},
};

use throng_durable::{__private::Journals, Durable, DurableAddress, Store};
use throng_runtime::Node;
use throng_sql::Database;
use tokio::time::sleep;

use super::{
    Server, build, open_voter,
    tickets::{self, Edit, FIRST_KEY, Fields, Ticket},
};
use crate::{
    durable::{
        CALLERS, Failure,
        callers::{self, Caller},
        cli::Options,
        row::Row,
    },
    statistics::Spread,
};

/// The interval of a busy mirror.
const READ_INTERVAL: Duration = Duration::from_millis(100);
const WATCHED_WRITES: u64 = 21;

#[derive(Clone)]
struct Client(Durable<Ticket>, u64);

/// Returns the median delay of a watch, in seconds.
pub(super) async fn run(server: &Server, folder: &Path, options: &Options) -> Result<f64, Failure> {
    let voter = open_voter(&folder.join("small")).await?;
    compare("followed calls on a voter", &[voter], async || Ok(()), options).await?;

    let store = throng_store::open(&Node::new("folder"), folder.join("folder")).await?;
    // A restart ends the journal of a folder.
    let restart = async || {
        store.own_backend().stop().await?;
        Ok(store.own_backend().start().await?)
    };
    compare("followed calls in a folder", std::slice::from_ref(&store), restart, options).await?;

    let mut stores = Vec::new();
    for name in ["a", "b", "c"] {
        let node = Node::new(name);
        stores
            .push(throng_sql::open_store(&node, &Database::builder(server.url()).open(&node).await?).await?);
    }
    let drop_triggers = async || {
        server
            .query("SET client_min_messages = error; DROP FUNCTION IF EXISTS throng_write_journal CASCADE")
            .map(drop)
    };
    let hosts =
        compare("followed calls of three nodes on PostgreSQL", &stores, drop_triggers, options).await?;
    watch_delay(&hosts[0], &stores[1], &hosts[1], &folder.join("watched")).await
}

async fn compare(
    label: &'static str,
    stores: &[Store],
    end_journal: impl AsyncFn() -> Result<(), Failure>,
    options: &Options,
) -> Result<Vec<Durable<Ticket>>, Failure> {
    let mut hosts = Vec::new();
    for store in stores {
        hosts.push(tickets::start(store).await?);
    }
    let clients = Vec::from_iter(
        hosts.iter().cycle().zip(FIRST_KEY..).take(CALLERS).map(|(host, key)| Client(host.clone(), key)),
    );
    let rate =
        async || callers::run(stores[0].node(), &clients, options.time).await.map(|tally| tally.per_second);
    let mut rates = Vec::new();
    let mut plain_rates = Vec::new();
    for _ in 0..options.rounds {
        end_journal().await?;
        plain_rates.push(rate().await?);
        tokio::select! {
            rate = rate() => rates.push(rate?),
            Err(error) = keep_reading(stores) => return Err(error),
        }
    }
    println!("{}", Row::new((), label, (), "no journal").targets(0.8, 0.95).line(&rates, &plain_rates));
    Ok(hosts)
}

async fn keep_reading(stores: &[Store]) -> Result<Infallible, Failure> {
    let mut readers =
        Vec::from_iter(stores.iter().map(|store| Journals::new(store, Vec::new(), Default::default())));
    for reader in &mut readers {
        // The first read after the end of a journal fails, and the next starts it.
        drop(reader.read().await);
    }
    loop {
        for reader in &mut readers {
            while reader.read().await?.has_more {}
        }
        sleep(READ_INTERVAL).await;
    }
}

async fn watch_delay(
    writer: &Durable<Ticket>,
    store: &Store,
    tickets: &Durable<Ticket>,
    folder: &Path,
) -> Result<f64, Failure> {
    let (mirror, server, _) = build(store, tickets, folder, false).await?;
    let mut titles = mirror.query::<String>("SELECT title FROM tickets WHERE id = ?", FIRST_KEY).watch();
    titles.next().await.ok_or("the watch has ended")??;
    let mut delays = Vec::new();
    for _ in 0..WATCHED_WRITES {
        sleep(Duration::from_millis(rand::random_range(0..1_500))).await;
        Client(writer.clone(), FIRST_KEY).call(rand::random()).await?;
        let replied = Instant::now();
        titles.next().await.ok_or("the watch has ended")??;
        delays.push(replied.elapsed().as_secs_f64());
    }
    store.node().stop(server, throng_runtime::Exit::Shutdown, None).await?;
    Ok(Spread::of(&delays).ok_or("no write was seen")?.median)
}

impl Caller for Client {
    async fn call(&self, number: u64) -> Result<(), Failure> {
        Ok(self.0.via(self.1).call(Edit { state: Fields::state(number), comment: None }).await?)
    }
}
