//! The store in PostgreSQL behind a slow link (U34).
//!
//! The server ends a transaction that holds a lock and is idle for 2 s. It counts the upload of a statement
//! as idle time, and also the download of a result that fits into the buffers on the way.

use std::time::Duration;

use futures_util::future::join_all;
use throng::{
    Node,
    durable::{BackendFuture, SharedTable, Snapshot, SnapshotPage, Space, Store, Transaction},
    sql::Database,
};
use throng_test_support::{
    HANG, Postgres,
    proxy::{Proxy, loopback},
};
use tokio::{runtime::Handle, task::block_in_place, time::sleep};

use crate::site::{open_database, table};

const MEGABYTE: usize = 1_000_000;

/// Returns the URL of the server behind a link with this speed in each direction.
fn slow_url(server: &Postgres, megabits_per_second: u32) -> String {
    let proxy = Proxy::builder(loopback(server.port)).megabits_per_second(megabits_per_second).start();
    Postgres::url_at(proxy.detach())
}

async fn open_behind(server: &Postgres, megabits_per_second: u32) -> Store {
    open_database(&Node::new("slow"), slow_url(server, megabits_per_second)).await
}

async fn direct_table(url: String) -> SharedTable<u8, String> {
    let database = Database::builder(url).connect_timeout(HANG).open(&Node::new("a")).await.unwrap();
    SharedTable::builder("texts").open(&database).await.unwrap()
}

/// All four once failed, and so did each retry.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn u34_four_commits_of_a_megabyte_succeed_over_ten_megabits() {
    let run = async |space: Space| {
        let server = Postgres::start().await;
        let store = open_behind(&server, 10).await;
        let commit = |key: u8| store.commit(Transaction::new().put(&space, [key], vec![key; MEGABYTE]));
        for result in join_all((0..4).map(commit)).await {
            result.unwrap();
        }
        assert!(store.get(&space, &[3]).await.unwrap().unwrap().value == vec![3; MEGABYTE]);
    };
    tokio::join!(run(Space::new("files")), run(Space::with_feed("files")));
}

/// The keys are sent three times: for their locks, their revisions and their values.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn u34_a_commit_of_many_long_keys_succeeds_over_a_slow_link() {
    let server = Postgres::start().await;
    let (store, files) = (open_behind(&server, 3).await, Space::new("files"));
    // The lock of the feed comes first.
    let transaction = Transaction::new().put(&Space::with_feed("log"), "a", "");
    let transaction = (0..450).fold(transaction, |all, key| all.put(&files, format!("{key:2000}"), ""));
    assert_eq!(store.commit(transaction).await.unwrap().len(), 451);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn u34_a_large_transaction_on_shared_tables_succeeds_over_a_slow_link() {
    let server = Postgres::start().await;
    let store = open_behind(&server, 6).await;
    let (first, second) = (table::<u8, String>(&store, "a").await, table::<u8, String>(&store, "b").await);
    let written = store.transaction((&first, &second), |(first, second)| {
        first.put(0, String::new());
        second.put(0, "x".repeat(MEGABYTE));
        second.put(1, "y".repeat(MEGABYTE));
        Ok::<_, ()>(())
    });
    assert_eq!((written.await, second.len()), (Ok(Ok(())), 2));
}

/// After a conflict, the writer takes the table's lock and then reads what it has missed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn u34_a_write_succeeds_after_a_slow_download_of_the_changes_that_it_conflicts_with() {
    let server = Postgres::start().await;
    let (fast, slow) = (direct_table(server.url()).await, direct_table(slow_url(&server, 5)).await);
    let mut rival = Some(fast.clone());
    let update = slow.update(0, move |text| {
        if let Some(rival) = rival.take() {
            let puts = join_all((1..=2).map(|key| rival.put(key, "x".repeat(MEGABYTE))));
            assert!(block_in_place(|| Handle::current().block_on(puts)).iter().all(Result::is_ok));
        }
        *text = Some("late".to_owned());
    });
    update.await.unwrap();
    assert_eq!((fast.get_latest(&0).await, slow.len()), (Ok(Some("late".to_owned())), 3));
}

/// A backup that arrives over a slow link of its own.
struct SlowBackup(Box<dyn Snapshot>);

impl Snapshot for SlowBackup {
    fn next_page(&mut self) -> BackendFuture<'_, Option<SnapshotPage>> {
        Box::pin(async {
            let page = self.0.next_page().await?;
            if page.is_none() {
                sleep(Duration::from_secs(3)).await;
            }
            Ok(page)
        })
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn u34_a_restore_waits_for_a_slow_backup_after_a_large_page() {
    let (server, files) = (Postgres::start().await, Space::new("files"));
    let (origin, store) = (Store::in_memory(&Node::new("a")), open_behind(&server, 10).await);
    origin.commit(Transaction::new().put(&files, "a", vec![1; 140_000])).await.unwrap();
    store.import(Box::new(SlowBackup(origin.export().await.unwrap()))).await.unwrap();
    assert!(store.get(&files, b"a").await.unwrap().is_some());
}
