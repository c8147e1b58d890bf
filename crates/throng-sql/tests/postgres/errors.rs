//! Errors state their cause (Q6).

use std::time::Duration;

use sqlx::postgres::PgConnectOptions;
use throng_runtime::{Node, readiness};
use throng_sql::{AcquireError, Database, DatabaseBuilder};
use throng_test_support::{
    Postgres, free_port,
    proxy::{Mode, Proxy},
};
use tokio::{net::TcpListener, time::timeout};

use crate::{builder, execute, status_of, until};

/// sqlx's own pool reports these failures after 30 s.
const SOON: Duration = Duration::from_secs(25);

async fn open_error(builder: DatabaseBuilder) -> String {
    let error = timeout(SOON, builder.open(&Node::new("test"))).await.unwrap().unwrap_err().to_string();
    println!("{error}");
    error
}

async fn write_error(db: &Database) -> String {
    let error = timeout(SOON, db.write()).await.unwrap().unwrap_err().to_string();
    println!("{error}");
    error
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q6_a_rejected_login_names_its_cause() {
    let server = Postgres::start().await;
    server.execute("CREATE ROLE guest LOGIN PASSWORD 'right'").await;
    let (address, login) = (server.address(), |login: &str| server.url().replace("postgres@", login));
    for wrong in ["guest:wrong@", "guest@"] {
        assert_eq!(
            open_error(builder(login(wrong))).await,
            format!(
                "cannot open the database: {address} rejected the login: wrong password, or no user \"guest\""
            )
        );
    }
    let error = open_error(builder(server.url().replace("/postgres?", "/shpo?"))).await;
    let cause = if Postgres::is_behind_pooler() {
        "no such database: shpo"
    } else {
        "database \"shpo\" does not exist"
    };
    assert!(error.ends_with(&format!("rejected the login: {cause}")), "{error}");
    let proxy = Proxy::start(server.port);
    let error =
        open_error(builder(server.url()).replica(proxy.postgres_url().replace("/postgres?", "/template1?")))
            .await;
    assert!(error.contains("its URL names another database"), "{error}");
    assert!(
        open_error(builder(server.url()).replica(proxy.postgres_url().replace("postgres@", "guest:wrong@")))
            .await
            .contains("wrong password")
    );

    // Also after a change of the password, when a new connection is needed.
    let db = builder(login("guest:right@")).open(&Node::new("test")).await.unwrap();
    server.execute("ALTER ROLE guest PASSWORD 'changed'").await;
    assert!(
        write_error(&db)
            .await
            .starts_with(&format!("no connection: {address} rejected the login: wrong password"))
    );
}

#[tokio::test]
async fn q6_a_refused_port_is_named() {
    let port = free_port();
    assert_eq!(
        open_error(builder(Postgres::url_at(port)).connect_timeout(Duration::from_secs(2))).await,
        format!(
            "cannot open the database: 127.0.0.1:{port} refused the connection (is PostgreSQL running on that port?)"
        )
    );
}

#[tokio::test]
async fn q6_a_server_that_stays_silent_is_named() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let error = open_error(builder(Postgres::url_at(port)).connect_timeout(Duration::from_millis(200))).await;
    assert_eq!(error, format!("cannot open the database: 127.0.0.1:{port} did not answer within 200ms"));
}

#[tokio::test]
async fn invalid_options_are_named() {
    let valid = || builder(Postgres::url_at(free_port()));
    for (builder, expected) in [
        (valid().connections_max(0), "`connections_max`"),
        (valid().connect_timeout(Duration::ZERO), "`connect_timeout`"),
        (valid().lag_max(Duration::ZERO), "`lag_max`"),
        (builder(Postgres::url_at(1)).replica(Postgres::url_at(1)), "127.0.0.1:1 is listed twice"),
        (valid().replica("db-2"), "the URL of replica 1 is invalid"),
        (valid().connection_age_max(Duration::ZERO), "`connection_age_max`"),
    ] {
        assert!(open_error(builder).await.contains(expected), "{expected}");
    }
    let unlimited = valid().connect_timeout(Duration::MAX).lag_max(Duration::MAX).connections_max(usize::MAX);
    timeout(Duration::from_millis(300), unlimited.open(&Node::new("test"))).await.unwrap_err();
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q6_an_outage_is_named_and_shown_until_the_server_is_back() {
    let (server, node) = (Postgres::start().await, Node::new("test"));
    let proxy = Proxy::start(server.port);
    let (address, limit) = (format!("127.0.0.1:{}", proxy.port), Duration::from_secs(4));
    let db = builder(proxy.postgres_url()).name("shop").connect_timeout(limit).open(&node).await.unwrap();
    execute(&db, "SELECT").await;
    assert!(readiness::failing(&node).is_empty());

    proxy.set(Mode::Silent);
    assert_eq!(write_error(&db).await, format!("no connection: {address} did not answer within 4s"));
    until("the node is not ready", async || readiness::failing(&node) == ["database shop"]).await;
    assert_eq!(status_of("sql_server", &address, "primary"), (Some(0.0), Some("down".into())));
    let refusal = timeout(Duration::ZERO, db.read()).await;
    assert!(matches!(refusal, Ok(Err(AcquireError::Unavailable(_)))), "later requests do not wait");

    proxy.set(Mode::Open);
    until("the node is ready", async || readiness::failing(&node).is_empty()).await;
    execute(&db, "SELECT").await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q6_a_full_pool_names_its_longest_use() {
    let server = Postgres::start().await;
    let db = builder(server.url()).connections_max(2).open(&Node::new("test")).await.unwrap();
    let (mut first, line) = (db.write().await.unwrap(), line!());
    sqlx::query("SELECT count(*) FROM pg_roles WHERE rolname = 'secret'").execute(&mut *first).await.unwrap();
    let _second = db.read().await.unwrap();
    let mut error = String::new();
    until("the statement is known", async || {
        error = write_error(&db).await;
        error.contains(", with")
    })
    .await;
    assert!(
        error.starts_with(&format!("all 2 connections to {} are busy; the longest for ", server.address()))
    );
    assert!(
        error.ends_with(&format!("errors.rs:{line}, with `SELECT count(*) FROM pg_roles WHERE rolname = …`"))
    );
    assert!(status_of("sql_server", &server.address(), "refused").0 >= Some(1.0));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q6_requests_fail_with_the_cause_while_only_old_connections_work() {
    let server = Postgres::start().await;
    let (proxy, node) = (Proxy::start(server.port), Node::new("test"));
    let open = async |url| builder(url).connect_timeout(Duration::from_secs(4)).open(&node).await.unwrap();
    let (db, direct) = (open(proxy.postgres_url()).await, open(server.url()).await);
    let held = db.write().await.unwrap();
    proxy.set(Mode::OldOnly);
    assert!(write_error(&db).await.contains("cannot be reached"));
    drop(held);
    until("the open connection is used", async || db.write().await.is_ok()).await;

    // A smart shutdown waits for the open connections. A pooler keeps serving on them.
    if Postgres::is_behind_pooler() {
        return;
    }
    server.signal("TERM");
    until("the server stops", async || {
        sqlx::ConnectOptions::connect(&server.url().parse::<PgConnectOptions>().unwrap()).await.is_err()
    })
    .await;
    assert!(
        write_error(&direct).await.ends_with("takes no connections: the database system is shutting down")
    );
}
