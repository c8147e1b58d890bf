//! The cache of `docs/reference/resilience.md`.

use std::{error::Error, time::Duration};

use redis::{
    AsyncCommands, Client,
    aio::{ConnectionManager, ConnectionManagerConfig},
};
use throng_runtime::{
    Node,
    breaker::{Breaker, TripPolicy},
};
use throng_sql::Database;
use throng_store::Table;

pub(crate) struct Prices {
    db: Database,
    redis: ConnectionManager,
    pub(crate) breaker: Breaker,
    last_known: Table<String, i64>,
}

impl Prices {
    pub(crate) async fn open(node: &Node, db: Database, redis_url: &str) -> Result<Self, Box<dyn Error>> {
        // Without retries, a command fails during an outage instead of waiting for its end.
        let config = ConnectionManagerConfig::new()
            .set_number_of_retries(0)
            .set_connection_timeout(Some(Duration::from_millis(500)))
            .set_response_timeout(Some(Duration::from_millis(100)));
        // It connects at the first command, and again after each outage.
        let redis = ConnectionManager::new_lazy_with_config(Client::open(redis_url)?, config)?;
        let breaker =
            Breaker::builder("redis", TripPolicy::Consecutive(3)).open_for(Duration::from_secs(1)).build()?;
        let last_known = Table::builder("prices").expire_after(Duration::from_secs(3_600)).open(node).await?;
        Ok(Self { db, redis, breaker, last_known })
    }

    /// The price from Redis, or else from the database, or else the last known one.
    pub(crate) async fn cents(&self, product: &str) -> sqlx::Result<i64> {
        let cents = match self.breaker.run(self.redis.clone().get(product)).await {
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
        let mut redis = self.redis.clone();
        let store = redis.set_ex::<_, _, ()>(product, cents, 60);
        let _ = self.breaker.run(store).await; // without the cache, the answer is still right
        Ok(cents)
    }
}
