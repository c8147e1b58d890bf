//! Projections into SQL tables that are altered while the projector runs (O30).

use std::{error::Error, fmt, sync::Arc, time::Duration};

use futures_util::future::join_all;
use sqlx::{AssertSqlSafe, Executor, PgConnection, Row};
use throng::{
    durable::{
        Store,
        events::{Aggregates, ProjectionResult, Projector, RecordedEvent},
    },
    prelude::*,
    sql::{self, Database, SqlProjection},
};
use throng_test_support::{HANG, Postgres};
use tokio::{sync::Notify, time::sleep};

use crate::{
    account::{Account, Event, deposit, start},
    projections::stop_of,
};

/// More than the attempts of one event.
const CONNECTIONS: usize = 8;

/// What the application does with the error of its statement.
#[derive(Clone, Copy, Debug)]
enum Handling {
    Return,
    Wrap,
    Describe,
    Panic,
}

/// As `#[error(transparent)]` and `anyhow` wrap an error.
#[derive(Debug)]
struct Transparent(sqlx::Error);

impl fmt::Display for Transparent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Error for Transparent {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        self.0.source()
    }
}

struct Deposits {
    handling: Handling,
    failed: Arc<Notify>,
}

impl SqlProjection for Deposits {
    type Aggregate = Account;

    async fn project(&self, recorded: &RecordedEvent<Event>, db: &mut PgConnection) -> ProjectionResult {
        let Event::Deposited(cents) = recorded.event else { return Ok(()) };
        let Err(error) = insert(db, cents.cast_signed()).await else { return Ok(()) };
        self.failed.notify_one();
        Err(match self.handling {
            Handling::Return => error.into(),
            Handling::Wrap => Transparent(error).into(),
            Handling::Describe => error.to_string().into(),
            Handling::Panic => panic!("{error}"),
        })
    }

    async fn clear(&self, db: &mut PgConnection) -> ProjectionResult {
        Ok(db.execute("TRUNCATE deposits").await.map(drop)?)
    }
}

async fn insert(db: &mut PgConnection, cents: i64) -> sqlx::Result<i32> {
    let insert = sqlx::query("INSERT INTO deposits (cents) VALUES ($1) RETURNING *");
    insert.bind(cents).fetch_one(db).await?.try_get("id")
}

struct Bank {
    server: Postgres,
    database: Database,
    accounts: Aggregates<Account>,
    projector: Projector,
    failed: Arc<Notify>,
}

impl Bank {
    async fn start(handling: Handling) -> Bank {
        let (node, server) = (Node::new("test"), Postgres::start().await);
        server
            .execute("CREATE TABLE deposits (id serial, cents bigint CHECK (cents <> 13), note varchar(9))")
            .await;
        let (accounts, _) = start::<Account>(&node, &Store::in_memory(&node)).await;
        let database = Database::builder(server.url()).connect_timeout(HANG).open(&node).await.unwrap();
        let failed = Arc::new(Notify::new());
        let deposits = Deposits { handling, failed: failed.clone() };
        let projector = sql::projector("deposits", &accounts, &database, deposits);
        node.start(&projector).await.unwrap();
        Bank { server, database, accounts, projector, failed }
    }

    /// Prepares the projection's statement on many pooled connections, and then alters its table.
    async fn alter(&self, change: &str) {
        let mut connections =
            join_all((0..CONNECTIONS).map(async |_| self.database.write().await.unwrap())).await;
        for connection in &mut connections {
            insert(connection, 0).await.unwrap();
        }
        self.execute(change).await;
    }

    /// Acts as other requests, which take the connection of a failed attempt before the next attempt. sqlx
    /// would prepare the statement again on that connection.
    async fn take_failed_connections(&self) {
        let mut taken = Vec::new();
        loop {
            self.failed.notified().await;
            sleep(Duration::from_millis(50)).await;
            taken.push(self.database.write().await.unwrap());
        }
    }

    async fn execute(&self, sql: &str) {
        self.server.connect().await.execute(AssertSqlSafe(sql)).await.unwrap();
    }

    async fn sum(&self) -> i64 {
        let query = sqlx::query_scalar("SELECT coalesce(sum(cents), 0)::int8 FROM deposits");
        query.fetch_one(&mut self.server.connect().await).await.unwrap()
    }
}

/// Each pooled connection once failed with "cached plan must not change result type", and the projector
/// stopped.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn o30_a_projection_goes_on_when_a_column_is_added_changed_or_dropped() {
    let changes = [
        "ALTER TABLE deposits ADD COLUMN added int",
        "ALTER TABLE deposits ALTER COLUMN note TYPE text",
        "ALTER TABLE deposits ALTER COLUMN cents TYPE numeric",
        "ALTER TABLE deposits RENAME COLUMN note TO remark",
        "ALTER TABLE deposits DROP COLUMN remark",
    ];
    let run = async |handling| {
        let bank = Bank::start(handling).await;
        for change in changes {
            bank.alter(change).await;
            let position = deposit(&bank.accounts, "alice", [1]).await;
            tokio::select! {
                waited = bank.projector.wait_for(position, HANG) => {
                    assert_eq!(waited, Ok(()), "{handling:?}: {change}");
                }
                () = bank.take_failed_connections() => {}
            }
        }
        assert_eq!(bank.sum().await, 5);
    };
    join_all([Handling::Return, Handling::Describe, Handling::Panic].map(run)).await;
}

/// Expects a stop after each change, without the advice to skip, and that the event is applied once the
/// change is undone.
async fn assert_not_blamed(handling: Handling, changes: &[(&str, &str)]) {
    let bank = Bank::start(handling).await;
    for (change, undo) in changes {
        bank.alter(&format!("ALTER TABLE {change}")).await;
        deposit(&bank.accounts, "alice", [1]).await;
        let stop = stop_of(&bank.projector).await;
        let advice = stop.advice("deposits");
        assert!(advice.contains("resume") && !advice.contains("skip"), "{change}: {stop:?}");
        bank.execute(&format!("ALTER TABLE {undo}")).await;
        bank.projector.resume().await.unwrap();
        bank.projector.catch_up(HANG).await.unwrap();
    }
    assert_eq!(bank.sum().await, changes.len() as i64);
    let position = deposit(&bank.accounts, "alice", [13]).await;
    let advice = stop_of(&bank.projector).await.advice("deposits");
    assert!(advice.contains(&format!("`throng store skip deposits {position}`")), "{advice}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn o30_skip_is_offered_for_an_event_that_violates_a_constraint_and_not_for_a_table_that_does_not_fit() {
    let statement_fails = [
        ("deposits RENAME TO payments", "payments RENAME TO deposits"),
        ("deposits RENAME cents TO amount", "deposits RENAME amount TO cents"),
        (
            "deposits ADD required int NOT NULL DEFAULT 0; ALTER TABLE deposits ALTER required DROP DEFAULT",
            "deposits DROP required",
        ),
    ];
    let result_differs = [
        ("deposits DROP id", "deposits ADD id serial"),
        ("deposits ALTER id TYPE bigint", "deposits ALTER id TYPE int"),
    ];
    tokio::join!(
        assert_not_blamed(Handling::Wrap, &statement_fails),
        assert_not_blamed(Handling::Return, &statement_fails[..1]),
        assert_not_blamed(Handling::Return, &result_differs),
    );
}
