//! The guide's cache continues while Redis and the database are stopped (Q9).

use std::{cell::Cell, time::Duration};

use throng_runtime::Node;
use throng_test_support::{Postgres, Redis};

use crate::{builder, execute, price_cache::Prices, until};

#[test]
fn q9_the_guide_shows_the_tested_code() {
    let (_, code) = include_str!("price_cache.rs").split_once("use throng_store::Table;\n").unwrap();
    assert!(
        include_str!("../../../../docs/reference/resilience.md").contains(&code.replace("pub(crate) ", ""))
    );
}

#[tokio::test]
#[ignore = "needs PostgreSQL and Redis"]
async fn q9_a_cache_continues_without_redis_and_without_the_database() {
    let (mut server, node, mut redis) = (Postgres::start().await, Node::new("test"), Redis::stopped(None));
    let db = builder(server.url()).connect_timeout(Duration::from_secs(4)).open(&node).await.unwrap();
    execute(&db, "CREATE TABLE prices AS SELECT 'tea' AS product, 0::int8 AS cents").await;
    let prices = Prices::open(&node, db.clone(), &redis.url()).await.unwrap();
    let current = Cell::new(0);
    // A price from the cache is older than the one that was just written.
    let is_cached = async || {
        current.update(|cents| cents + 1);
        execute(&db, format!("UPDATE prices SET cents = {}", current.get())).await;
        prices.cents("tea").await.unwrap() < current.get()
    };
    assert!(!is_cached().await, "the program starts without Redis");
    for _ in 0..2 {
        let before = current.get();
        redis.restart();
        until("Redis answers", &is_cached).await;
        assert!(prices.cents("tea").await.unwrap() > before, "a price from the outage was stored");
        redis.kill();
        let refused = prices.breaker.refused();
        until("the breaker is open", async || {
            assert!(!is_cached().await);
            prices.breaker.refused() > refused
        })
        .await;
    }
    assert!(matches!(prices.cents("rum").await, Err(sqlx::Error::RowNotFound)));

    server.kill();
    assert_eq!(prices.cents("tea").await.unwrap(), current.get());
    assert!(prices.cents("rum").await.unwrap_err().to_string().contains("refused the connection"));
}
