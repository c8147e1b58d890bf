//! Folders, stores and their contents.

use std::{
    collections::BTreeMap,
    env, fs,
    path::{Path, PathBuf},
};

use throng_durable::{Change, Space, Store, Transaction};
use throng_runtime::Node;

/// A temporary folder.
pub(crate) struct Folder(pub(crate) PathBuf);

impl Folder {
    pub(crate) fn new(name: &str) -> Folder {
        let path = env::temp_dir().join(format!("throng-backup-test-{name}-{}", std::process::id()));
        fs::create_dir(&path).unwrap();
        Folder(path)
    }

    pub(crate) fn file(&self) -> PathBuf {
        self.0.join("shop.backup")
    }

    pub(crate) fn names(&self) -> Vec<String> {
        let names = fs::read_dir(&self.0).unwrap().map(|entry| entry.unwrap().file_name());
        names.map(|name| name.into_string().unwrap()).collect()
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

pub(crate) fn empty() -> Store {
    Store::in_memory(&Node::new("backup"))
}

/// A store with both kinds of spaces under one name, an empty key and value, and a removal.
pub(crate) async fn small() -> Store {
    let (store, seats, feed) = (empty(), Space::new("seats"), Space::with_feed("seats"));
    let transaction = Transaction::new().put(&seats, "14c", "alice").put(&seats, "", "");
    store.commit(transaction.put(&feed, "a", "1").put(&feed, "b", "2").remove(&feed, "a")).await.unwrap();
    store
}

/// A store with a page of the file for each 16 entries.
pub(crate) async fn large(entries: u8) -> Store {
    let store = empty();
    for key in 0..entries {
        store.commit(Transaction::new().put(&Space::new("large"), [key], vec![key; 64 << 10])).await.unwrap();
    }
    store
}

pub(crate) async fn contents(store: &Store) -> BTreeMap<(Space, Vec<u8>), Change> {
    let (mut snapshot, mut contents) = (store.export().await.unwrap(), BTreeMap::new());
    while let Some(page) = snapshot.next_page().await.unwrap() {
        contents.extend(
            page.changes.into_iter().map(|change| ((page.space.clone(), change.key.clone()), change)),
        );
    }
    contents
}

pub(crate) async fn restored(file: &Path) -> Store {
    let store = empty();
    store.restore(file).await.unwrap();
    store
}
