//! A small shop whose carts are durable processes: `cargo run -p carts`. Read `cart.rs` first.
//!
//! ```text
//! shop
//!  ├─ storage
//!  │   ├─ store    a folder on disk
//!  │   └─ carts    a durable process for each customer
//!  ├─ console      answers the `throng` command
//!  └─ endpoint     the page
//! ```
//!
//! With `DATABASE_URL`, the processes of `database.rs` take the place of `storage`.
#![forbid(unsafe_code)]

mod cart;
mod catalog;
mod database;
mod page;
mod routes;
mod shop;
mod takeover;
mod time;

use std::{
    error::Error,
    io::{self, Write},
    path::PathBuf,
    process::ExitCode,
    time::Duration,
};

use clap::Parser;
use throng::{console::Console, prelude::*};

use crate::{cart::Cart, shop::Shop, takeover::Takeover};

/// A small shop whose carts survive a crash of their process, and `kill -9` of the program.
#[derive(Parser)]
struct Options {
    /// The port of the page, on 127.0.0.1. A second program needs another one
    #[arg(long, env = "PORT", default_value_t = 4003)]
    port: u16,
    /// Keeps the carts in the folder FILE.store. Its first start takes over the carts of an earlier version from FILE
    #[arg(long, default_value = "carts.redb")]
    file: PathBuf,
    /// Empties a cart this long after its last change: 30s, 10m, 24h or 7d
    #[arg(long, value_name = "TIME", default_value = "24h", value_parser = time::parse, conflicts_with = "database_url")]
    expire_after: Duration,
    /// Keeps the carts in PostgreSQL instead, where they do not expire: postgres://user:password@host/database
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
    let (shop, storage) = match options.database_url {
        None => durable_carts(&node, options.file, options.expire_after).await?,
        Some(url) => (Shop::Database(node.clone()), database::open(&node, url, options.replica_url).await?),
    };
    let endpoint = Endpoint::builder(&node, &PubSub::new()).routes(routes::router(shop)).build()?;
    let tree = Supervisor::one_for_one("shop")
        .child(storage)
        .child(Console::child(&node))
        .child(endpoint.listen(([127, 0, 0, 1], options.port)))
        .child(Announcement::child(endpoint));
    Ok(node.run(tree).await?)
}

async fn durable_carts(
    node: &Node,
    file: PathBuf,
    expire_after: Duration,
) -> Result<(Shop, ChildSpec<Supervisor>), Box<dyn Error>> {
    let folder = takeover::store_folder(&file)?;
    let store = throng::store::open(node, &folder).await?;
    let carts = Durable::<Cart, String>::with_args("carts", &store, move |_customer| expire_after);
    let tree = Supervisor::rest_for_one("storage").child(&store).child(&carts);

    let shop = Shop::Durable { carts: carts.clone(), source: format!("the store in {}", folder.display()) };
    Ok((shop, tree.child(Takeover::child(Takeover { file, folder, store, carts }).id("takeover"))))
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
