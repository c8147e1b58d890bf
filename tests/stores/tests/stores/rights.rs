//! Users of PostgreSQL that lack a right, and databases that are set to read only (U34).

use std::time::Duration;

use sqlx::{AssertSqlSafe, Executor};
use throng::{
    Node,
    durable::{SharedTable, SharedTableError, Store, events::Projector},
    sql::{self, Database, SHARED_TABLES_SCHEMA, STORE_SCHEMA, open_store},
};
use throng_test_support::{HANG, Log, Postgres, until};

use crate::{
    account::{Account, deposit, start},
    postgres::put,
    site::table,
    sql_projections::{Deposits, start_server, sum},
};

const OF_TABLES: [(&str, &[&str]); 2] = [
    ("throng_tables", &["SELECT", "INSERT", "UPDATE"]),
    ("throng_entries", &["SELECT", "INSERT", "UPDATE", "DELETE"]),
];
const OF_STORE: [(&str, &[&str]); 3] = [
    ("throng_store", &["SELECT", "INSERT", "UPDATE"]),
    ("throng_records", &["SELECT", "INSERT", "UPDATE", "DELETE"]),
    ("throng_revisions", &["SELECT", "UPDATE"]),
];

async fn execute(server: &Postgres, sql: &str) {
    server.connect().await.execute(AssertSqlSafe(sql)).await.unwrap();
}

async fn log_in(server: &Postgres, node: &Node) -> Database {
    let url = server.url().replace("postgres@", "clerk@");
    Database::builder(url).connect_timeout(HANG).open(node).await.unwrap()
}

async fn open_table(database: &Database) -> Result<SharedTable<u8, u8>, SharedTableError> {
    SharedTable::builder("stock").open(database).await
}

/// Grants the rights, and expects the error of `open` to name each while it is revoked.
async fn assert_each_is_named(
    server: &Postgres,
    rights: &[(&str, &[&str])],
    open: impl AsyncFn() -> Option<String>,
) {
    for (name, privileges) in rights {
        execute(server, &format!("GRANT {} ON {name} TO clerk", privileges.join(", "))).await;
    }
    for (name, privileges) in rights {
        for privilege in *privileges {
            let grant = format!("GRANT {privilege} ON {name} TO clerk");
            execute(server, &format!("REVOKE {privilege} ON {name} FROM clerk")).await;
            let error = open().await;
            assert!(error.as_ref().is_some_and(|error| error.ends_with(&grant)), "{grant}: {error:?}");
            execute(server, &grant).await;
        }
    }
}

/// The store once opened, and its commits failed, some only after the next restart of the server.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn u34_open_store_names_each_missing_right_and_needs_no_other() {
    let (mut server, node) = (Postgres::start().await, Node::new("a"));
    server.execute(STORE_SCHEMA).await;
    server.execute("CREATE ROLE clerk LOGIN; GRANT USAGE ON throng_revisions TO clerk").await;
    let database = log_in(&server, &node).await;
    let open = async || open_store(&node, &database).await.err().map(|error| error.to_string());
    assert_each_is_named(&server, &[&OF_TABLES[..], &OF_STORE].concat(), open).await;

    open_store(&node, &database).await.unwrap();
    server
        .execute("REVOKE INSERT ON throng_store FROM clerk; REVOKE USAGE ON throng_revisions FROM clerk")
        .await;
    server.stop().await;
    server.restart().await;
    let store = open_store(&node, &log_in(&server, &node).await).await.unwrap();
    put(&store, "a").await.unwrap();
    let stock = table::<u8, u8>(&store, "stock").await;
    stock.put(1, 1).await.unwrap();
    assert_eq!(stock.remove(&1).await, Ok(Some(1)));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn u34_a_user_that_may_only_read_opens_the_store_with_a_warning() {
    let (log, _guard) = Log::capture();
    let (server, node) = (Postgres::start().await, Node::new("a"));
    server.execute("CREATE ROLE clerk LOGIN SUPERUSER").await;
    let writable = open_store(&node, &log_in(&server, &node).await).await.unwrap();
    table::<u8, u8>(&writable, "stock").await.put(1, 1).await.unwrap();
    server.execute("CREATE ROLE reader LOGIN; GRANT SELECT ON ALL TABLES IN SCHEMA public TO reader").await;

    let url = server.url().replace("postgres@", "reader@");
    let database = Database::builder(url).connect_timeout(HANG).open(&node).await.unwrap();
    let store = open_store(&node, &database).await.unwrap();
    assert_eq!(log.lines_with("DELETE ON throng_records TO reader").len(), 1, "{}", log.text());
    assert_eq!(table::<u8, u8>(&store, "stock").await.get_latest(&1).await, Ok(Some(1)));
    let refused = put(&store, "a").await.unwrap_err().to_string();
    assert!(refused.contains("permission denied"), "{refused}");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn u34_a_table_on_the_database_names_each_missing_right_and_needs_no_other() {
    let (server, node) = (Postgres::start().await, Node::new("a"));
    server.execute(SHARED_TABLES_SCHEMA).await;
    server.execute("CREATE ROLE clerk LOGIN").await;
    let database = log_in(&server, &node).await;
    let open = async || open_table(&database).await.err().map(|error| error.to_string());
    assert_each_is_named(&server, &OF_TABLES, open).await;

    open_table(&database).await.unwrap();
    server.execute("REVOKE INSERT ON throng_tables FROM clerk").await;
    open_table(&database).await.unwrap().put(1, 1).await.unwrap();
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn u34_a_missing_right_on_the_schema_is_named() {
    let (server, node) = (Postgres::start().await, Node::new("a"));
    server.execute("CREATE ROLE clerk LOGIN; REVOKE ALL ON SCHEMA public FROM PUBLIC").await;
    let database = log_in(&server, &node).await;
    for right in ["USAGE", "CREATE"] {
        let of_store = open_store(&node, &database).await.unwrap_err().to_string();
        let of_table = open_table(&database).await.unwrap_err().to_string();
        assert!(of_store.contains(right) && of_table.contains(right), "{of_store}\n{of_table}");
        execute(&server, &format!("GRANT {right} ON SCHEMA public TO clerk")).await;
    }
    put(&open_store(&node, &database).await.unwrap(), "a").await.unwrap();
}

/// Sets the database or the role to read only, and opens connections that have the setting. The returned
/// statement allows writes again.
async fn log_in_read_only(server: &Postgres, node: &Node, scope: &str) -> (Database, String) {
    execute(server, &format!("ALTER {scope} SET default_transaction_read_only = on")).await;
    let undo = format!("BEGIN READ WRITE; ALTER {scope} RESET default_transaction_read_only; COMMIT");
    let url = server.direct_url().replace("postgres@", "clerk@");
    (Database::builder(url).connect_timeout(HANG).open(node).await.unwrap(), undo)
}

async fn until_refused(projector: &Projector) {
    until("the projector names the setting", async || {
        let error = projector.catch_up(Duration::from_millis(100)).await.unwrap_err();
        error.to_string().contains("read-only")
    })
    .await;
}

/// A projector once wrote, because its transactions begin with `READ WRITE`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn u27_a_projector_and_its_rebuild_wait_while_the_database_or_the_role_is_read_only() {
    let (server, node) = (start_server().await, Node::new("a"));
    server.execute("CREATE ROLE clerk LOGIN SUPERUSER").await;
    server.execute(sql::PROJECTIONS_SCHEMA).await;
    server.execute("INSERT INTO throng_projections (name) VALUES ('deposits')").await;
    let (accounts, _) = start::<Account>(&node, &Store::in_memory(&node)).await;
    for (before, scope, rebuilds) in
        [(0, "DATABASE postgres", false), (1, "ROLE clerk", false), (2, "ROLE clerk", true)]
    {
        let (database, undo) = log_in_read_only(&server, &node, scope).await;
        let projector = sql::projector("deposits", &accounts, &database, Deposits::default());
        if rebuilds {
            projector.rebuild().await.unwrap();
        }
        deposit(&accounts, "alice", [1]).await;
        let tree = node.start(&projector).await.unwrap();
        until_refused(&projector).await;
        assert_eq!(sum(&server).await, before, "{scope}");
        execute(&server, &undo).await;
        projector.catch_up(HANG).await.unwrap();
        assert_eq!(sum(&server).await, before + 1, "{scope}");
        node.stop(tree.id(), throng::Exit::Shutdown, None).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn u34_a_store_is_read_and_not_written_while_the_database_or_the_role_is_read_only() {
    let (server, node) = (Postgres::start().await, Node::new("a"));
    server.execute("CREATE ROLE clerk LOGIN SUPERUSER").await;
    let writable = open_store(&node, &log_in(&server, &node).await).await.unwrap();
    table::<u8, u8>(&writable, "stock").await.put(1, 1).await.unwrap();
    for scope in ["DATABASE postgres", "ROLE clerk"] {
        let (database, undo) = log_in_read_only(&server, &node, scope).await;
        let store = open_store(&node, &database).await.unwrap();
        let (stock, direct) = (table::<u8, u8>(&store, "stock").await, open_table(&database).await.unwrap());
        let errors = [
            put(&store, "a").await.unwrap_err().to_string(),
            stock.put(2, 2).await.unwrap_err().to_string(),
            direct.put(2, 2).await.unwrap_err().to_string(),
        ];
        assert!(errors.iter().all(|error| error.contains("read-only")), "{errors:?}");
        assert_eq!((stock.get_latest(&1).await, direct.get_latest(&2).await), (Ok(Some(1)), Ok(None)));
        assert!(store.export().await.unwrap().next_page().await.unwrap().is_some());

        execute(&server, &undo).await;
        until("the store writes again", async || put(&store, "a").await.is_ok()).await;
        until("the table writes again", async || direct.put(3, 3).await.is_ok()).await;
    }
}
