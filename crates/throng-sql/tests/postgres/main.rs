//! Databases and shared tables through their public interface, against real servers.
#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used, reason = "tests")]

mod cache;
mod connections;
mod errors;
mod failover;
mod feeds;
mod logins;
mod poolers;
mod price_cache;
mod programs;
mod replicas;
mod settings;
mod shards;
mod shared_tables;
#[cfg(feature = "tls")]
mod store;
mod urls;

use std::env;

use throng_runtime::{Node, status};
use throng_sql::{Database, DatabaseBuilder};
use throng_test_support::{HANG, seed, until};
use tokio::sync::oneshot;

/// A database whose time limit a busy machine does not reach.
fn builder(url: String) -> DatabaseBuilder {
    Database::builder(url).connect_timeout(HANG)
}

/// The size of a test: a tenth, unless `THRONG_FULL_SIZE` is set.
fn size(full: u64) -> u64 {
    if env::var_os("THRONG_FULL_SIZE").is_some() { full } else { full / 10 }
}

/// Runs work in a new process.
fn in_process<T: Send + 'static, F: Future<Output = T> + Send + 'static>(
    node: &Node,
    work: F,
) -> impl Future<Output = T> + use<T, F> {
    let (sender, result) = oneshot::channel();
    node.spawn(async move |_| drop(sender.send(work.await)));
    async { result.await.expect("the process crashed") }
}

/// Runs statements on the primary.
async fn execute(db: &Database, sql: impl Into<String>) {
    let mut connection = db.write().await.unwrap();
    sqlx::Executor::execute(&mut *connection, sqlx::AssertSqlSafe(sql.into())).await.unwrap();
}

/// Reads one number from the primary.
async fn number(db: &Database, sql: &'static str) -> i64 {
    sqlx::query_scalar(sql).fetch_one(&mut *db.read_latest().await.unwrap()).await.unwrap()
}

/// A value and the warning of the status row that has this label.
fn status_of(table: &str, label: &str, column: &str) -> (Option<f64>, Option<String>) {
    let table = status::read().into_iter().find(|found| found.name == table).unwrap();
    let column = table.columns.iter().position(|found| found.name == column).unwrap();
    let row = table.rows.into_iter().find(|row| row.labels.iter().any(|found| found == label)).unwrap();
    (row.values[column], row.warning)
}
