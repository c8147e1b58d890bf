//! A mirror of a million tickets on one voter, beside PostgreSQL with the same rows and indexes.

mod journals;
mod reads;
mod tickets;
mod writes;

use std::{path::Path, time::Instant};

use throng_cluster::{Cluster, ClusterOptions};
use throng_durable::{Durable, Store};
use throng_mirror::Mirror;
use throng_runtime::{Exit, Node, ProcessId};
use tokio::runtime::Runtime;

use self::tickets::Ticket;
use super::server::Server;
use crate::{
    durable::{Failure, cli::Options, row, servers::random_secret},
    folder::Folder,
    statistics::{human, target},
};

pub(in crate::durable) fn run(options: &Options) -> Result<(), Failure> {
    let folder = Folder::create()?;
    let server = Server::start()?;
    println!("{}", row::HEADER);
    Runtime::new()?.block_on(async {
        let watch_delay = journals::run(&server, folder.path(), options).await?;
        let store = open_voter(&folder.path().join("large")).await?;
        let tickets = tickets::start(&store).await?;
        tickets::fill(&store, &tickets, options.keys).await?;
        let (_, first, plain_build) = build(&store, &tickets, folder.path(), false).await?;
        store.node().stop(first, Exit::Shutdown, None).await?;
        let (mirror, _, full_build) = build(&store, &tickets, folder.path(), true).await?;
        reads::run(store.node(), &mirror, &server, options).await?;

        println!("\n| {} tickets | measured | must be at most | goal |\n|---|---|---|---|", options.keys);
        print_limited("seconds from a reply to a watch on another node, median", watch_delay, [0.3, 0.05]);
        print_limited("seconds to build without text", plain_build, [120.0, 20.0]);
        print_figure("seconds to build with text", full_build);
        print_figure("MB of the file", folder.path().join("desk.sqlite").metadata()?.len() as f64 / 1e6);
        writes::run(&store, &tickets, &mirror, options).await
    })
}

/// Opens a store as `App` does.
async fn open_voter(folder: &Path) -> Result<Store, Failure> {
    let node = Node::new("bench");
    let name = random_secret().to_lowercase().chars().take(12).collect();
    let cluster = Cluster::new(&node, ClusterOptions::default().with(|options| options.name = name))?;
    node.start(&cluster).await?;
    let store = Store::sharded(throng_raft::open(&cluster, folder, ["bench"]).await?).open().await?;
    node.start(&store).await?;
    store.wait_until_available().await;
    Ok(store)
}

/// Returns the seconds too.
async fn build(
    store: &Store,
    tickets: &Durable<Ticket>,
    folder: &Path,
    has_words: bool,
) -> Result<(Mirror, ProcessId, f64), Failure> {
    let began = Instant::now();
    let mirror = tickets::mirror(tickets, folder, has_words)?;
    let server = store.node().start(&mirror).await?.id();
    mirror.catch_up().await?;
    eprintln!("A mirror was built in {:.1?}", began.elapsed());
    Ok((mirror, server, began.elapsed().as_secs_f64()))
}

fn print_limited(label: &str, figure: f64, limits: [f64; 2]) {
    let [must, goal] = limits.map(|limit| target(limit, figure <= limit));
    println!("| {label} | {} | {must} | {goal} |", human(figure));
}

fn print_figure(label: &str, figure: f64) {
    println!("| {label} | {} | – | – |", human(figure));
}
