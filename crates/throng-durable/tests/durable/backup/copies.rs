//! A restored store equals its origin at one moment.

use std::{
    fs,
    path::Path,
    sync::{Arc, Mutex},
};

use throng_durable::{BackupError, BackupSize, Revision, Space, Store, StoreError, Transaction};
use throng_runtime::Node;
use tokio::runtime::Handle;

use crate::backup::support::{Folder, contents, empty, large, restored, small};

#[tokio::test]
async fn u8_a_restored_store_has_the_same_entries_and_revisions_under_a_new_id() {
    for (store, entries) in [(empty(), 0), (small().await, 4), (large(40).await, 40)] {
        let (folder, copy) = (Folder::new("same"), empty());
        let size = store.backup(folder.file()).await.unwrap();
        assert_eq!((size.entries, size.bytes), (entries, fs::metadata(folder.file()).unwrap().len()));
        assert_eq!(copy.restore(folder.file()).await.unwrap(), size);
        assert!(contents(&copy).await == contents(&store).await && copy.id() != store.id());
    }
}

#[tokio::test]
async fn u8_a_backup_moves_a_store_from_memory_to_redb_and_back() {
    let (folder, store) = (Folder::new("move"), small().await);
    store.backup(folder.file()).await.unwrap();
    let on_disk = throng::store::open(&Node::new("disk"), folder.0.join("data")).await.unwrap();
    on_disk.restore(folder.file()).await.unwrap();
    on_disk.backup(folder.0.join("second")).await.unwrap();
    on_disk.close().await.unwrap();
    assert_eq!(contents(&restored(&folder.0.join("second")).await).await, contents(&store).await);
}

#[tokio::test]
async fn u8_a_store_with_data_is_not_overwritten() {
    let (folder, store) = (Folder::new("taken"), small().await);
    large(80).await.backup(folder.file()).await.unwrap();
    let on_disk = throng::store::open(&Node::new("disk"), folder.0.join("data")).await.unwrap();
    on_disk.import(store.export().await.unwrap()).await.unwrap();
    for store in [store, on_disk] {
        let (before, error) = (contents(&store).await, store.restore(folder.file()).await.unwrap_err());
        assert!(matches!(error, BackupError::Store { error: StoreError::Invalid(_), .. }), "{error}");
        assert_eq!(contents(&store).await, before);
        store.close().await.unwrap();
    }
}

/// Every page of the backup is followed by a commit that changes its first and its last account.
#[tokio::test(flavor = "multi_thread")]
async fn u8_a_backup_during_commits_is_consistent() {
    let folder = Folder::new("consistent");
    let on_disk = throng::store::open(&Node::new("disk"), folder.0.join("data")).await.unwrap();
    for store in [empty(), on_disk] {
        store.import(large(96).await.export().await.unwrap()).await.unwrap();
        transfer(&store, 0).await;
        let (writer, runtime, mut moved) = (store.clone(), Handle::current(), 0);
        let commit = move |_| {
            moved += 1;
            runtime.block_on(transfer(&writer, moved));
        };
        store.backup_with_progress(folder.file(), commit).await.unwrap();
        let ([now, _], [first, last]) =
            (balances(&store).await, balances(&restored(&folder.file()).await).await);
        assert!(now < 95 && first + last == 100, "{now} {first} {last}");
        fs::remove_file(folder.file()).unwrap();
        store.close().await.unwrap();
    }
}

/// The spaces of the accounts are sorted around the space with many pages.
fn accounts() -> [Space; 2] {
    [Space::new("first"), Space::new("z-last")]
}

async fn transfer(store: &Store, moved: u8) {
    let [first, last] = accounts();
    store
        .commit(Transaction::new().put(&first, "balance", [100 - moved]).put(&last, "balance", [moved]))
        .await
        .unwrap();
}

async fn balances(store: &Store) -> [u8; 2] {
    let ([first, last], balance) =
        (accounts(), async |space| store.get(space, b"balance").await.unwrap().unwrap().value[0]);
    [balance(&first).await, balance(&last).await]
}

#[tokio::test]
async fn u8_progress_is_reported_for_each_page() {
    let (folder, seen) = (Folder::new("progress"), Arc::new(Mutex::new(Vec::new())));
    let note = || {
        let seen = seen.clone();
        move |size: BackupSize| seen.lock().unwrap().push(size.entries)
    };
    large(40).await.backup_with_progress(folder.file(), note()).await.unwrap();
    empty().restore_with_progress(folder.file(), note()).await.unwrap();
    assert_eq!(*seen.lock().unwrap(), [16, 32, 40, 16, 32, 40]);
}

/// The file is a backup of `small`. Every later release has to restore it.
#[tokio::test]
async fn u8_a_backup_of_version_1_is_restored() {
    let fixture = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/durable/backup/version-1.backup");
    let store = restored(&fixture).await;
    let values = async |store| {
        Vec::from_iter(contents(store).await.into_iter().map(|(key, change)| (key, change.value)))
    };
    assert_eq!(values(&store).await, values(&small().await).await);
    let changes = store.changes(&Space::with_feed("seats"), Revision(0), 9).await.unwrap();
    assert_eq!(Vec::from_iter(changes.iter().map(|change| change.revision.0)), [2, 3]);
}
