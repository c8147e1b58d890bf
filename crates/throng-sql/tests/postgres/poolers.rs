//! Databases behind PgBouncer (Q18). With `THRONG_TEST_PGBOUNCER`, the other tests of this program run behind
//! it too.

use sqlx::{AssertSqlSafe, Executor, Row};
use throng_runtime::Node;
use throng_sql::Database;
use throng_test_support::{PgBouncer, Postgres, proxy::Proxy};
use tokio::task::JoinSet;

use crate::{
    builder, execute, number,
    shared_tables::{connect, open},
    size, until,
};

/// Each task has a statement of its own with the same types, so the statement of another would run without an
/// error.
async fn assert_own_results(db: &Database) {
    let ask = |factor: i64| {
        let db = db.clone();
        async move {
            for value in 0..size(500) as i64 {
                let query = sqlx::query_scalar(AssertSqlSafe(format!("SELECT $1 * {factor}"))).bind(value);
                let product: i64 = query.fetch_one(&mut *db.write().await.unwrap()).await.unwrap();
                assert_eq!(product, value * factor);
            }
        }
    };
    JoinSet::from_iter((1..=8).map(ask)).join_all().await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn q18_statements_and_shared_tables_work_through_pgbouncer_without_configuration() {
    let server = Postgres::start().await;
    server.execute("CREATE TYPE mood AS ENUM ('calm')").await;
    for settings in
        ["ignore_startup_parameters = extra_float_digits\ndefault_pool_size = 3", "server_round_robin = 0"]
    {
        let pooler = PgBouncer::start(server.port, settings).await;
        let db = connect(pooler.url()).await;
        assert_own_results(&db).await;
        // sqlx looks an unknown type up between preparing and running.
        let query = sqlx::query("SELECT 'calm'::mood, $1").bind(0.1 + 0.2);
        assert_eq!(
            query.fetch_one(&mut *db.read().await.unwrap()).await.unwrap().get::<f64, _>(1),
            0.1 + 0.2
        );

        let (table, other) = (open::<u8, u16>(&db, "ports").await, connect(pooler.url()).await);
        let other = open::<u8, u16>(&other, "ports").await;
        table.put(1, pooler.port).await.unwrap();
        until("the write has arrived", async || other.get(&1) == Some(pooler.port)).await;
        assert_eq!(number(&db, "SELECT count(*) FROM pg_listening_channels()").await, 0);
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn q18_what_needs_a_session_is_refused_by_name_and_works_in_session_mode() {
    let server = Postgres::start().await;
    let pooler = PgBouncer::start(server.port, "").await;
    let sessions = PgBouncer::start(server.port, "pool_mode = session\ndefault_pool_size = 50").await;
    let (db, in_sessions) = (connect(pooler.url()).await, connect(sessions.url()).await);
    for (statement, remedy) in [
        ("SET search_path = other", "SET LOCAL"),
        ("SELECT set_config('work_mem', '8MB', false)", "ALTER ROLE"),
        ("LISTEN orders", "the server itself"),
        ("CREATE TEMP TABLE scratch ()", "ON COMMIT DROP"),
        ("SELECT pg_advisory_lock(7)", "migrations"),
    ] {
        let mut connection = db.write().await.unwrap();
        let prepared = sqlx::query(statement).bind(7).execute(&mut *connection).await;
        for refused in [prepared, connection.execute(statement).await] {
            let error = refused.unwrap_err().to_string();
            assert!(error.contains("PgBouncer") && error.contains(remedy), "{error}");
        }
        connection.execute("BEGIN; SET LOCAL search_path = other; COMMIT").await.unwrap();
        execute(&in_sessions, statement).await;
    }
    assert_own_results(&in_sessions).await;

    let with_options = builder(pooler.url() + "&options[statement_timeout]=10s");
    let error = with_options.open(&Node::new("test")).await.unwrap_err().to_string();
    assert!(error.contains("PgBouncer") && error.contains("ALTER ROLE"), "{error}");
}

#[tokio::test]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn q18_writes_continue_after_a_failover_behind_pgbouncer() {
    let mut primary = Postgres::start().await;
    let (standby, name) = (primary.standby().await, Proxy::start(primary.port));
    let pooler = PgBouncer::start(name.port, "").await;
    let table = open::<u8, u8>(&connect(pooler.url()).await, "stock").await;
    until("the standby has the table", async || {
        standby.connect().await.fetch_one("SELECT FROM throng_tables").await.is_ok()
    })
    .await;
    name.move_to(standby.port);
    primary.kill();
    standby.execute("SELECT pg_promote()").await;
    until("the table writes again", async || table.put(1, 1).await.is_ok()).await;
    standby.connect().await.fetch_one("SELECT FROM throng_entries").await.unwrap();
}

#[cfg(feature = "tls")]
#[tokio::test]
#[ignore = "needs PostgreSQL, PgBouncer and OpenSSL"]
async fn q18_tls_to_pgbouncer_is_verified_as_to_a_server() {
    use std::{env, fs, process};

    const TEST: &str = "poolers::q18_tls_to_pgbouncer_is_verified_as_to_a_server";
    const MAKE: &str = "set -e; key='-nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256'
        for name in system other; do openssl req -x509 $key -keyout $name.key -out $name.crt -subj /CN=$name; done
        echo subjectAltName=DNS:localhost > names
        openssl req -new $key -keyout own.key -subj /CN=localhost |
            openssl x509 -req -CA system.crt -CAkey system.key -CAcreateserial -out own.crt -extfile names
        chmod a+rX . *";
    // The authorities of the system can be replaced only for a whole program.
    let Ok(folder) = env::var("THRONG_TEST_CERTIFICATES") else {
        let folder = env::temp_dir().join(format!("throng-pooler-certificates-{}", process::id()));
        fs::create_dir(&folder).unwrap();
        let made = process::Command::new("sh").args(["-c", MAKE]).current_dir(&folder).output().unwrap();
        let mut command = tokio::process::Command::from(throng_test_support::rerun(TEST));
        command.env("THRONG_TEST_CERTIFICATES", &folder).env("SSL_CERT_FILE", folder.join("system.crt"));
        let ran = command.env_remove("SSL_CERT_DIR").output().await.unwrap();
        fs::remove_dir_all(&folder).unwrap();
        return [made, ran].iter().for_each(|output| assert!(output.status.success(), "{output:?}"));
    };
    let server = Postgres::start().await;
    let settings = format!(
        "client_tls_sslmode = require\nclient_tls_cert_file = {folder}/own.crt\nclient_tls_key_file = {folder}/own.key"
    );
    let pooler = PgBouncer::start(server.port, &settings).await;
    for (parameters, connects) in [
        ("sslmode=prefer".to_owned(), true),
        ("sslmode=require".to_owned(), true),
        (format!("sslmode=verify-full&sslrootcert={folder}/system.crt"), true),
        (format!("sslmode=verify-ca&sslrootcert={folder}/other.crt"), false),
        ("sslmode=verify-full".to_owned(), true),
        ("sslmode=verify-full&host=127.0.0.1".to_owned(), false),
        ("sslmode=disable".to_owned(), false),
    ] {
        let url = format!("postgres://postgres@localhost:{}/postgres?{parameters}", pooler.port);
        match builder(url).open(&Node::new("test")).await {
            Ok(db) if connects => assert_own_results(&db).await,
            opened => assert!(opened.is_err() && !connects, "{parameters}: {opened:?}"),
        }
    }
}
