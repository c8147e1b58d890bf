//! Admission to connections, and their return (Q5, Q7).

use std::{
    future::{pending, poll_fn},
    mem,
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use rand::{RngExt, SeedableRng, rngs::StdRng};
use sqlx::{Connection, Executor, Row};
use throng_runtime::{
    Exit, Node,
    overload::Priority,
    telemetry::{self, events::SQL_ACQUIRED},
};
use throng_sql::{AcquireError, Database, PooledConnection};
use throng_test_support::Postgres;
use tokio::{sync::oneshot, task::JoinSet, time::timeout};

use crate::{builder, execute, number, seed, size, status_of, until};

/// Polls a future once, and says whether it has to wait.
async fn waits(future: impl Future + Unpin) -> bool {
    let mut future = future;
    poll_fn(|context| pin!(&mut future).poll(context).is_pending().into()).await
}

async fn assert_no_transaction(connection: &mut PooledConnection) {
    let row = connection
        .fetch_one("SELECT now() = statement_timestamp(), txid_current_if_assigned() IS NULL")
        .await
        .unwrap();
    assert!(
        row.get::<bool, _>(0) && row.get::<bool, _>(1) && !connection.is_in_transaction(),
        "a transaction is open"
    );
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q5_requests_beyond_the_pool_wait_by_priority_or_are_refused() {
    let server = Postgres::start().await;
    let db = builder(server.url()).name("q5").connections_max(1).open(&Node::new("test")).await.unwrap();
    static BUSY: AtomicUsize = AtomicUsize::new(0);
    telemetry::attach("q5", &[&SQL_ACQUIRED], |event| {
        let tag = |name| event.tag(name).unwrap().to_string();
        BUSY.fetch_add(usize::from(tag("database") == "q5" && tag("result") == "busy"), Relaxed);
    })
    .unwrap();
    let held = db.write().await.unwrap();
    let critical = db.with_priority(Priority::Critical).read().await.unwrap();
    drop(critical);
    until("the extra connection is back", async || status_of("sql_server", "q5", "busy").0 == Some(1.0))
        .await;

    let low = db.with_priority(Priority::Sheddable);
    let (mut sheddable, mut normal) = (pin!(low.read()), pin!(db.read()));
    assert!(waits(&mut sheddable).await && waits(&mut normal).await);
    assert_eq!(status_of("sql_server", "q5", "waiting"), (Some(2.0), Some("all connections busy".into())));
    drop(held);
    let _held = normal.await.unwrap();
    assert!(matches!(sheddable.await, Err(AcquireError::Busy { connections: 1, .. })));
    assert_eq!(BUSY.load(Relaxed), 1);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q7_transactions_that_sqlx_does_not_end_are_ended() {
    let server = Postgres::start().await;
    let db = builder(server.url()).connections_max(1).open(&Node::new("test")).await.unwrap();
    let next = async || loop {
        if let Ok(mut connection) = db.write().await {
            assert_no_transaction(&mut connection).await;
            break connection;
        }
    };
    next().await.execute("BEGIN; CREATE TABLE t ()").await.unwrap();
    next().await.execute("BEGIN; SELECT 1/0").await.unwrap_err();
    mem::forget(next().await.begin().await.unwrap());
    // An abandoned statement ends, too, and frees its locks.
    timeout(
        Duration::from_millis(50),
        next().await.execute("BEGIN; CREATE TABLE t (); SELECT pg_sleep(1000)"),
    )
    .await
    .unwrap_err();
    next().await.execute("CREATE TABLE t ()").await.unwrap();

    // A failed migration of sqlx leaves such a lock.
    let locked = next().await.execute("SELECT pg_advisory_lock(7)").await;
    assert_eq!(locked.is_err(), Postgres::is_behind_pooler(), "{locked:?}");
    server.execute("SELECT pg_advisory_lock(7)").await;

    // Functions that take what sqlx can acquire a connection from.
    let mut connection = next().await;
    sqlx::Acquire::begin(&mut connection).await.unwrap().commit().await.unwrap();
}

/// Moves one unit between two rows. `step` counts its awaits.
async fn transfer(db: &Database, account: i32, step: &AtomicUsize) {
    let change = |row: i32, amount: i32| {
        sqlx::query("UPDATE accounts SET balance = balance + $2 WHERE id = $1").bind(row).bind(amount)
    };
    let mut connection = loop {
        if let Ok(connection) = db.write().await {
            break connection;
        }
    };
    assert_no_transaction(&mut connection).await;
    step.store(1, Relaxed);
    let mut transaction = connection.begin().await.unwrap();
    step.store(2, Relaxed);
    change(account, -1).execute(&mut *transaction).await.unwrap();
    change(account + 1, 1).execute(&mut *transaction).await.unwrap();
    step.store(3, Relaxed);
    transaction.commit().await.unwrap();
    step.store(4, Relaxed);
}

/// Kills a process in its `polls`th wait, or after its transfer. Returns its step.
async fn kill_a_transfer(node: &Node, db: Database, account: i32, mut polls: u32) -> usize {
    let (step, (ready, is_ready)) = (Arc::new(AtomicUsize::new(0)), oneshot::channel());
    let process = node.spawn({
        let step = step.clone();
        async move |_| {
            let mut transfer = pin!(transfer(&db, account, &step));
            poll_fn(|context| {
                polls -= 1;
                if transfer.as_mut().poll(context).is_ready() || polls == 0 {
                    ().into()
                } else {
                    std::task::Poll::Pending
                }
            })
            .await;
            ready.send(()).unwrap();
            pending::<()>().await;
        }
    });
    is_ready.await.expect("a transfer failed");
    node.exit(process, Exit::Kill);
    node.wait(process).await;
    step.load(Relaxed)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn q7_killed_processes_leave_no_transaction_and_no_connection_in_use() {
    const POOL: usize = 4;
    let (server, node, seed, kills) =
        (Postgres::start().await, Node::new("test"), seed("connections"), size(10_000));
    let db = builder(server.url()).name("q7").connections_max(POOL).open(&node).await.unwrap();
    execute(&db, "CREATE TABLE accounts AS SELECT id, 0 AS balance FROM generate_series(0, 15) id").await;
    let killer = |number: u64| {
        let (node, db, mut random) = (node.clone(), db.clone(), StdRng::seed_from_u64(seed ^ number));
        async move {
            // Behind a pooler, each update is prepared anew.
            let (mut steps, waits) = (Vec::new(), if Postgres::is_behind_pooler() { 8 } else { 5 });
            for _ in 0..kills / 5 {
                steps.push(
                    kill_a_transfer(&node, db.clone(), 2 * number as i32, random.random_range(1..=waits))
                        .await,
                );
            }
            steps
        }
    };
    let steps = JoinSet::from_iter((0..5).map(killer)).join_all().await.concat();
    let [acquire, begin, update, commit, after] =
        [0, 1, 2, 3, 4].map(|step| steps.iter().filter(|found| **found == step).count());
    println!(
        "{kills} kills: {acquire} in acquire, {begin} in begin, {update} in updates, {commit} in commit, {after} after it"
    );
    assert!([acquire, begin, update, commit].iter().all(|kills| *kills > 0));

    until("all connections are back", async || status_of("sql_server", "q7", "busy").0 == Some(0.0)).await;
    let mut all = Vec::new();
    for _ in 0..POOL {
        assert_no_transaction(all.push_mut(db.write().await.unwrap())).await;
    }
    drop(all);
    let open = "SELECT count(*) FROM pg_stat_activity WHERE state LIKE 'idle in transaction%'";
    until("no transaction is open", async || number(&db, open).await == 0).await;
    assert_eq!(number(&db, "SELECT sum(balance) FROM accounts").await, 0);
    let committed = number(&db, "SELECT sum(balance) FROM accounts WHERE id % 2 = 1").await as usize;
    assert!((after..=after + commit).contains(&committed), "{committed}");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q16_a_busy_connection_is_replaced_at_its_greatest_age() {
    let server = Postgres::start().await;
    let db = builder(server.url()).connections_max(1).connection_age_max(Duration::from_secs(1));
    let db = db.open(&Node::new("test")).await.unwrap();
    let backend = "SELECT pg_backend_pid()::int8";
    let first = number(&db, backend).await;
    until("another connection answers", async || number(&db, backend).await != first).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_dropped_database_closes_all_its_connections() {
    let server = Postgres::start().await;
    let db = builder(server.url()).open(&Node::new("test")).await.unwrap();
    let table = throng_sql::SharedTable::builder("numbers").open(&db).await.unwrap();
    table.put(1, 1).await.unwrap();
    let mut own = server.connect().await;
    let mut count = async || -> i64 {
        own.fetch_one("SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'")
            .await
            .unwrap()
            .get(0)
    };
    assert!(count().await > if Postgres::is_behind_pooler() { 1 } else { 2 });
    drop((db, table));
    until("only the test is connected", async || count().await == 1).await;
}
