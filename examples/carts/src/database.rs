//! Carts in PostgreSQL, for `DATABASE_URL`: ordinary processes that several programs run on one SQL table.

use std::{error::Error, time::Duration};

use throng::{
    prelude::*,
    sql::{
        Database,
        sqlx::{self, Executor},
    },
};

use crate::catalog::{CUSTOMERS, CartView, Items};

/// The lock lets two programs start at once.
const SCHEMA: &str = "SELECT pg_advisory_xact_lock(1);
    CREATE TABLE IF NOT EXISTS cart_items (customer text, product text, count bigint NOT NULL, PRIMARY KEY (customer, product))";

const ADD: &str = "INSERT INTO cart_items VALUES ($1, $2, greatest($3, 0))
    ON CONFLICT (customer, product) DO UPDATE SET count = greatest(cart_items.count + $3, 0)";

/// Opens the database, and returns the supervisor of a process for each customer.
pub(crate) async fn open(
    node: &Node,
    url: String,
    replica: Option<String>,
) -> Result<ChildSpec<Supervisor>, Box<dyn Error>> {
    // Less than the timeout of a call, so that the page shows the cause of an outage.
    let builder = Database::builder(url).connect_timeout(Duration::from_secs(4));
    let db = replica.into_iter().fold(builder, |builder, url| builder.replica(url)).open(node).await?;
    db.write().await?.execute(SCHEMA).await?;
    // Visitors crash carts on purpose.
    let tree = Supervisor::one_for_one("carts").max_restarts(1_000, Duration::from_secs(1));
    Ok(CUSTOMERS.into_iter().fold(tree, |tree, customer| {
        tree.child(SqlCart::child((customer, db.clone())).id(customer).name(Name::new(customer)))
    }))
}

pub(crate) fn cart(node: &Node, customer: &'static str) -> Via<SqlCart> {
    node.via(Name::new(customer))
}

pub(crate) struct SqlCart {
    customer: &'static str,
    db: Database,
    /// The first read uses the primary: replicas may lack the writes from before a restart.
    is_first_read: bool,
}

/// Adds to the count of a product. The reply comes when that is stored.
#[derive(Message)]
#[message(reply = Result<(), String>)]
pub(crate) struct Add(pub(crate) &'static str, pub(crate) i64);

/// Asks for the cart, and from where it was read.
#[derive(Clone, Message)]
#[message(reply = Result<(CartView, String), String>)]
pub(crate) struct Show;

#[derive(Message)]
#[message(reply = ())]
pub(crate) struct Crash;

impl SqlCart {
    async fn add(&self, product: &str, count: i64) -> Result<(), Box<dyn Error>> {
        let mut connection = self.db.write().await?;
        sqlx::query(ADD).bind(self.customer).bind(product).bind(count).execute(&mut *connection).await?;
        Ok(())
    }

    async fn read(&self) -> Result<(Items, String), Box<dyn Error>> {
        // `write` counts as a write of this process, so its later reads are not older than this one.
        let mut connection = if self.is_first_read { self.db.write().await? } else { self.db.read().await? };
        let query =
            sqlx::query_as("SELECT product, count FROM cart_items WHERE customer = $1").bind(self.customer);
        let items = query.fetch_all(&mut *connection).await?.into_iter().collect();
        let role = if connection.is_replica() { "replica" } else { "primary" };
        Ok((items, format!("the {role} {}", connection.server())))
    }
}

impl GenServer for SqlCart {
    type Args = (&'static str, Database);

    async fn init((customer, db): Self::Args, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(SqlCart { customer, db, is_first_read: true })
    }
}

impl Handler<Add> for SqlCart {
    async fn handle(&mut self, Add(product, count): Add, _: &mut Ctx<Self>) -> Handled<Add> {
        Ok(self.add(product, count).await.map_err(|error| error.to_string()))
    }
}

impl Handler<Show> for SqlCart {
    async fn handle(&mut self, _: Show, ctx: &mut Ctx<Self>) -> Handled<Show> {
        let read = self.read().await.map_err(|error| error.to_string());
        self.is_first_read &= read.is_err();
        let process = ctx.id().to_string();
        Ok(read.map(|(items, source)| (CartView { items, expires_at: None, process }, source)))
    }
}

impl Handler<Crash> for SqlCart {
    async fn handle(&mut self, _: Crash, _: &mut Ctx<Self>) -> Handled<Crash> {
        panic!("a visitor crashed the cart of {}", self.customer)
    }
}
