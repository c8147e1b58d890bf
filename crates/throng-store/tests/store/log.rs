//! When a folder has a log, and logs that are missing, outdated or deleted (U72).

use std::{fs, path::PathBuf, time::Duration};

use redb::{Database, ReadableDatabase, ReadableTable, TableDefinition};
use throng_durable::{Store, Transaction};
use throng_runtime::Node;
use throng_store::{OpenStoreError, StoreOptions};
use throng_test_support::{store::Storage, store_conformance};
use tokio::time::sleep;

use crate::{Folder, files::has_text, get, put, space};

/// The upkeep takes a step in each virtual minute.
const UPKEEP_TIME: Duration = Duration::from_secs(61);

store_conformance!(mod conformance for TinyBuffers);

struct TinyBuffers(Folder);

impl Storage for TinyBuffers {
    async fn create() -> TinyBuffers {
        TinyBuffers(Folder::new())
    }

    async fn open_store(&self, node: &Node) -> Store {
        let options = StoreOptions::default().with(|options| options.cache_bytes_max = 200_000);
        let store = throng_store::open_with(node, &self.0.0, options).await.unwrap();
        store.upgrade().await.unwrap();
        store
    }
}

fn log_of(folder: &Folder) -> PathBuf {
    folder.0.join("store-log.redb")
}

/// Earlier releases refuse a version above 2.
fn version_of(folder: &Folder) -> u8 {
    let copy = folder.copy();
    let database = Database::open(copy.file()).unwrap();
    let header = database.begin_read().unwrap().open_table(TableDefinition::<&[u8], &[u8]>::new("store"));
    header.unwrap().get(&b"version"[..]).unwrap().unwrap().value()[3]
}

async fn grow(store: &Store) {
    for key in 0..10 {
        put(store, &key.to_string(), vec![7; 500_000]).await.unwrap();
    }
}

async fn with_logged_commit(folder: &Folder) -> Store {
    let store = folder.open().await.unwrap();
    store.upgrade().await.unwrap();
    put(&store, "alice", "logged").await.unwrap();
    store
}

#[tokio::test(start_paused = true)]
async fn u72_a_new_store_has_a_log_from_a_few_megabytes_until_its_stop() {
    let folder = Folder::new();
    let store = folder.open().await.unwrap();
    grow(&store).await;
    assert_eq!((version_of(&folder), log_of(&folder).exists()), (3, true));
    store.close().await.unwrap();
    assert_eq!((version_of(&folder), log_of(&folder).exists()), (1, false));
    assert!(get(&folder.open().await.unwrap(), "9").await.unwrap().is_some());
}

#[tokio::test(start_paused = true)]
async fn u72_a_store_of_an_earlier_release_keeps_its_format_until_its_upgrade() {
    let folder = Folder::new();
    fs::write(folder.file(), include_bytes!("version-1.redb")).unwrap();
    let store = folder.open().await.unwrap();
    grow(&store).await;
    assert_eq!(version_of(&folder), 1);
    store.upgrade().await.unwrap();
    store.close().await.unwrap();

    let store = folder.open().await.unwrap();
    put(&store, "bob", "rice").await.unwrap();
    assert_eq!(version_of(&folder), 3);
    assert_eq!(get(&store, "alice").await, Ok(Some("tea".into())));
}

#[tokio::test(start_paused = true)]
async fn u72_a_file_without_its_log_or_with_that_of_another_time_is_refused() {
    let folder = Folder::new();
    let store = with_logged_commit(&folder).await;
    let earlier = folder.copy();
    for value in ["later", "last"] {
        sleep(UPKEEP_TIME).await;
        put(&store, "alice", value).await.unwrap();
    }
    for name in ["store.redb", "store-log.redb"] {
        let mixed = folder.copy();
        fs::copy(earlier.0.join(name), mixed.0.join(name)).unwrap();
        assert!(mixed.open().await.unwrap_err().to_string().contains("copies of different times"));
    }
    fs::remove_file(log_of(&earlier)).unwrap();
    assert!(matches!(earlier.open().await, Err(OpenStoreError::MissingLog { .. })));

    let moved = folder.copy();
    fs::remove_file(moved.file()).unwrap();
    assert!(matches!(moved.open().await, Err(OpenStoreError::LogWithoutStore { .. })));
}

#[cfg(unix)]
#[tokio::test(start_paused = true)]
async fn u72_a_log_that_is_deleted_under_a_running_store_loses_nothing() {
    let folder = Folder::new();
    let store = with_logged_commit(&folder).await;
    fs::remove_file(log_of(&folder)).unwrap();
    assert!(put(&store, "alice", "refused").await.unwrap_err().to_string().contains("was deleted"));
    sleep(UPKEEP_TIME).await;
    put(&store, "bob", "later").await.unwrap();
    drop(store);
    assert_eq!(get(&folder.open().await.unwrap(), "alice").await, Ok(Some("logged".into())));
}

#[tokio::test(start_paused = true)]
async fn u58_u72_removed_text_is_in_no_log_after_a_compaction() {
    let folder = Folder::new();
    let store = with_logged_commit(&folder).await;
    store.commit(Transaction::new().remove(&space(), "alice")).await.unwrap();
    assert!(has_text(&folder.0, "logged"));
    store.compact().await.unwrap();
    assert!(!has_text(&folder.0, "logged"));
}

/// The files of `version-3` were copied from a running store, whose last two commits were only in its log.
/// They never change.
#[tokio::test(start_paused = true)]
async fn the_files_of_version_3_open() {
    let folder = Folder::new();
    let fixture = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/store/version-3");
    for name in ["store.redb", "store-log.redb", "store-checksums.redb"] {
        fs::copy(fixture.join(name), folder.0.join(name)).unwrap();
    }
    let store = folder.open().await.unwrap();
    for (key, value) in [("alice", Some("tea")), ("bob", None), ("carol", Some("milk"))] {
        assert_eq!(get(&store, key).await, Ok(value.map(Vec::from)));
    }
    assert!(folder.0.join("store-checksums.redb").exists(), "checksums that do not fit are removed");
}
