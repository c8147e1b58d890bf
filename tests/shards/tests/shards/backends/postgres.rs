//! The locks, feeds and outages of a shard in PostgreSQL.

use std::time::Duration;

use sqlx::{Executor, PgConnection, postgres::PgListener};
use throng::{Node, readiness, sql::Database, store::postgres};
use throng_durable::{Revision, SharedTable, Space, Store, StoreError, Transaction};
use throng_test_support::{
    Postgres, Rng, eventually,
    proxy::{Mode, Proxy},
    soon,
    store::Storage,
    until,
};
use tokio::task::JoinHandle;

use super::{
    accepting, assert_fails, assert_is_locked_out, carts, contract::open, keys, lock_out, places::Server, put,
};

fn slots() -> Space {
    Space::new("throng.slots")
}

fn slot_feed(slot: usize) -> Space {
    Space::with_feed(format!("throng.events.{slot}.account"))
}

fn spawn_commit(store: &Store, transaction: Transaction) -> JoinHandle<Result<Vec<Revision>, StoreError>> {
    let store = store.clone();
    tokio::spawn(async move { store.commit(transaction).await })
}

async fn until_found(server: &Server, query: &'static str) {
    let mut observer = server.0.connect().await;
    until(query, async || observer.fetch_optional(query).await.unwrap().is_some()).await;
}

/// Returns a connection that keeps the locks of these statements until it is dropped.
async fn hold(server: &Server, statements: &'static str) -> PgConnection {
    let mut holder = server.0.connect().await;
    holder.execute("BEGIN").await.unwrap();
    holder.execute(statements).await.unwrap();
    holder
}

const A_ROW_IS_AWAITED: &str = "SELECT FROM pg_locks WHERE NOT granted AND locktype = 'transactionid'";
const THE_SLOTS_ARE_AWAITED: &str = "SELECT FROM pg_locks WHERE NOT granted AND locktype = 'advisory'";

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn z3_commits_share_the_record_of_the_slots_and_its_change_waits_for_them() {
    let server = Server::create().await;
    let slow = open(&server).await;
    let other = open(&server).await;
    slow.commit(Transaction::new().put(&carts(), "held", "").put(&slot_feed(1), "held", "")).await.unwrap();
    // At first the record is absent.
    let mut revision = None;
    for space in [carts(), slot_feed(1)] {
        let rows = "SELECT FROM throng_records, throng_tables WHERE key = 'held' FOR UPDATE";
        let holder = hold(&server, rows).await;
        let fenced = move || Transaction::new().require(&slots(), "map", revision);
        let waiting = spawn_commit(&slow, fenced().put(&space, "held", ""));
        until_found(&server, A_ROW_IS_AWAITED).await;
        soon("another commit passes", other.commit(fenced().put(&carts(), "free", ""))).await.unwrap();

        let change = spawn_commit(&other, fenced().put(&slots(), "map", ""));
        until_found(&server, THE_SLOTS_ARE_AWAITED).await;
        drop(holder);
        waiting.await.unwrap().unwrap();
        revision = Some(change.await.unwrap().unwrap()[0]);
        assert_eq!(slow.commit(fenced().put(&space, "late", "")).await, Err(StoreError::Conflict));
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn z3_a_write_to_a_shared_table_locks_the_slots_before_the_table() {
    let server = Server::create().await;
    let store = accepting(open(&server).await);
    let stock = SharedTable::<u8, u8>::builder("stock").open(&store).await.unwrap();
    let holder = hold(&server, "SELECT FROM throng_tables FOR UPDATE").await;
    let write = tokio::spawn(async move { stock.put(1, 1).await });
    until_found(&server, A_ROW_IS_AWAITED).await;
    let change = spawn_commit(&store, Transaction::new().put(&slots(), "map", ""));
    until_found(&server, THE_SLOTS_ARE_AWAITED).await;
    drop(holder);
    write.await.unwrap().unwrap();
    change.await.unwrap().unwrap();
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn z4_the_lock_out_waits_for_earlier_transactions_and_stops_a_running_program() {
    let server = Server::create().await;
    let plain = open(&server).await;
    let stock = SharedTable::<u8, u8>::builder("stock").open(&plain).await.unwrap();
    stock.put(1, 1).await.unwrap();
    let store = accepting(open(&server).await);
    let earlier = "SELECT FROM throng_store; INSERT INTO throng_records VALUES ('carts', 'earlier', 1, '')";
    let mut earlier = hold(&server, earlier).await;
    let lock_out_and_read = async {
        lock_out(&store).await;
        assert_eq!(keys(&store).await, ["earlier", "meanwhile"]);
    };
    let commit_late = async {
        until_found(&server, "SELECT FROM throng_store WHERE format = 2").await;
        assert_is_locked_out(&plain).await;
        put(&store, "meanwhile").await.unwrap();
        earlier.execute("COMMIT").await.unwrap();
    };
    tokio::join!(lock_out_and_read, commit_late);

    assert_fails(stock.put(1, 2).await, "`Store::sharded`");
    let stock = SharedTable::<u8, u8>::builder("stock").open(&store).await.unwrap();
    stock.put(2, 2).await.unwrap();
    assert_eq!(stock.get_latest(&1).await, Ok(Some(1)));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn z6_the_feeds_of_slots_equal_those_in_memory_with_one_statement_and_no_notification() {
    const COMMITS: i64 = 40;
    let server = Server::create().await;
    let store = open(&server).await;
    let model = Store::in_memory(store.node());
    let count_statements = "CREATE SEQUENCE statements;
        CREATE FUNCTION tally() RETURNS trigger LANGUAGE plpgsql
            AS 'BEGIN PERFORM nextval(''statements''); RETURN NULL; END';
        CREATE TRIGGER tally AFTER INSERT ON throng_entries EXECUTE FUNCTION tally()";
    server.0.execute(count_statements).await;
    let mut listener = PgListener::connect(&server.0.direct_url()).await.unwrap();
    listener.listen("throng_changes").await.unwrap();

    let mut rng = Rng::new("slot feeds");
    let feeds = Vec::from_iter((0..1_024).map(|slot| (slot_feed(slot), Revision(0))));
    for round in 0..COMMITS {
        let mut transaction = Transaction::new().purge(&slot_feed(rng.below(6)), Revision(round as u64 / 2));
        for _ in 0..4 {
            transaction = transaction.put(&slot_feed(rng.below(5)), [rng.below(30_u8)], round.to_string());
            transaction = transaction.remove(&slot_feed(rng.below(5)), [rng.below(30_u8)]);
        }
        assert_eq!(store.commit(transaction.clone()).await, model.commit(transaction).await);
    }
    let pages = store.read_feeds(feeds.clone(), 999).await.unwrap();
    assert!(pages.iter().any(|page| page.purged > Revision(0)));
    assert_eq!(pages, model.read_feeds(feeds, 999).await.unwrap());

    let statements = sqlx::query_scalar::<_, i64>("SELECT last_value FROM statements");
    assert_eq!(statements.fetch_one(&mut server.0.connect().await).await.unwrap(), COMMITS);
    store.commit(Transaction::new().put(&Space::with_feed("stock"), "tea", "")).await.unwrap();
    assert_eq!(listener.recv().await.unwrap().payload(), "1 stock");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn z6_a_read_of_many_feeds_stops_near_its_limit() {
    let server = Server::create().await;
    let store = open(&server).await;
    let fill = "INSERT INTO throng_tables (name, format, position)
            SELECT format('throng.events.%s.account', slot), 1, 100 FROM generate_series(0, 127) slot;
        INSERT INTO throng_entries SELECT name, int4send(n), '', n
            FROM throng_tables, generate_series(1, 100) n";
    server.0.execute(fill).await;
    let feeds = Vec::from_iter((0..128).map(|slot| (slot_feed(slot), Revision(0))));
    assert_eq!(store.read_feeds(feeds, 150).await.unwrap().len(), 2);
    // A server process reports its counters when it ends.
    let disconnect = "SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity
        WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()";
    server.0.execute(disconnect).await;
    let read = "SELECT sum(idx_tup_read)::int8 FROM pg_stat_user_indexes WHERE relname = 'throng_entries'";
    let rows: i64 = sqlx::query_scalar(read).fetch_one(&mut server.0.connect().await).await.unwrap();
    assert!((150..500).contains(&rows), "{rows}");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn z8_a_hanging_or_dead_database_of_a_shard_is_an_outage_and_the_node_stays_ready() {
    let mut server = Postgres::start().await;
    let proxy = Proxy::start(server.port);
    let url = proxy.postgres_url();
    let node = Node::new("a");
    let database = Database::builder(url).connect_timeout(Duration::from_secs(5)).open(&node).await.unwrap();
    let store = postgres::open(&node, &database).await.unwrap();
    drop(database);
    store.own_backend().accept_shards(false);

    proxy.set(Mode::Silent);
    eventually("the silence is noticed", || store.outage().is_some()).await;
    assert_eq!(readiness::failing(&node), [""; 0]);
    proxy.set(Mode::Open);
    soon("the outage ends", store.wait_until_available()).await;
    server.kill();
    eventually("the end is noticed", || store.outage().is_some()).await;
    assert_eq!(readiness::failing(&node), [""; 0]);
}
