//! A shop with eight faults, to be found while it runs: `cargo run --release -p trouble`.
//!
//! ```text
//! shop
//!  ├─ customers   300 processes without a fault, present in the aisles
//!  ├─ door        an endpoint for other customers
//!  ├─ prices      computes without a pause
//!  ├─ mails       gets three hundred mails a second, and writes a hundred
//!  ├─ import      fails at the same line again and again
//!  ├─ payments    calls a bank that does not answer
//!  ├─ console     answers the `throng` command
//!  ├─ dashboard
//!  ├─ sales
//!  │   ├─ stock      calls `orders`
//!  │   ├─ orders     calls `stock`
//!  │   ├─ invoices   waits for a lock that it holds
//!  │   └─ labels     waits in a loop without a pause
//!  └─ carts       10,000 processes, one of which leaks
//! ```
#![forbid(unsafe_code)]

mod aisle;
mod carts;
mod customer;
mod import;
mod invoices;
mod labels;
mod log;
mod mails;
mod orders;
mod payments;
mod prices;

use std::{
    env,
    error::Error,
    io::{self, Write},
    process::ExitCode,
    time::Duration,
};

use throng::{Shutdown, console::Console, dashboard::Dashboard, prelude::*};

use crate::{
    aisle::Aisle,
    carts::{CARTS, Cart},
    customer::Customer,
    import::Import,
    invoices::Invoices,
    labels::Labels,
    mails::Mails,
    orders::{ORDERS, Orders, STOCK, Stock},
    payments::Payments,
    prices::Prices,
};

#[global_allocator]
static ALLOCATOR: throng::Allocator = throng::Allocator::new();

const CUSTOMERS: usize = 300;

#[tokio::main]
async fn main() -> ExitCode {
    match run().await {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            eprintln!("trouble: {failure}");
            ExitCode::FAILURE
        }
    }
}

async fn run() -> Result<(), Box<dyn Error>> {
    let port = env::var("PORT")
        .map_or(Ok(4001), |port| port.parse::<u16>())
        .map_err(|_| "PORT is not a valid port number")?;
    let node = Node::new("shop");
    let console = log::install(&node)?;
    let presence = Presence::new("customers", &PubSub::new());
    let sockets = SocketRouter::new(async |_| Ok(())).channel::<Aisle>("aisle:*");
    let endpoint = Endpoint::builder(&node, presence.pubsub()).socket("/socket", sockets).build()?;
    let dashboard =
        Dashboard::builder(&node).endpoint(&endpoint).presence(&presence).allow_actions().build()?;
    let customers = (0..CUSTOMERS).fold(Supervisor::one_for_one("customers"), |customers, number| {
        customers.child(Customer::child((presence.clone(), number)).id(format!("customer {number}")))
    });
    let carts = (0..CARTS).fold(Supervisor::one_for_one("carts"), |carts, number| {
        carts.child(Cart::child(number).id(format!("cart {number}")))
    });
    let sales = Supervisor::one_for_one("sales")
        // These three would never handle a request to stop.
        .child(Stock::child(()).name(STOCK).shutdown(Shutdown::Kill))
        .child(Orders::child(()).name(ORDERS).shutdown(Shutdown::Kill))
        .child(Invoices::child(()).shutdown(Shutdown::Kill))
        .child(Labels::child(()));
    let tree = Supervisor::one_for_one("shop")
        // The failing import must not stop the shop.
        .max_restarts(1_000, Duration::from_secs(1))
        .child(&presence)
        .child(customers)
        .child(endpoint.listen(([127, 0, 0, 1], 0)).id("door"))
        .child(Prices::child(()))
        .child(Mails::child(()))
        .child(Import::child(()))
        .child(Payments::child(()))
        .child(Console::child(console))
        .child(dashboard.listen(([127, 0, 0, 1], port))?)
        .child(sales)
        .child(carts)
        .child(Announcement::child(dashboard));
    Ok(node.run(tree).await?)
}

/// Prints the dashboard's URL, after the dashboard has started.
struct Announcement;

impl GenServer for Announcement {
    type Args = Dashboard;

    async fn init(dashboard: Dashboard, _: &mut Ctx<Self>) -> Init<Self> {
        if let Some(url) = dashboard.url() {
            // The shop also runs if its output is closed.
            let _ = writeln!(io::stdout(), "the shop's dashboard is on {url} (Ctrl-C closes the shop)");
        }
        Err(InitError::Ignore)
    }
}
