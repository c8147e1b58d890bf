//! The cache of `docs/processes/resilience.md`.

use std::{error::Error, time::Duration};

use fred::prelude::{Builder, Client, ClientLike, Config, Expiration, KeysInterface, ReconnectPolicy};
use throng_runtime::{
    Node,
    breaker::{Breaker, TripPolicy},
};
use throng_sql::Database;
use throng_store::Table;

pub(crate) struct Prices {
    db: Database,
    redis: Client,
    pub(crate) breaker: Breaker,
    last_known: Table<String, i64>,
}

impl Prices {
    pub(crate) async fn open(node: &Node, db: Database, redis_url: &str) -> Result<Self, Box<dyn Error>> {
        let mut builder = Builder::from_config(Config { fail_fast: false, ..Config::from_url(redis_url)? });
        // Otherwise the client would keep the commands of an outage, and store old prices after it.
        builder.with_performance_config(|config| config.default_command_timeout = Duration::from_millis(100));
        builder.with_connection_config(|config| config.max_command_buffer_len = 1_000);
        let redis = builder.set_policy(ReconnectPolicy::new_constant(0, 500)).build()?;
        redis.connect(); // in the background, and again after each outage
        let breaker =
            Breaker::builder("redis", TripPolicy::Consecutive(3)).open_for(Duration::from_secs(1)).build()?;
        let last_known = Table::builder("prices").expire_after(Duration::from_secs(3_600)).open(node).await?;
        Ok(Self { db, redis, breaker, last_known })
    }

    /// The price from Redis, or else from the database, or else the last known one.
    pub(crate) async fn cents(&self, product: &str) -> sqlx::Result<i64> {
        let cents = match self.breaker.run(self.redis.get(product)).await {
            Ok(Some(cents)) => cents,
            Ok(None) | Err(_) => match self.load(product).await {
                Ok(cents) => cents,
                Err(error @ sqlx::Error::RowNotFound) => {
                    self.last_known.remove(product);
                    return Err(error);
                }
                Err(error) => return self.last_known.get(product).ok_or(error),
            },
        };
        self.last_known.put(product.to_owned(), cents);
        Ok(cents)
    }

    async fn load(&self, product: &str) -> sqlx::Result<i64> {
        let query = sqlx::query_scalar("SELECT cents FROM prices WHERE product = $1").bind(product);
        let cents = query.fetch_one(&mut *self.db.read().await?).await?;
        let store = self.redis.set::<(), _, _>(product, cents, Some(Expiration::EX(60)), None, false);
        let _ = self.breaker.run(store).await; // without the cache, the answer is still right
        Ok(cents)
    }
}
