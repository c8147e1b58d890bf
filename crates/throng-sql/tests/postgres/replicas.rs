//! Routing between a primary and its standby (Q1 to Q3).

use std::{
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicU64, Ordering::SeqCst},
    },
    time::{Duration, Instant},
};

use throng_runtime::{
    Node,
    telemetry::{self, events::SQL_REPLICA_CHANGED},
};
use throng_sql::{Database, PooledConnection, WriteToken};
use throng_test_support::{
    Postgres,
    proxy::{Mode, Proxy},
};

use crate::{builder, execute, in_process, number, size, status_of, until};

/// A primary with the table `counter`, and its standby.
async fn servers() -> (Postgres, Postgres) {
    let primary = Postgres::start().await;
    primary.execute("CREATE TABLE counter AS SELECT 0::int8 AS value; CREATE TABLE log (id int8)").await;
    let standby = primary.standby().await;
    (primary, standby)
}

async fn increment(db: &Database) -> i64 {
    let query = sqlx::query_scalar("UPDATE counter SET value = value + 1 RETURNING value");
    query.fetch_one(&mut *db.write().await.unwrap()).await.unwrap()
}

/// The counter, and whether the server says that it is a standby.
async fn read(mut connection: PooledConnection) -> sqlx::Result<(i64, bool)> {
    sqlx::query_as("SELECT value, pg_is_in_recovery() FROM counter").fetch_one(&mut *connection).await
}

/// Reads in a process that has not written.
async fn read_elsewhere(node: &Node, db: &Database) -> (i64, bool) {
    let db = db.clone();
    in_process(node, async move { read(db.read().await.unwrap()).await.unwrap() }).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn q2_with_the_replay_paused_a_process_reads_its_writes() {
    let ((primary, standby), node, rounds) = (servers().await, Node::new("test"), size(10_000));
    // So that only read-your-writes keeps reads from the standby.
    let db = builder(primary.url()).replica(standby.url()).lag_max(Duration::MAX).open(&node).await.unwrap();
    until("the standby takes reads", async || read_elsewhere(&node, &db).await.1).await;
    standby.execute("SELECT pg_wal_replay_pause()").await;
    let writer = db.clone();
    in_process(&node, async move {
        for _ in 0..rounds {
            let written = increment(&writer).await;
            assert_eq!(read(writer.read().await.unwrap()).await.unwrap().0, written);
        }
    })
    .await;
    let (stale, is_standby) = read_elsewhere(&node, &db).await;
    println!("{rounds} reads saw their writes; the standby still had {stale}");
    assert!(is_standby && stale < rounds as i64);

    // A token, an asynchronous commit, a connection that is still held, and code outside of processes.
    let mut held = db.write().await.unwrap();
    sqlx::Executor::execute(
        &mut *held,
        "BEGIN; SET LOCAL synchronous_commit = off; UPDATE counter SET value = -1; COMMIT",
    )
    .await
    .unwrap();
    assert_eq!(read(db.read().await.unwrap()).await.unwrap(), (-1, false));
    drop(held);
    assert_eq!(read(db.read().await.unwrap()).await.unwrap(), (-1, false));
    let token: WriteToken = db.write_token().await.unwrap().to_string().parse().unwrap();
    let other = builder(primary.url()).replica(standby.url()).open(&node).await.unwrap();
    for db in [&db, &other] {
        let db = db.clone();
        assert_eq!(
            in_process(&node, async move { read(db.read_after(token).await.unwrap()).await.unwrap() }).await,
            (-1, false)
        );
    }

    standby.execute("SELECT pg_wal_replay_resume()").await;
    until("the writer reads from the standby", async || {
        let (value, is_standby) = read(db.read_after(token).await.unwrap()).await.unwrap();
        assert_eq!(value, -1);
        is_standby
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn q1_the_standby_answers_the_reads_until_it_falls_behind() {
    let ((primary, standby), node, reads) = (servers().await, Node::new("test"), size(10_000));
    // The default, except beside other tests, which can keep a server from running for a second.
    let lag_max = Duration::from_secs(if reads == 10_000 { 1 } else { 4 });
    let db = builder(primary.url()).replica(standby.url()).lag_max(lag_max).open(&node).await.unwrap();
    until("the standby takes reads", async || read_elsewhere(&node, &db).await.1).await;
    let mut from_standby = 0;
    for _ in 0..reads {
        let (_, (_, is_standby)) = tokio::join!(increment(&db), read_elsewhere(&node, &db));
        from_standby += u64::from(is_standby);
    }
    println!("the standby answered {from_standby} of {reads} reads, beside as many writes");
    assert!(from_standby * 10 >= reads * 9);

    standby.execute("SELECT pg_wal_replay_pause()").await;
    until("reads leave the standby", async || {
        increment(&db).await > 0 && !read_elsewhere(&node, &db).await.1
    })
    .await;
    let (lag, warning) = status_of("sql_server", &standby.address(), "lag");
    assert!(lag >= Some(lag_max.as_secs_f64()) && warning.as_deref() == Some("behind"), "{lag:?}");
    standby.execute("SELECT pg_wal_replay_resume()").await;
    until("reads return to the standby", async || read_elsewhere(&node, &db).await.1).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q3_reads_avoid_a_replica_that_is_silent_or_no_replica() {
    let ((primary, standby), node) = (servers().await, Node::new("test"));
    let proxy = Proxy::start(standby.port);
    let db = builder(primary.url()).replica(proxy.postgres_url()).open(&node).await.unwrap();
    until("the standby takes reads", async || read_elsewhere(&node, &db).await.1).await;
    proxy.set(Mode::Silent);
    increment(&db).await;
    // Long before the `connect_timeout`: the replica is not known to be current.
    let read = tokio::time::timeout(crate::HANG / 2, read_elsewhere(&node, &db)).await;
    assert_eq!(read, Ok((1, false)));

    // The order of the URLs does not matter, and a replica that is down does not keep a database from
    // opening.
    proxy.set(Mode::Cut);
    increment(
        &builder(standby.url())
            .replica(proxy.postgres_url())
            .replica(primary.url())
            .open(&node)
            .await
            .unwrap(),
    )
    .await;
    until("a replica alone is named", async || {
        let alone = builder(standby.url()).connect_timeout(Duration::from_secs(1)).open(&node).await;
        alone.unwrap_err().to_string().ends_with("is a replica, which takes no writes")
    })
    .await;
    let separate = Postgres::start().await;
    let error = builder(primary.url()).replica(separate.url()).open(&node).await.unwrap_err().to_string();
    assert!(
        error.starts_with(&format!(
            "cannot open the database: {} is not a replica of the primary",
            separate.address()
        )),
        "{error}"
    );
}

/// It can be further in its log than the new primary is in its own.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q2_a_replica_of_the_former_primary_takes_no_reads_until_it_follows_the_new_one() {
    let ((former, promoted), node) = (servers().await, Node::new("test"));
    let mut replica = former.standby().await;
    let db = builder(former.url()).replica(promoted.url()).replica(replica.url()).open(&node).await.unwrap();
    promoted.execute("SELECT pg_promote()").await;
    until("writes go to the new primary", async || db.write().await.unwrap().server() == promoted.address())
        .await;
    let written = increment(&db).await;
    for _ in 0..20 {
        former.execute("INSERT INTO log SELECT generate_series(1, 1000)").await;
        // Opening probes all servers.
        let db =
            builder(former.url()).replica(promoted.url()).replica(replica.url()).open(&node).await.unwrap();
        assert_eq!(read_elsewhere(&node, &db).await, (written, false));
    }
    assert_eq!(status_of("sql_server", &replica.address(), "lag"), (None, Some("behind".into())));

    replica = promoted.standby().await;
    let db = builder(promoted.url()).replica(replica.url()).open(&node).await.unwrap();
    until("a replica of the new primary takes reads", async || {
        read_elsewhere(&node, &db).await == (written, true)
    })
    .await;
}

/// The primary flushes whole pages of an open transaction, so its log ends within a record, which no replica
/// can replay.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q3_an_open_transaction_on_a_quiet_primary_leaves_the_replica_current() {
    let ((mut primary, standby), node) = (servers().await, Node::new("test"));
    let lag_max = Duration::from_millis(400);
    let db = builder(primary.url()).replica(standby.url()).lag_max(lag_max).open(&node).await.unwrap();
    let (mut open, mut replica) = (primary.connect().await, standby.connect().await);
    let message = "BEGIN; SELECT pg_logical_emit_message(true, 'test', repeat('x', 32768))";
    let is_cut = "SELECT (pg_last_wal_receive_lsn() - '0/0') % 8192 = 0
        AND pg_last_wal_receive_lsn() - pg_last_wal_replay_lsn() > 16384";
    increment(&db).await;
    let mut since = Instant::now();
    until("the log has ended within a record for longer than `lag_max`", async || {
        if !sqlx::query_scalar::<_, bool>(is_cut).fetch_one(&mut replica).await.unwrap() {
            sqlx::Executor::execute(&mut open, message).await.unwrap();
            tokio::time::sleep(lag_max).await;
            since = Instant::now();
        }
        since.elapsed() > 3 * lag_max
    })
    .await;
    primary.kill();
    until("the primary is down", async || {
        status_of("sql_server", &primary.address(), "primary").1.as_deref() == Some("down")
    })
    .await;
    until("the standby is current", async || status_of("sql_server", &standby.address(), "lag").1.is_none())
        .await;
    assert_eq!(read_elsewhere(&node, &db).await, (1, true));
    assert_eq!(read(db.read().await.unwrap()).await.unwrap(), (1, true), "also for the writer");
}

/// What the processes of a load have done.
#[derive(Default)]
struct Load {
    /// Increases before and after each kill, so it is odd during one.
    kills: AtomicU64,
    standby_reads: AtomicU64,
    primary_reads: AtomicU64,
    writes: AtomicU64,
    failed_reads: AtomicU64,
    failed_writes: AtomicU64,
    is_over: AtomicBool,
}

impl Load {
    /// A request may fail only if it had begun when a kill was complete. Acquiring a connection never fails.
    async fn run(self: Arc<Self>, db: Database, is_writer: bool) {
        while !self.is_over.load(SeqCst) {
            let began = self.kills.load(SeqCst);
            let done = if is_writer {
                let written =
                    sqlx::query("INSERT INTO log VALUES (1)").execute(&mut *db.write().await.unwrap()).await;
                written.map(|_| &self.writes).map_err(|error| (error, &self.failed_writes))
            } else {
                let read = read(db.read().await.unwrap()).await;
                let counter =
                    |(_, is_standby)| if is_standby { &self.standby_reads } else { &self.primary_reads };
                read.map(counter).map_err(|error| (error, &self.failed_reads))
            };
            let counter = done.unwrap_or_else(|(error, failed)| {
                assert!(began % 2 == 1 || self.kills.load(SeqCst) > began, "{error}");
                failed
            });
            counter.fetch_add(1, SeqCst);
        }
    }

    fn kill(&self, server: &mut Postgres) {
        self.kills.fetch_add(1, SeqCst);
        server.kill();
        self.kills.fetch_add(1, SeqCst);
    }
}

async fn grows(what: &str, counter: &AtomicU64) {
    let before = counter.load(SeqCst);
    until(what, async || counter.load(SeqCst) >= before + 100).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn q3_only_running_requests_fail_when_the_standby_dies_and_when_it_takes_over() {
    let ((mut primary, mut standby), node) = (servers().await, Node::new("test"));
    let db = builder(primary.url()).replica(standby.url()).open(&node).await.unwrap();
    let (states, address) = (Arc::new(Mutex::new(Vec::new())), standby.address());
    let seen = states.clone();
    telemetry::attach("q3", &[&SQL_REPLICA_CHANGED], move |event| {
        let tag = |name| event.tag(name).unwrap().to_string();
        seen.lock().unwrap().extend((tag("server") == address).then(|| tag("state")));
    })
    .unwrap();
    let load = Arc::new(Load::default());
    let processes = [true, false, false, false]
        .map(|is_writer| in_process(&node, load.clone().run(db.clone(), is_writer)));

    grows("the standby answers", &load.standby_reads).await;
    load.kill(&mut standby);
    grows("the primary answers", &load.primary_reads).await;
    standby.restart().await;
    grows("the standby answers again", &load.standby_reads).await;
    assert_eq!(load.failed_writes.load(SeqCst), 0);

    load.kill(&mut primary);
    standby.execute("SELECT pg_promote()").await;
    grows("writes continue", &load.writes).await;
    grows("reads continue", &load.primary_reads).await;

    // The former primary comes back as a primary, and must get no request.
    primary.restart().await;
    until("it is superseded", async || {
        status_of("sql_server", &primary.address(), "primary").1.as_deref() == Some("superseded")
    })
    .await;
    let (rows, writes) = (number(&db, "SELECT count(*) FROM log").await, load.writes.load(SeqCst));
    grows("writes continue", &load.writes).await;
    load.is_over.store(true, SeqCst);
    for process in processes {
        process.await;
    }
    execute(&db, "SELECT").await;
    assert!(
        number(&db, "SELECT count(*) FROM log").await - rows + 1
            >= (load.writes.load(SeqCst) - writes) as i64
    );

    let [standby_reads, primary_reads, failed_reads, writes, failed_writes] =
        [&load.standby_reads, &load.primary_reads, &load.failed_reads, &load.writes, &load.failed_writes]
            .map(|count| count.load(SeqCst));
    println!(
        "reads: {standby_reads} from the standby, {primary_reads} from a primary, {failed_reads} failed; writes: {writes}, {failed_writes} failed"
    );
    assert!(failed_reads <= 6 && failed_writes <= 1, "at most one for each process and kill");
    let states = states.lock().unwrap();
    assert!(
        states.iter().any(|state| state == "down") && states.last().is_some_and(|state| state == "primary"),
        "{states:?}"
    );
}
