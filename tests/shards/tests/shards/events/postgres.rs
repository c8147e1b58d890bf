//! Shards in PostgreSQL, and projections into SQL tables.

use sqlx::{Executor, PgConnection};
use throng::{
    prelude::*,
    sql::{self, Database, SqlProjection},
};
use throng_durable::{
    Store,
    events::{Aggregates, ErasedAggregate, ProjectionResult, Projector, RecordedEvent},
};
use throng_test_support::{HANG, Postgres, until};

use super::fixture::*;

/// Has a row for each event.
struct Deposits;

impl SqlProjection for Deposits {
    type Aggregate = Account;

    async fn project(&self, recorded: &RecordedEvent<u64>, db: &mut PgConnection) -> ProjectionResult {
        let insert = sqlx::query("INSERT INTO deposits VALUES ($1, $2)");
        insert.bind(recorded.position.cast_signed()).bind(&recorded.id).execute(db).await?;
        Ok(())
    }

    async fn on_erased(&self, erased: &ErasedAggregate, db: &mut PgConnection) -> ProjectionResult {
        sqlx::query("DELETE FROM deposits WHERE account = $1").bind(&erased.id).execute(db).await?;
        Ok(())
    }

    async fn clear(&self, db: &mut PgConnection) -> ProjectionResult {
        Ok(db.execute("TRUNCATE deposits").await.map(drop)?)
    }
}

async fn database(node: &Node, server: &Postgres) -> Database {
    Database::builder(server.url()).connect_timeout(HANG).open(node).await.unwrap()
}

async fn start_projector(node: &Node, accounts: &Aggregates<Account>, server: &Postgres) -> Projector {
    server.execute("CREATE TABLE IF NOT EXISTS deposits (position bigint PRIMARY KEY, account text)").await;
    let projector = sql::projector("deposits", accounts, &database(node, server).await, Deposits);
    node.start(&projector).await.unwrap();
    projector
}

async fn rows_after_catch_up(projector: &Projector, server: &Postgres) -> u64 {
    projector.catch_up(HANG).await.unwrap();
    let count = sqlx::query_scalar::<_, i64>("SELECT count(*) FROM deposits");
    count.fetch_one(&mut server.connect().await).await.unwrap().cast_unsigned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn z6_postgres_has_each_event_once_through_moves_an_outage_and_a_restore() {
    let node = Node::new("a");
    let (server, mut second_server) = tokio::join!(Postgres::start(), Postgres::start());
    let home = sql::open_store(&node, &database(&node, &server).await).await.unwrap();
    let two = sql::open_store(&node, &database(&node, &second_server).await).await.unwrap();
    let bank = Bank::start(Store::sharded(home).shard("two", two).open().await.unwrap()).await;
    let projector = start_projector(&node, &bank.accounts, &server).await;
    deposit_to_all(&bank.accounts).await;
    let mut version = 1 + deposit_during(&bank.accounts, bank.rebalance()).await;
    let erased = neighbour_of(&ids().find(|id| bank.is_on(id, "two")).unwrap());
    deposit(&bank.accounts, &erased, [1, 1]).await;
    bank.accounts.erase(&erased).timeout(HANG).await.unwrap();

    let copy = Store::in_memory(&Node::new("copy"));
    copy.import(bank.store.export().await.unwrap()).await.unwrap();
    Bank::start(copy).await.assert_projected(version).await;

    second_server.stop().await;
    let at_home = neighbour_of(&ids().find(|id| bank.is_on(id, "home")).unwrap());
    deposit(&bank.accounts, &at_home, [1]).await;
    projector.wait_for_event(&at_home, 1, HANG).await.unwrap();
    second_server.restart().await;
    bank.assert_projected(version).await;

    version += deposit_during(&bank.accounts, bank.retire("two")).await;
    bank.assert_projected(version).await;
    assert_eq!(rows_after_catch_up(&projector, &server).await, 60 * version + 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn z6_an_sql_projection_is_rebuilt_and_notices_lost_positions_and_other_events() {
    let node = Node::new("a");
    let server = Postgres::start().await;
    let accounts = start_accounts(&Store::in_memory(&node)).await;
    let projector = start_projector(&node, &accounts, &server).await;
    deposit_to_all(&accounts).await;
    assert_eq!(rows_after_catch_up(&projector, &server).await, 60);
    let row = sqlx::query("SELECT FROM throng_projections WHERE name = $1 AND position > 0");
    row.bind(format!("deposits\t{}", slot("account-0")))
        .fetch_one(&mut server.connect().await)
        .await
        .unwrap();

    server.execute("INSERT INTO deposits VALUES (0, 'stray')").await;
    let ((), rebuilt) = tokio::join!(deposit_to_all(&accounts), projector.rebuild());
    rebuilt.unwrap();
    assert_eq!(rows_after_catch_up(&projector, &server).await, 120);
    server.execute("INSERT INTO deposits VALUES (0, 'stray'); DELETE FROM throng_projections").await;
    assert_eq!(rows_after_catch_up(&projector, &server).await, 120);

    // Another store has other events at exactly the same positions.
    let node = Node::new("b");
    let accounts = start_accounts(&Store::in_memory(&node)).await;
    for id in ids() {
        deposit(&accounts, &id, [2, 2]).await;
    }
    let projector = start_projector(&node, &accounts, &server).await;
    until("it stops", async || projector.status().await.unwrap().stop.is_some()).await;
    assert!(projector.status().await.unwrap().stop.unwrap().reason.contains("the store does not have"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn z6_the_partitions_of_an_sql_projection_take_turns_after_a_deadlock() {
    let node = Node::new("a");
    let server = Postgres::start().await;
    let accounts = start_accounts(&Store::in_memory(&node)).await;
    let projector = start_projector(&node, &accounts, &server).await;
    let deadlock_without_turn = "CREATE FUNCTION require_turn() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            PERFORM FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid();
            IF NOT FOUND THEN RAISE deadlock_detected; END IF;
            RETURN NEW;
        END $$;
        CREATE TRIGGER turn BEFORE INSERT ON deposits FOR EACH ROW EXECUTE FUNCTION require_turn()";
    server.execute(deadlock_without_turn).await;
    deposit_to_all(&accounts).await;
    assert_eq!(rows_after_catch_up(&projector, &server).await, 60);
}
