//! Shared tables of nodes in one program (Q14).

use std::{
    collections::{BTreeMap, HashSet},
    hash::{Hash, Hasher},
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering::SeqCst},
    },
    time::Duration,
};

use serde::{Deserialize, Serialize};
use sqlx::{Connection, Executor};
use throng_runtime::Node;
use throng_sql::{Database, SharedKey, SharedTable, SharedTableError, SharedValue};
use throng_test_support::{
    Postgres,
    proxy::{Mode, Proxy},
};
use tokio::{task::JoinSet, time::timeout};

use crate::{builder, execute, number, size, status_of, until};

pub(crate) async fn connect(url: String) -> Database {
    builder(url).open(&Node::new("test")).await.unwrap()
}

pub(crate) async fn open<K: SharedKey, V: SharedValue>(db: &Database, name: &str) -> SharedTable<K, V> {
    SharedTable::builder(name).open(db).await.unwrap()
}

pub(crate) fn entries<K: SharedKey + Ord, V: SharedValue>(table: &SharedTable<K, V>) -> BTreeMap<K, V> {
    let mut entries = BTreeMap::new();
    table.for_each(|key, value| drop(entries.insert(key.clone(), value.clone())));
    entries
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q14_nodes_see_each_others_writes_and_a_conflict_runs_the_closure_again() {
    let server = Postgres::start().await;
    let (one, two) = (connect(server.url()).await, connect(server.url()).await);
    let name = "it's \"stock\"; --";
    let (first, second) = tokio::join!(open::<String, u32>(&one, name), open::<String, u32>(&two, name));
    first.put("tea".into(), 1).await.unwrap();
    assert_eq!((first.get("tea"), second.get_latest("tea").await), (Some(1), Ok(Some(1))));
    assert_eq!(second.remove("tea").await, Ok(Some(1)));
    until("the removal has arrived", async || first.is_empty()).await;
    assert!(open::<String, u32>(&one, "other").await.is_empty());

    // Another writer commits after the closure has run.
    let mut rival = server.connect().await;
    let mut transaction = rival.begin().await.unwrap();
    let write = "UPDATE throng_tables SET position = position + 1; UPDATE throng_entries SET value = '\\x0a', position = 3";
    transaction.execute(write).await.unwrap();
    let runs = Arc::new(AtomicU32::new(0));
    let counted = runs.clone();
    let update = first.update("tea".into(), move |count| {
        counted.fetch_add(1, SeqCst);
        *count.insert(count.unwrap_or(0) + 1)
    });
    let commit = async {
        until("the closure has run", async || runs.load(SeqCst) == 1).await;
        transaction.commit().await.unwrap();
    };
    assert_eq!((tokio::join!(update, commit).0, runs.load(SeqCst)), (Ok(11), 2));
    assert_eq!(status_of("shared_table", name, "conflicts").0, Some(1.0));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q14_a_node_that_was_cut_off_catches_up_also_beyond_the_kept_removals() {
    let server = Postgres::start().await;
    let proxy = Proxy::start(server.port);
    let db = connect(server.url()).await;
    let writer = SharedTable::<u64, u64>::builder("cut").removals_kept(2).open(&db).await.unwrap();
    let reader = open::<u64, u64>(&connect(proxy.postgres_url()).await, "cut").await;
    reader.put(0, 0).await.unwrap();

    proxy.set(Mode::Cut);
    until("the reader has noticed", async || reader.failure().is_some()).await;
    let refusal =
        timeout(Duration::ZERO, reader.put(1, 1)).await.expect("a write does not wait").unwrap_err();
    assert!(refusal.to_string().starts_with("the shared table is unavailable: "), "{refusal}");
    assert_eq!(status_of("shared_table", "cut", "age").1.as_deref(), Some("disconnected"));
    let cut = std::time::Instant::now();
    writer.remove(&0).await.unwrap();
    for first in (1..size(100_000)).step_by(2_000) {
        let puts = (first..first + 2_000).map(|key| (writer.clone(), key));
        JoinSet::from_iter(puts.map(async |(table, key)| table.put(key, key).await.unwrap()))
            .join_all()
            .await;
    }
    assert_eq!(number(&db, "SELECT count(*) FROM throng_entries WHERE value IS NULL").await, 0);
    assert!(cut.elapsed() < reader.age() && reader.get(&0) == Some(0));

    proxy.set(Mode::Open);
    until("the reader has caught up", async || reader.failure().is_none()).await;
    assert!(entries(&reader) == entries(&writer) && reader.get(&0).is_none() && reader.age() < cut.elapsed());
}

/// The copies of Mnesia can stay different after a failure (erlang/otp #11021).
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q14_after_a_failover_that_lost_writes_all_copies_are_those_of_the_new_primary() {
    let (mut primary, node) = (Postgres::start().await, Node::new("test"));
    open::<u8, u8>(&connect(primary.url()).await, "lost").await.put(0, 0).await.unwrap();
    let mut standby = primary.standby().await;
    let proxy = Proxy::start(standby.port);
    let table = open::<u8, u8>(
        &builder(primary.url()).replica(proxy.postgres_url()).open(&node).await.unwrap(),
        "lost",
    )
    .await;
    proxy.set(Mode::Cut);
    standby.kill();
    table.put(1, 1).await.unwrap();
    let mut feed = table.changes(1);
    assert_eq!(feed.next().await.unwrap().key, 1);
    primary.kill();
    standby.restart().await;
    standby.execute("SELECT pg_promote()").await;

    // The new primary gives the lost write's position to another one.
    let other = open::<u8, u8>(&connect(standby.url()).await, "lost").await;
    other.put(2, 2).await.unwrap();
    assert_eq!(table.position(), other.position());
    proxy.set(Mode::Open);
    until("the table writes again", async || table.put(3, 3).await.is_ok()).await;
    assert_eq!(entries(&table), [(0, 0), (2, 2), (3, 3)].into());
    assert_eq!(feed.next().await, Err(SharedTableError::ServerChanged(2)));
    assert_eq!(feed.next().await.unwrap().key, 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn q14_refused_writes_change_nothing_and_spare_the_others() {
    let server = Postgres::start().await;
    let db = connect(server.url()).await;
    let table =
        SharedTable::<String, String>::builder("small").entries_max(2).bytes_max(50).open(&db).await.unwrap();
    let (panicking, put) =
        (table.clone(), async |key: &str, bytes| table.put(key.into(), "x".repeat(bytes)).await);
    let panicked = tokio::spawn(async move {
        panicking.update("a".into(), |value| value.insert("y".into()).remove(9)).await
    });
    let results = tokio::join!(put("a", 1), put("b", 60), put("b", 1), put("c", 1), put("a", 2 << 20));
    assert!(panicked.await.unwrap_err().is_panic());
    assert!(matches!(
        results,
        (
            Ok(()),
            Err(SharedTableError::Full { option: "bytes_max", .. }),
            Ok(()),
            Err(SharedTableError::Full { option: "entries_max", .. }),
            Err(SharedTableError::Encode(_))
        )
    ));
    assert!(matches!(put(&"k".repeat(2_000), 1).await, Err(SharedTableError::Encode(_))));
    assert_eq!(
        entries(&open::<String, String>(&db, "small").await),
        [("a".into(), "x".into()), ("b".into(), "x".into())].into()
    );
    assert!(matches!(SharedTable::<u8, u8>::builder("").open(&db).await, Err(SharedTableError::Invalid(_))));

    execute(&db, "ALTER TABLE throng_entries ADD CHECK (value IS NOT NULL)").await;
    assert!(
        matches!(table.remove("a").await, Err(SharedTableError::Unavailable(cause)) if cause.contains("check constraint"))
    );
    assert_eq!(table.get_latest("a").await, Ok(Some("x".into())));

    // Large values take several batches and pages.
    let large = open::<u8, String>(&db, "large").await;
    JoinSet::from_iter(
        (0..12)
            .map(|key| (large.clone(), key))
            .map(async |(table, key)| table.put(key, "x".repeat(1_000_000)).await.unwrap()),
    )
    .join_all()
    .await;
    assert_eq!(open::<u8, String>(&db, "large").await.len(), 12);
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Product {
    cents: u32,
    #[serde(default)]
    is_new: bool,
}

/// Users have stored these rows: never change the file.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q12_stored_rows_open_and_rows_of_other_types_are_reported() {
    let server = Postgres::start().await;
    server.execute(include_str!("version-1.sql")).await;
    server.execute("CREATE ROLE clerk LOGIN; GRANT SELECT, INSERT, UPDATE, DELETE ON throng_tables, throng_entries TO clerk").await;
    let db = connect(server.url().replace("postgres@", "clerk@")).await;
    let products = open::<String, Product>(&db, "products").await;
    assert_eq!(entries(&products), [("tea".into(), Product { cents: 350, is_new: false })].into());
    let error = SharedTable::<String, u32>::builder("products").open(&db).await.unwrap_err();
    assert!(matches!(error, SharedTableError::Incompatible { position: 1, .. }), "{error}");

    // The entry of a node with other types fails alone (U48).
    let other = open::<String, serde_json::Value>(&db, "products").await;
    other.put("jam".into(), "sweet".into()).await.unwrap();
    assert!(matches!(products.get_latest("jam").await, Err(SharedTableError::Incompatible { .. })));
    assert!(products.remove("tea").await.unwrap().is_some());
    assert_eq!(products.remove("jam").await, Ok(None));
    assert_eq!(other.get_latest("jam").await, Ok(None));

    execute(&db, "UPDATE throng_tables SET format = 3").await;
    assert_eq!(products.get_latest("tea").await, Err(SharedTableError::NewerFormat(3)));
}

/// With statistics of an empty table, the planner once read all rows for each statement.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_cost_of_a_write_does_not_grow_with_the_table() {
    let (server, rows) = (Postgres::start().await, size(200_000));
    let db = connect(server.url()).await;
    let table = SharedTable::<u64, u8>::builder("large").removals_kept(0).open(&db).await.unwrap();
    execute(&db, "ANALYZE").await;
    for value in 0..20 {
        table.put(0, value).await.unwrap();
    }
    let fill = format!(
        "UPDATE throng_tables SET position = position + {rows};
        INSERT INTO throng_entries SELECT 'large', '\\xce'::bytea || int4send(100000 + n), CASE WHEN n % 20 > 0 THEN '\\x01'::bytea END, 20 + n
        FROM generate_series(1, {rows}) n"
    );
    execute(&db, fill).await;
    for value in 0..20 {
        table.put(0, value).await.unwrap();
    }
    assert_eq!(table.len() as u64, 1 + rows - rows / 20);

    // A connection reports its counts when it ends.
    drop((table, db));
    let mut own = server.connect().await;
    let mut query =
        async |sql: &'static str| sqlx::query_scalar::<_, i64>(sql).fetch_one(&mut own).await.unwrap() as u64;
    until("all connections have ended", async || {
        query("SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'").await == 1
    })
    .await;
    let read = query(
        "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relname = 'throng_entries'",
    )
    .await;
    assert!(read < 2 * rows, "{read} rows were read");
}

/// A key whose encoding has another order in each copy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Members(HashSet<u8>);

impl Hash for Members {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.0.len().hash(hasher);
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q14_equal_keys_with_different_encodings_have_one_row() {
    let server = Postgres::start().await;
    let (one, two) = (connect(server.url()).await, connect(server.url()).await);
    let paths = open::<PathBuf, u8>(&one, "paths").await;
    paths.put("a/b".into(), 1).await.unwrap();
    paths.put("a//b".into(), 2).await.unwrap();
    assert_eq!(open::<PathBuf, u8>(&two, "paths").await.remove(Path::new("a/b/")).await, Ok(Some(2)));

    let (sets, members) = (open::<Members, u8>(&one, "sets").await, || Members((0..20).collect()));
    for round in 0..5 {
        sets.put(members(), round).await.unwrap();
    }
    assert_eq!(open::<Members, u8>(&two, "sets").await.remove(&members()).await, Ok(Some(4)));
    let rows = sqlx::query_as("SELECT count(*), count(value) FROM throng_entries");
    assert_eq!(rows.fetch_one(&mut server.connect().await).await.ok(), Some((2_i64, 0_i64)));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q14_a_value_reaches_other_nodes_equal_or_is_refused() {
    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    enum Expr {
        Lit(Option<Option<u8>>),
        Neg(Box<Expr>),
    }
    let server = Postgres::start().await;
    let (one, two) = (connect(server.url()).await, connect(server.url()).await);
    let table = open::<u8, Expr>(&one, "values").await;
    table.put(1, Expr::Lit(Some(None))).await.unwrap();
    let deep = (0..200).fold(Expr::Lit(None), |inner, _| Expr::Neg(inner.into()));
    assert!(table.put(2, deep).await.unwrap_err().to_string().ends_with("deeper than 128 levels"));
    assert_eq!(entries(&open(&two, "values").await), BTreeMap::from([(1_u8, Expr::Lit(Some(None)))]));
}
