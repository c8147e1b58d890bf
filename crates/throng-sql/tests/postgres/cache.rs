//! The guide's cache continues while Redis and the database are stopped (Q9).

use std::{cell::Cell, process::Stdio, time::Duration};

use throng_runtime::Node;
use tokio::process::{Child, Command};

use crate::{
    builder, execute,
    price_cache::Prices,
    server::{Postgres, free_port},
    until,
};

fn start_redis(port: u16) -> Child {
    let mut command = Command::new("redis-server");
    command.args(["--port", &port.to_string(), "--bind", "127.0.0.1", "--save", ""]);
    command.stdout(Stdio::null()).kill_on_drop(true).spawn().expect("redis-server is not installed")
}

#[test]
fn q9_the_guide_shows_the_tested_code() {
    let (_, code) = include_str!("price_cache.rs").split_once("use throng_store::Table;\n").unwrap();
    assert!(
        include_str!("../../../../docs/processes/resilience.md").contains(&code.replace("pub(crate) ", ""))
    );
}

#[tokio::test]
#[ignore = "needs PostgreSQL and Redis"]
async fn q9_a_cache_continues_without_redis_and_without_the_database() {
    let (mut server, node, port) = (Postgres::start().await, Node::new("test"), free_port());
    let db = builder(server.url()).connect_timeout(Duration::from_secs(4)).open(&node).await.unwrap();
    execute(&db, "CREATE TABLE prices AS SELECT 'tea' AS product, 0::int8 AS cents").await;
    let prices = Prices::open(&node, db.clone(), &format!("redis://127.0.0.1:{port}")).await.unwrap();
    let current = Cell::new(0);
    // A price from the cache is older than the one that was just written.
    let is_cached = async || {
        current.update(|cents| cents + 1);
        execute(&db, format!("UPDATE prices SET cents = {}", current.get())).await;
        prices.cents("tea").await.unwrap() < current.get()
    };
    assert!(!is_cached().await, "the program starts without Redis");
    for _ in 0..2 {
        let (mut redis, before) = (start_redis(port), current.get());
        until("Redis answers", &is_cached).await;
        assert!(prices.cents("tea").await.unwrap() > before, "a price from the outage was stored");
        redis.kill().await.unwrap();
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
