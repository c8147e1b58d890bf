//! A database that starts late, and logins that stop working (Q6, Q17).

use std::{
    future::pending,
    sync::{Arc, Mutex},
    time::Duration,
};

use throng_runtime::{Node, overload::Priority, readiness};
use throng_test_support::{Log, Postgres, free_port, proxy::Proxy};
use tokio::{io::AsyncReadExt, net::TcpListener};

use crate::{builder, execute, status_of, until};

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn open_waits_for_a_database_that_starts_later() {
    let (server, node) = (Postgres::start().await, Node::new("test"));
    let absent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let name = Proxy::start(absent.local_addr().unwrap().port());
    let start = async {
        drop(absent.accept().await.unwrap().0.read_u8().await);
        drop(absent);
        name.move_to(server.port);
    };
    execute(&tokio::join!(builder(name.postgres_url()).open(&node), start).0.unwrap(), "SELECT").await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q17_a_rejected_login_is_logged_and_the_node_is_not_ready() {
    let (server, (log, _guard)) = (Postgres::start().await, Log::capture());
    server.execute("CREATE ROLE guest LOGIN PASSWORD 'right'").await;
    for (name, change, cause) in [
        ("rotated", "ALTER ROLE guest PASSWORD 'changed'", "wrong password"),
        ("locked", "ALTER ROLE guest NOLOGIN", "not permitted to log in"),
        ("revoked", "REVOKE CONNECT ON DATABASE postgres FROM public", "permission denied"),
    ] {
        // A pooler checks logins itself, against the passwords of the roles that may log in.
        let cause = match (name, Postgres::is_behind_pooler()) {
            ("revoked", true) => continue,
            (_, true) => "wrong password, or no user",
            (_, false) => cause,
        };
        let (node, url) = (Node::new("test"), server.url().replace("postgres@", "guest:right@"));
        let db = builder(url).name(name).open(&node).await.unwrap();
        let held = db.write().await.unwrap();
        server.execute(change).await;
        assert!(db.write().await.unwrap_err().to_string().contains(cause));
        until("the node is not ready", async || {
            readiness::failing(&node) == [format!("database {name}")]
                && status_of("sql_server", name, "primary").1.as_deref() == Some("login failed")
        })
        .await;
        assert!(log.lines_with(name).iter().any(|line| line.contains("WARN") && line.contains(cause)));
        drop(held);
        until("the open connection still works", async || db.write().await.is_ok()).await;

        server
            .execute("ALTER ROLE guest LOGIN PASSWORD 'right'; GRANT CONNECT ON DATABASE postgres TO public")
            .await;
        until("the node is ready", async || readiness::failing(&node).is_empty()).await;
    }
    assert!(!log.text().contains("right"));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q17_a_function_supplies_the_password_of_each_new_connection() {
    let (server, node) = (Postgres::start().await, Node::new("test"));
    server.execute("CREATE ROLE guest LOGIN PASSWORD 'first'").await;
    let (vault, address) = (Arc::new(Mutex::new(Some(Ok("first")))), server.address());
    let current = vault.clone();
    let db = builder(server.url().replace("postgres@", "guest:outdated@")).password_provider(move |server| {
        let password: Option<Result<&str, &str>> = *current.lock().unwrap();
        assert_eq!(server, address);
        async move { password.expect("a bug in the function").map(str::to_owned) }
    });
    let db = db.open(&node).await.unwrap().with_priority(Priority::Critical);
    let _first = db.write().await.unwrap();

    server.execute("ALTER ROLE guest PASSWORD 'second'").await;
    for (answer, cause) in [(Some(Err("the vault is sealed")), "the vault is sealed"), (None, "it panicked")]
    {
        *vault.lock().unwrap() = answer;
        let error = db.write().await.unwrap_err().to_string();
        assert!(error.ends_with(&format!("the password provider failed: {cause}")), "{error}");
    }
    until("the node is not ready", async || {
        db.write().await.is_err() && !readiness::failing(&node).is_empty()
    })
    .await;
    *vault.lock().unwrap() = Some(Ok("second"));
    execute(&db, "SELECT").await;
    until("the node is ready", async || readiness::failing(&node).is_empty()).await;
}

#[tokio::test]
async fn q17_a_password_provider_that_hangs_is_named() {
    let db = builder(Postgres::url_at(free_port())).connect_timeout(Duration::from_millis(100));
    let db = db.password_provider(|_| pending::<Result<String, String>>());
    let error = db.open(&Node::new("test")).await.unwrap_err().to_string();
    assert!(error.ends_with("the password provider failed: timed out after 100ms"), "{error}");
}
