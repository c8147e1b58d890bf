//! Failovers behind names that move from server to server (Q16).

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicI32, AtomicU64, Ordering::SeqCst},
};

use sqlx::Executor;
use throng_runtime::{Node, overload::Priority};
use throng_sql::{Database, DatabaseOptions, SharedTable};
use throng_test_support::{HANG, Postgres, proxy::Proxy};

use crate::{builder, in_process, status_of, until};

/// Returns the timeline of its server, which each promotion increases.
const WRITE: &str = "INSERT INTO log VALUES ($1)
    RETURNING ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int4";

/// A primary with the table `log`, and the user `clerk`, who is no superuser.
async fn primary() -> Postgres {
    let primary = Postgres::start().await;
    primary.execute("CREATE ROLE clerk LOGIN; GRANT CREATE ON SCHEMA public TO clerk").await;
    primary.execute("CREATE TABLE log (id int4); GRANT ALL ON log TO clerk").await;
    primary
}

fn as_clerk(url: String) -> String {
    url.replace("postgres@", "clerk@")
}

async fn write(db: &Database) -> sqlx::Result<i32> {
    sqlx::query_scalar(WRITE).bind(0).fetch_one(&mut *db.write().await?).await
}

async fn writes_reach(db: &Database, server: &Postgres) {
    let started = "SELECT pg_postmaster_start_time()::text";
    let expected: String = sqlx::query_scalar(started).fetch_one(&mut server.connect().await).await.unwrap();
    until("writes reach the server", async || {
        let mut connection = db.write().await.unwrap();
        sqlx::query_scalar(started).fetch_one(&mut *connection).await.is_ok_and(|at: String| at == expected)
    })
    .await;
    write(db).await.unwrap();
}

/// Processes that write without a pause.
#[derive(Default)]
struct Load {
    /// The highest timeline that has taken a write.
    timeline: AtomicI32,
    writes: AtomicU64,
    /// Writes to an earlier server that began after a later one had taken a write.
    misdirected: AtomicU64,
    is_over: AtomicBool,
}

impl Load {
    async fn run(self: Arc<Self>, db: Database) {
        while !self.is_over.load(SeqCst) {
            let seen = self.timeline.load(SeqCst);
            if let Ok(timeline) = write(&db).await {
                self.timeline.fetch_max(timeline, SeqCst);
                self.misdirected.fetch_add(u64::from(timeline < seen), SeqCst);
                self.writes.fetch_add(1, SeqCst);
            }
        }
    }

    async fn continues_on(&self, timeline: i32) {
        until("a write reaches the new primary", async || self.timeline.load(SeqCst) == timeline).await;
        let before = self.writes.load(SeqCst);
        until("writes continue", async || self.writes.load(SeqCst) >= before + 100).await;
        assert_eq!(self.misdirected.load(SeqCst), 0, "on timeline {timeline}");
    }
}

/// The name moves before the promotion, so it leads to a standby for a moment.
async fn switch_over(name: &Proxy, old: &mut Postgres, new: &Postgres) {
    let is_streaming = "SELECT FROM pg_stat_replication WHERE state = 'streaming'";
    let mut own = old.connect().await;
    until("the standby follows", async || own.fetch_optional(is_streaming).await.unwrap().is_some()).await;
    old.stop().await;
    name.move_to(new.port);
    new.execute("SELECT pg_promote()").await;
    old.follow(new).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn q16_writes_follow_one_name_through_a_failover_two_switchovers_and_a_move() {
    let (mut first, node) = (primary().await, Node::new("test"));
    let name = Proxy::start(first.port);
    let db = builder(as_clerk(name.postgres_url())).open(&node).await.unwrap();
    let table = SharedTable::<u8, u8>::builder("moves").open(&db).await.unwrap();
    let mut second = first.standby().await;
    let load = Arc::new(Load::default());
    let processes = [(); 4].map(|()| in_process(&node, load.clone().run(db.clone())));
    load.continues_on(1).await;

    first.kill();
    second.execute("SELECT pg_promote()").await;
    name.move_to(second.port);
    load.continues_on(2).await;

    let mut third = second.standby().await;
    switch_over(&name, &mut second, &third).await;
    load.continues_on(3).await;
    switch_over(&name, &mut third, &second).await;
    load.continues_on(4).await;

    // The old primary keeps running, and so do the connections to it.
    let mut own = third.connect().await;
    let follows = "SELECT FROM pg_stat_wal_receiver WHERE received_tli = 4";
    until("the standby follows", async || own.fetch_optional(follows).await.unwrap().is_some()).await;
    third.execute("SELECT pg_promote()").await;
    name.move_to(third.port);
    load.continues_on(5).await;

    // A cache of DNS still has the old address.
    name.move_to(second.port);
    until("the old primary is refused", async || {
        status_of("sql_server", &name.address().to_string(), "primary").1.as_deref() == Some("superseded")
    })
    .await;
    name.move_to(third.port);
    load.continues_on(5).await;

    until("the shared table writes", async || table.put(1, 1).await.is_ok()).await;
    assert!(own.fetch_optional("SELECT FROM throng_entries").await.unwrap().is_some());
    load.is_over.store(true, SeqCst);
    for process in processes {
        process.await;
    }
    assert_eq!(load.misdirected.load(SeqCst), 0);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q16_a_move_closes_the_connections_to_the_old_primary_also_those_in_use() {
    let old = primary().await;
    let (new, name) = (old.standby().await, Proxy::start(old.port));
    let db =
        builder(as_clerk(name.postgres_url())).connections_max(2).open(&Node::new("test")).await.unwrap();
    let (mut held, second) = (db.write().await.unwrap(), db.write().await.unwrap());
    new.execute("SELECT pg_promote()").await;
    name.move_to(new.port);
    assert_eq!(write(&db.with_priority(Priority::Critical)).await.unwrap(), 2);
    drop(second);
    for _ in 0..10 {
        assert_eq!(write(&db).await.unwrap(), 2);
    }
    until("the held connection is closed", async || held.execute("SELECT").await.is_err()).await;
    let mut own = old.connect().await;
    let connected = "SELECT FROM pg_stat_activity WHERE usename = 'clerk'";
    until("none is left", async || own.fetch_optional(connected).await.unwrap().is_none()).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q16_a_name_that_led_to_a_standby_is_connected_again() {
    let primary = primary().await;
    let (standby, name) = (primary.standby().await, Proxy::start(primary.port));
    let db = builder(as_clerk(name.postgres_url())).open(&Node::new("test")).await.unwrap();
    name.move_to(standby.port);
    primary.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'clerk'").await;
    let mut own = standby.connect().await;
    let has_probed =
        "SELECT FROM pg_stat_activity WHERE usename = 'clerk' AND query LIKE '%pg_is_in_recovery%'";
    until("the standby is probed", async || own.fetch_optional(has_probed).await.unwrap().is_some()).await;
    name.move_to(primary.port);
    writes_reach(&db, &primary).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q16_the_names_of_the_writer_and_the_reader_can_swap() {
    let (mut old, node) = (primary().await, Node::new("test"));
    let new = old.standby().await;
    let (writer, reader) = (Proxy::start(old.port), Proxy::start(new.port));
    let db = builder(writer.postgres_url()).replica(reader.postgres_url()).open(&node).await.unwrap();
    old.stop().await;
    new.execute("SELECT pg_promote()").await;
    writes_reach(&db, &new).await;

    // For a while, both names lead to the primary.
    writer.move_to(new.port);
    until("the writer's name is in use", async || {
        db.write().await.unwrap().server() == writer.address().to_string()
    })
    .await;
    assert!(!db.read().await.unwrap().is_replica());
    old.follow(&new).await;
    reader.move_to(old.port);
    new.execute(
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE '%pg_is_in' || '_recovery%'",
    )
    .await;
    until("the reader's name takes reads", async || db.read().await.unwrap().is_replica()).await;
    writes_reach(&db, &new).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q16_writes_continue_on_the_second_standby_that_is_promoted_to_a_timeline() {
    let (mut old, node) = (primary().await, Node::new("test"));
    let (mut first, second) = (old.standby().await, old.standby().await);
    let db = builder(as_clerk(old.url())).replica(as_clerk(first.url())).replica(as_clerk(second.url()));
    let db = db.open(&node).await.unwrap();
    old.kill();
    first.execute("SELECT pg_promote()").await;
    writes_reach(&db, &first).await;
    second.execute("SELECT pg_promote()").await;
    first.kill();
    writes_reach(&db, &second).await;
    assert_eq!(write(&db).await.unwrap(), 2);
}

/// An upgrade by logical replication ends so. The new server's user may not ask for its timeline, as on some
/// hosted databases.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q16_one_name_can_move_to_a_server_that_is_no_copy() {
    let (old, new) = tokio::join!(primary(), primary());
    new.execute("REVOKE EXECUTE ON FUNCTION pg_control_system FROM public").await;
    let name = Proxy::start(old.port);
    let db = builder(as_clerk(name.postgres_url())).open(&Node::new("test")).await.unwrap();
    writes_reach(&db, &old).await;
    name.move_to(new.port);
    writes_reach(&db, &new).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q16_the_servers_behind_a_load_balancer_count_as_one() {
    let (first, second) = tokio::join!(primary(), primary());
    let name = Proxy::start(first.port);
    let options = DatabaseOptions::default().with(|options| options.load_balanced = true);
    let db = builder(as_clerk(name.postgres_url())).options(options).connect_timeout(HANG);
    let (db, mut connections) = (db.open(&Node::new("test")).await.unwrap(), Vec::new());
    for server in [&first, &second, &first, &second] {
        name.move_to(server.port);
        connections.push(db.write().await.unwrap());
    }
    for mut connection in connections {
        sqlx::query("SELECT 1").execute(&mut *connection).await.unwrap();
    }
}
