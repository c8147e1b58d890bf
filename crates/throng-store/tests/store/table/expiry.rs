//! Entries of a file expire, also after a change of the clock or of the types.

use std::{path::Path, time::Duration};

use throng_runtime::Node;
use throng_store::{OpenError, Table, TableValue};
use tokio::{runtime::Builder, time::sleep};

use crate::table::Folder;

const MINUTE: Duration = Duration::from_secs(60);

/// Runs a program whose clock is paused, and is this far ahead.
fn run_ahead(time: Duration, program: impl Future<Output = ()>) {
    Builder::new_current_thread().enable_time().start_paused(true).build().unwrap().block_on(async {
        sleep(time).await;
        program.await;
    });
}

/// Opens it on a new node. Its entries expire after ten minutes.
async fn open<V: TableValue>(path: &Path) -> Result<Table<u8, V>, OpenError> {
    Table::builder("sessions").disk(path).expire_after(10 * MINUTE).open(&Node::new("test")).await
}

/// Its time was in the future, so it lived for an hour longer.
#[test]
fn q13_an_entry_that_was_written_while_the_clock_was_ahead_expires_in_time() {
    let folder = Folder::new("ahead");
    run_ahead(Duration::ZERO, async {
        let table = open(&folder.file()).await.unwrap();
        sleep(60 * MINUTE).await;
        table.put(1, 1_u8);
        table.close().await.unwrap();
    });
    let copy = folder.0.join("copy");
    std::fs::copy(folder.file(), &copy).unwrap();
    run_ahead(Duration::ZERO, async {
        let table = open::<u8>(&copy).await.unwrap();
        sleep(9 * MINUTE).await;
        assert_eq!(table.get(&1), Some(1));
        sleep(MINUTE).await;
        assert_eq!(table.get(&1), None);
    });
    // Restarts do not renew it.
    for (minutes, expected) in [(0, Some(1)), (6, Some(1)), (12, None)] {
        run_ahead(minutes * MINUTE, async {
            let table = open::<u8>(&folder.file()).await.unwrap();
            assert_eq!(table.get(&1), expected, "after {minutes} minutes");
            table.close().await.unwrap();
        });
    }
}

#[tokio::test(start_paused = true)]
async fn q13_entries_age_with_a_paused_clock_while_their_table_is_closed() {
    let folder = Folder::new("virtual");
    let table = open(&folder.file()).await.unwrap();
    table.put(1, 1_u8);
    table.close().await.unwrap();
    for (minutes, expected) in [(9, Some(1)), (1, None)] {
        sleep(minutes * MINUTE).await;
        let table = open::<u8>(&folder.file()).await.unwrap();
        assert_eq!(table.get(&1), expected);
        table.close().await.unwrap();
    }
}

/// The clock jumped from sweep to sweep while the disk worked, and the entry expired before its write
/// returned.
#[tokio::test(start_paused = true)]
async fn a_paused_clock_waits_for_the_disk() {
    let folder = Folder::new("waits");
    let table = open(&folder.file()).await.unwrap();
    let began = tokio::time::Instant::now();
    for key in 0..10 {
        table.put(key, 1_u8).await.unwrap();
    }
    assert_eq!(began.elapsed(), Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn q13_an_expired_entry_need_not_fit_the_types() {
    let folder = Folder::new("old-type");
    let table = open(&folder.file()).await.unwrap();
    table.put(1, 1_u8);
    table.close().await.unwrap();
    assert!(matches!(open::<String>(&folder.file()).await, Err(OpenError::Incompatible { .. })));

    sleep(10 * MINUTE).await;
    let table = open(&folder.file()).await.unwrap();
    table.put(2, "new".to_owned());
    table.close().await.unwrap();
    // It was removed from the file.
    let lasting = Table::<u8, String>::builder("sessions").disk(folder.file());
    assert_eq!(lasting.open(&Node::new("test")).await.unwrap().len(), 1);
}
