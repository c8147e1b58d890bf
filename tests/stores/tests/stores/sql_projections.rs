//! Projections into SQL tables (U27).

use std::{
    sync::atomic::{AtomicU32, Ordering::SeqCst},
    time::Duration,
};

use sqlx::{Connection, Executor, PgConnection};
use throng::{
    durable::{
        Store,
        events::{Aggregates, ProjectionResult, Projector, RecordedEvent},
    },
    prelude::*,
    sql::{self, Database, SqlProjection},
};
use throng_test_support::{HANG, Postgres, backend::Link, until};

use crate::{
    account::{Account, Event, deposit, start},
    projections::stop_of,
    site::{Kind, Site},
};

/// Makes the projection ignore the error of a statement.
const IGNORED_ERROR: u64 = 7;
/// Violates a constraint that is checked at the commit.
const DEFERRED_ERROR: u64 = 8;
/// Ends the connection, or reports a deadlock or a timeout, more often than an event may fail.
const OUTAGE: u64 = 9;
/// Commits a savepoint with one cent, and rolls another one back.
const SAVEPOINTS: u64 = 100;
const RAW_ROLLBACK: u64 = 101;
const MISSING_PARAMETER: u64 = 102;
/// Exhausts the server's resources, unless it is alone in its transaction.
const LARGE: u64 = 103;

#[derive(Default)]
pub(crate) struct Deposits {
    outages: AtomicU32,
}

impl SqlProjection for Deposits {
    type Aggregate = Account;

    async fn project(&self, recorded: &RecordedEvent<Event>, db: &mut PgConnection) -> ProjectionResult {
        let Event::Deposited(cents) = recorded.event else { return Ok(()) };
        sqlx::query("INSERT INTO deposits VALUES ($1)").bind(cents.cast_signed()).execute(&mut *db).await?;
        let statement = match (cents, self.outages.fetch_add(u32::from(cents == OUTAGE), SeqCst)) {
            (IGNORED_ERROR, _) => return db.execute("SELECT 1 / 0").await.map_or(Ok(()), |_| Ok(())),
            (DEFERRED_ERROR, _) => "INSERT INTO codes VALUES (1), (1)",
            (OUTAGE, 0..6) => "SELECT pg_terminate_backend(pg_backend_pid())",
            (OUTAGE, 6..12) => "DO $$ BEGIN RAISE deadlock_detected; END $$",
            (OUTAGE, 12..18) => "DO $$ BEGIN RAISE query_canceled; END $$",
            (SAVEPOINTS, _) => return use_savepoints(db).await,
            (RAW_ROLLBACK, _) => "ROLLBACK; INSERT INTO deposits VALUES (1000)",
            (MISSING_PARAMETER, _) => {
                return Ok(sqlx::query("SELECT $1::int").execute(db).await.map(drop)?);
            }
            (LARGE, _) => {
                "DO $$ BEGIN IF (SELECT count(*) FROM deposits WHERE xmin = pg_current_xact_id()::xid) > 1
                    THEN RAISE out_of_memory; END IF; END $$"
            }
            _ => return Ok(()),
        };
        Ok(db.execute(statement).await.map(drop)?)
    }

    async fn clear(&self, db: &mut PgConnection) -> ProjectionResult {
        Ok(db.execute("TRUNCATE deposits").await.map(drop)?)
    }
}

async fn use_savepoints(db: &mut PgConnection) -> ProjectionResult {
    let mut kept = db.begin().await?;
    kept.execute("INSERT INTO deposits VALUES (1)").await?;
    kept.commit().await?;
    let mut undone = db.begin().await?;
    undone.execute("INSERT INTO deposits VALUES (1000); SELECT 1 / 0").await.unwrap_err();
    Ok(undone.rollback().await?)
}

pub(crate) async fn start_server() -> Postgres {
    let server = Postgres::start().await;
    server
        .execute(
            "CREATE TABLE deposits (cents bigint); CREATE TABLE codes (code int UNIQUE INITIALLY DEFERRED)",
        )
        .await;
    server
}

async fn start_projector(node: &Node, store: &Store, server: &Postgres) -> (Projector, ProcessId) {
    let database = Database::builder(server.url()).connect_timeout(HANG).open(node).await.unwrap();
    let projector = sql::projector("deposits", &Aggregates::new(store), &database, Deposits::default());
    let tree = node.start(&projector).await.unwrap().id();
    (projector, tree)
}

pub(crate) async fn sum(server: &Postgres) -> i64 {
    let query = sqlx::query_scalar("SELECT coalesce(sum(cents), 0)::int8 FROM deposits");
    query.fetch_one(&mut server.connect().await).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn u27_postgres_has_each_event_of_each_back_end_once_while_runners_overlap_and_rebuild() {
    for kind in [Kind::Memory, Kind::Folder, Kind::Voters, Kind::Postgres] {
        let (site, server) = (Site::new(kind).await, start_server().await);
        let (accounts, _) = start::<Account>(&site.nodes[0], &site.stores[0]).await;
        deposit(&accounts, "alice", [1; 1_500]).await;
        let mut projectors = Vec::new();
        for (node, store) in site.nodes.iter().zip(&site.stores) {
            let (link, store) = Link::to(store, node);
            link.set(|faults| faults.takes_no_leases = true);
            projectors.push(start_projector(node, &store, &server).await.0);
        }
        projectors[0].catch_up(HANG).await.unwrap();
        assert_eq!(sum(&server).await, 1_500, "{kind:?}");
        server.execute("INSERT INTO deposits VALUES (1000)").await;
        projectors[1].rebuild().await.unwrap();
        deposit(&accounts, "alice", [2]).await;
        projectors[2].catch_up(HANG).await.unwrap();
        assert_eq!(sum(&server).await, 1_502, "{kind:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn o30_failures_of_postgres_are_retried_and_failures_of_an_event_stop_the_projection() {
    let (node, server) = (Node::new("test"), start_server().await);
    let store = Store::in_memory(&node);
    let (accounts, _) = start::<Account>(&node, &store).await;
    let (projector, _) = start_projector(&node, &store, &server).await;
    deposit(&accounts, "alice", [OUTAGE]).await;
    projector.catch_up(HANG).await.unwrap();
    deposit(&accounts, "alice", [1, IGNORED_ERROR, 1, DEFERRED_ERROR, 1]).await;
    for (position, cause, before) in [(3, "ignored its error", 10), (5, "duplicate key", 11)] {
        let stop = stop_of(&projector).await;
        assert!(stop.position == Some(position) && stop.reason.contains(cause), "{stop:?}");
        assert_eq!(sum(&server).await, before);
        projector.skip(position).await.unwrap();
    }
    deposit(&accounts, "alice", [LARGE; 4]).await;
    projector.catch_up(HANG).await.unwrap();
    assert_eq!(sum(&server).await, 424);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn u27_postgres_savepoints_stay_in_the_transaction_and_code_that_ends_it_stops_the_projection() {
    let (node, server) = (Node::new("test"), start_server().await);
    let store = Store::in_memory(&node);
    let (accounts, _) = start::<Account>(&node, &store).await;
    let (projector, _) = start_projector(&node, &store, &server).await;
    deposit(&accounts, "alice", [SAVEPOINTS, MISSING_PARAMETER, SAVEPOINTS]).await;
    assert_eq!((stop_of(&projector).await.position, sum(&server).await), (Some(2), 101));
    projector.skip(2).await.unwrap();
    projector.catch_up(HANG).await.unwrap();
    deposit(&accounts, "alice", [RAW_ROLLBACK]).await;
    assert!(stop_of(&projector).await.reason.contains("has ended the transaction"));
    assert_eq!(sum(&server).await, 1_202);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn u27_postgres_connections_do_not_pass_their_settings_on_to_a_projection() {
    let (node, server) = (Node::new("test"), start_server().await);
    server.execute("CREATE SCHEMA other; CREATE TABLE other.deposits (cents bigint)").await;
    let store = Store::in_memory(&node);
    let (accounts, _) = start::<Account>(&node, &store).await;
    let database = Database::builder(server.direct_url()).connections_max(1).open(&node).await.unwrap();
    let settings = "SET search_path = other, public; SET default_transaction_read_only = on";
    database.write().await.unwrap().execute(settings).await.unwrap();
    let projector = sql::projector("deposits", &accounts, &database, Deposits::default());
    node.start(&projector).await.unwrap();
    projector.wait_for(deposit(&accounts, "alice", [1]).await, HANG).await.unwrap();
    assert_eq!(sum(&server).await, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn o30_a_projection_gives_up_a_connection_to_postgres_that_has_gone_silent() {
    let (node, server) = (Node::new("test"), start_server().await);
    let store = Store::in_memory(&node);
    let (accounts, _) = start::<Account>(&node, &store).await;
    let database = Database::builder(server.direct_url()).open(&node).await.unwrap();
    let projector = sql::projector("deposits", &accounts, &database, Deposits::default());
    // The first commit does not answer.
    let freeze = "CREATE SEQUENCE commits; CREATE FUNCTION freeze_once() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            IF nextval('commits') = 1 THEN PERFORM pg_sleep(3600); END IF; RETURN NULL; END $$;
        CREATE CONSTRAINT TRIGGER freeze_once AFTER INSERT ON deposits INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION freeze_once()";
    server.execute(freeze).await;
    node.start(&projector).await.unwrap();
    deposit(&accounts, "alice", [1]).await;
    until("the projector gives up", async || {
        let error = projector.catch_up(Duration::from_millis(200)).await.unwrap_err();
        error.to_string().contains("at position 1, is delayed: ")
    })
    .await;
    server
        .execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
        .await;
    projector.catch_up(HANG).await.unwrap();
    assert_eq!(sum(&server).await, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn u27_postgres_that_lost_rows_is_filled_again_and_a_store_that_lost_events_stops_the_projection() {
    let (node, server) = (Node::new("test"), start_server().await);
    let store = Store::in_memory(&node);
    let (accounts, _) = start::<Account>(&node, &store).await;
    let (projector, tree) = start_projector(&node, &store, &server).await;
    projector.wait_for(deposit(&accounts, "alice", [1, 2]).await, HANG).await.unwrap();
    let position = "SELECT position, fingerprint INTO backup FROM throng_projections";
    server.execute(position).await;
    projector.wait_for(deposit(&accounts, "alice", [4]).await, HANG).await.unwrap();
    let restore = "UPDATE throng_projections SET (position, fingerprint) = (TABLE backup); DELETE FROM deposits WHERE cents = 4";
    for loss in [restore, "DELETE FROM throng_projections"] {
        server.execute(loss).await;
        projector.catch_up(HANG).await.unwrap();
        assert_eq!(sum(&server).await, 7, "{loss}");
    }
    node.stop(tree, Exit::Shutdown, None).await.unwrap();

    // This store has other events at the same positions.
    let store = Store::in_memory(&node);
    deposit(&start::<Account>(&node, &store).await.0, "bob", [10, 20, 30]).await;
    let (projector, _) = start_projector(&node, &store, &server).await;
    let stop = stop_of(&projector).await;
    assert!(
        stop.position.is_none() && stop.reason.contains("at position 3 that the store does not have"),
        "{stop:?}"
    );
    projector.rebuild().await.unwrap();
    projector.catch_up(HANG).await.unwrap();
    assert_eq!(sum(&server).await, 60);
}
