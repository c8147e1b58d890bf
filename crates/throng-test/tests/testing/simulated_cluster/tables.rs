//! A node that ends frees the files of its tables.

use std::{fs, path::Path, process, time::Duration};

use throng::prelude::*;
use throng_store::{OpenError, Table, WriteError};
use throng_test::SimulatedCluster;
use tokio::time::sleep;

const MINUTE: Duration = Duration::from_secs(60);

async fn open(node: &Node, path: &Path) -> Result<Table<u8, u8>, OpenError> {
    Table::builder("carts").disk(path).expire_after(10 * MINUTE).open(node).await
}

/// Writes when it is dropped, which it could not after a `SIGKILL`.
struct WriteOnDrop(Table<u8, u8>);

impl Drop for WriteOnDrop {
    fn drop(&mut self) {
        self.0.remove(&1);
    }
}

/// The test's handles of the node and the table kept the file locked.
#[tokio::test(start_paused = true)]
async fn a_node_finds_its_table_again_after_a_crash_or_a_stop() {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("carts-{}.redb", process::id()));
    let mut cluster = SimulatedCluster::new();
    let crashed = cluster.start("shop").await;
    let old_table = open(&crashed, &path).await.unwrap();
    old_table.put(1, 7).await.unwrap();
    let last_words = WriteOnDrop(old_table.clone());
    crashed.spawn(async move |_| {
        let _last_words = last_words;
        std::future::pending::<()>().await
    });
    cluster.crash("shop").await;
    assert_eq!(old_table.put(2, 8).await, Err(WriteError::Closed));
    assert!(matches!(open(&crashed, &path).await, Err(OpenError::ShuttingDown)));

    sleep(9 * MINUTE).await;
    let stopped = cluster.start("shop").await;
    assert_eq!(open(&stopped, &path).await.unwrap().get(&1), Some(7));
    cluster.stop("shop", &[]).await;

    sleep(MINUTE).await;
    let last = cluster.start("shop").await;
    assert_eq!(open(&last, &path).await.unwrap().get(&1), None);
    drop(cluster);
    open(&Node::new("other"), &path).await.unwrap().close().await.unwrap();
    fs::remove_file(path).unwrap();
}
