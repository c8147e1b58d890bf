//! A small shop whose carts survive crashes: `cargo run --release -p carts`.
//!
//! ```text
//! shop
//!  ├─ alice, bob, carol   a process for each cart ─► a table on disk, or PostgreSQL
//!  └─ endpoint            the page
//! ```
#![forbid(unsafe_code)]

mod cart;
mod page;
mod routes;
mod storage;

use std::{
    error::Error,
    io::{self, Write},
    path::PathBuf,
    process::ExitCode,
    time::Duration,
};

use clap::Parser;
use throng::prelude::*;

use crate::{
    cart::{CUSTOMERS, Cart},
    storage::Storage,
};

/// A small shop whose carts survive a crash of their process, and `kill -9` of the program.
#[derive(Parser)]
struct Options {
    /// The port of the page, on 127.0.0.1. A second program needs another one
    #[arg(long, env = "PORT", default_value_t = 4003)]
    port: u16,
    /// The file of the carts, unless they are in PostgreSQL
    #[arg(long, default_value = "carts.redb")]
    file: PathBuf,
    /// Keeps the carts in PostgreSQL: postgres://user:password@host/database
    #[arg(long, env = "DATABASE_URL", hide_env_values = true)]
    database_url: Option<String>,
    /// Reads them from this replica, while it is current
    #[arg(long, env = "REPLICA_URL", hide_env_values = true, requires = "database_url")]
    replica_url: Option<String>,
}

#[tokio::main]
async fn main() -> ExitCode {
    match run(Options::parse()).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            eprintln!("carts: {failure}");
            ExitCode::FAILURE
        }
    }
}

async fn run(options: Options) -> Result<(), Box<dyn Error>> {
    let node = Node::new("shop");
    let storage = match options.database_url {
        Some(url) => Storage::in_database(&node, url, options.replica_url).await?,
        None => Storage::on_disk(&node, options.file).await?,
    };
    let endpoint = Endpoint::builder(&node, &PubSub::new()).routes(routes::router(node.clone())).build()?;
    // Visitors crash carts on purpose.
    let mut tree = Supervisor::one_for_one("shop").max_restarts(1_000, Duration::from_secs(1));
    for customer in CUSTOMERS {
        tree = tree.child(Cart::child((customer, storage.clone())).id(customer).name(Name::new(customer)));
    }
    let tree =
        tree.child(endpoint.listen(([127, 0, 0, 1], options.port))).child(Announcement::child(endpoint));
    Ok(node.run(tree).await?)
}

/// Prints the URL of the page, after the endpoint has started.
struct Announcement;

impl GenServer for Announcement {
    type Args = Endpoint;

    async fn init(endpoint: Endpoint, _: &mut Ctx<Self>) -> Init<Self> {
        if let Some(address) = endpoint.local_addr() {
            let id = std::process::id();
            // The shop also runs if its output is closed.
            let _ = writeln!(
                io::stdout(),
                "the shop is on http://{address} (try `kill -9 {id}`, and start it again)"
            );
        }
        Err(InitError::Ignore)
    }
}
