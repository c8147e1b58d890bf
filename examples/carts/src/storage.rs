//! Where the carts are kept: in a table on disk, or in PostgreSQL.

use std::{collections::BTreeMap, error::Error, path::PathBuf, time::Duration};

use throng::{
    Node,
    sql::{
        Database,
        sqlx::{self, Executor},
    },
    store::Table,
};

/// The lock lets two programs start at once.
const SCHEMA: &str = "SELECT pg_advisory_xact_lock(1);
    CREATE TABLE IF NOT EXISTS cart_items (customer text, product text, count bigint NOT NULL, PRIMARY KEY (customer, product))";

const ADD: &str = "INSERT INTO cart_items VALUES ($1, $2, greatest($3, 0))
    ON CONFLICT (customer, product) DO UPDATE SET count = greatest(cart_items.count + $3, 0)";

/// The count of each product.
pub(crate) type Items = BTreeMap<String, i64>;

#[derive(Clone)]
pub(crate) enum Storage {
    Disk(Table<String, Items>, PathBuf),
    Database(Database),
}

impl Storage {
    pub(crate) async fn on_disk(node: &Node, file: PathBuf) -> Result<Self, Box<dyn Error>> {
        Ok(Self::Disk(Table::builder("carts").disk(&file).open(node).await?, file))
    }

    pub(crate) async fn in_database(
        node: &Node,
        url: String,
        replica: Option<String>,
    ) -> Result<Self, Box<dyn Error>> {
        // Less than the timeout of a call, so that the page shows the cause of an outage.
        let builder = Database::builder(url).connect_timeout(Duration::from_secs(4));
        let db = replica.into_iter().fold(builder, |builder, url| builder.replica(url)).open(node).await?;
        db.write().await?.execute(SCHEMA).await?;
        Ok(Self::Database(db))
    }

    pub(crate) async fn add(&self, customer: &str, product: &str, count: i64) -> Result<(), Box<dyn Error>> {
        match self {
            Self::Disk(table, _) => {
                let written = table.update(customer.to_owned(), |items| {
                    let total = items.get_or_insert_default().entry(product.to_owned()).or_default();
                    *total = (*total + count).max(0);
                });
                written.await?;
            }
            Self::Database(db) => {
                let mut connection = db.write().await?;
                sqlx::query(ADD).bind(customer).bind(product).bind(count).execute(&mut *connection).await?;
            }
        }
        Ok(())
    }

    /// Returns the items of a cart, and from where they were read.
    pub(crate) async fn read(
        &self,
        customer: &str,
        is_first_read: bool,
    ) -> Result<(Items, String), Box<dyn Error>> {
        match self {
            Self::Disk(table, file) => {
                Ok((table.get(customer).unwrap_or_default(), format!("the table in {}", file.display())))
            }
            Self::Database(db) => {
                // `write` counts as a write of this process, so its later reads are not older than this one.
                let mut connection = if is_first_read { db.write().await? } else { db.read().await? };
                let query = sqlx::query_as("SELECT product, count FROM cart_items WHERE customer = $1")
                    .bind(customer);
                let items = query.fetch_all(&mut *connection).await?.into_iter().collect();
                let role = if connection.is_replica() { "replica" } else { "primary" };
                Ok((items, format!("the {role} {}", connection.server())))
            }
        }
    }
}
